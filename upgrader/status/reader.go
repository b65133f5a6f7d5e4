package status

import (
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/plan"
	"github.com/theseusd/theseus/upgrader/report"
)

// Records are the cluster's records, as this member has them.
type Records interface {
	ledger.Records
	// Applied returns the index of the log that the records are at.
	Applied() uint64
}

// Cluster is what a Reader asks of the member's place in the cluster.
type Cluster interface {
	// Unable are the members that cannot do their part in the cluster, by id, with
	// the reason and what to do.
	Unable() map[string]string
	// NoLeader is why this member knows no leader, with what to do; "" is that it knows one.
	NoLeader() string
}

// Comparer compares the members' records.
type Comparer interface {
	// Differ are the members whose records differ, by id, with what to do; "" is all of them.
	Differ() map[string]string
}

// Config is what a Reader is made of.
type Config struct {
	Self     model.Member
	Records  Records
	Cluster  Cluster
	Comparer Comparer
	// Actions are what an operator can ask of the upgrade now.
	Actions func(ledger.Picture) []report.Action
	// Notifications are the issues with messages to operators.
	Notifications func(ledger.Records) ([]string, error)
	// Instances returns the last probes of the services on this member's host. It may be nil.
	Instances func() (all []model.Instance, known bool)
	// Companions names the other units that an upgrade of services stops. It may be nil.
	Companions func(ledger.Picture) []string
}

// Reader answers for this member. It may be called at any time.
type Reader struct {
	Config

	mu       sync.Mutex // held for what follows
	rendered rendered   // the tracking profile as last rendered
}

// New makes a Reader.
func New(c Config) *Reader { return &Reader{Config: c} }

// rendered is the tracking profile as of one index of the store, and of what
// members said of themselves.
type rendered struct {
	index    uint64
	unable   map[string]string
	noLeader string
	known    bool
	profile  model.Profile
	err      error
}

func (r *Reader) look() (ledger.Picture, error) { return ledger.Ledger{Records: r.Records}.Look() }

// Profile is the tracking profile, or a NotFound problem when nothing is staged.
// It is rendered once per change of the records, however often it is read; the
// caller must not change it.
func (r *Reader) Profile() (model.Profile, error) {
	index, unable, noLeader := r.Records.Applied(), r.unable(), r.Cluster.NoLeader()
	r.mu.Lock()
	last := r.rendered
	r.mu.Unlock()
	if last.known && last.index == index && last.noLeader == noLeader && maps.Equal(last.unable, unable) && !report.Outlived(last.profile) {
		return last.profile, last.err
	}
	last = rendered{index: index, unable: unable, noLeader: noLeader, known: true}
	last.profile, last.err = r.render(unable, noLeader)
	r.mu.Lock()
	r.rendered = last
	r.mu.Unlock()
	return last.profile, last.err
}

func (r *Reader) render(unable map[string]string, noLeader string) (model.Profile, error) {
	p, err := r.look()
	if err != nil {
		return model.Profile{}, err
	}
	if p.Upgrade == nil {
		return model.Profile{}, report.RefuseAbsent(p)
	}
	if p, err = r.forPeople(p, unable); err != nil {
		return model.Profile{}, err
	}
	p.NoLeader = noLeader
	prof := report.Profile(p)
	prof.Params["actions"] = r.Actions(p)
	end, err := r.expected(p)
	if err != nil {
		return prof, err
	}
	if end != "" {
		prof.Params["expected-end"] = end
	}
	if len(p.Upgrade.Archive.Migrations) == 0 {
		return prof, nil
	}
	prof.Params["migration"], err = r.dataReport(func(p ledger.Picture) *model.Upgrade { return p.Upgrade })
	return prof, err
}

// Issues are what is out of the ordinary in the cluster, staged or not.
func (r *Reader) Issues() ([]string, error) {
	p, err := r.look()
	if err != nil {
		return nil, err
	}
	p.Upgrade = p.Record()
	if p, err = r.forPeople(p, r.unable()); err != nil {
		return nil, err
	}
	more, err := r.Notifications(r.Records)
	return append(report.Issues(p), more...), err
}

// Figures are the cluster and its upgrade in numbers.
func (r *Reader) Figures() (report.Figures, error) {
	p, err := r.look()
	if err != nil {
		return report.Figures{}, err
	}
	p.Unable, p.NoLeader = r.unable(), r.Cluster.NoLeader()
	f := report.FiguresOf(p)
	if r.Instances != nil {
		f.Instances, _ = r.Instances()
	}
	return f, nil
}

// Progress is how far the data of the upgrade on record is, or of the one that
// brought what runs.
func (r *Reader) Progress() (model.MigrationReport, error) { return r.dataReport(report.WithData) }

// Features are what this version can do that an earlier one could not, and what of it is off.
// Only what the leader's version knows can be used.
func (r *Reader) Features() ([]model.Feature, error) {
	p, err := r.look()
	if err != nil {
		return nil, err
	}
	data, err := r.dataReport(func(p ledger.Picture) *model.Upgrade { return p.Upgrade })
	if err != nil {
		return nil, err
	}
	var left []fsm.Converted
	err = r.Records.View(func(v *fsm.View) (err error) {
		left, _, err = v.Unconverted(p.Cluster)
		return err
	})
	if err != nil {
		return nil, err
	}
	return report.Features(p, r.Self, data, left)
}

// dataReport is how far the data of an upgrade is. The jobs are read before the record
// is: of a job that is over the record then knows what became of it.
func (r *Reader) dataReport(of func(ledger.Picture) *model.Upgrade) (m model.MigrationReport, err error) {
	var all []model.Job
	err = r.Records.View(func(v *fsm.View) (err error) {
		all, err = v.Jobs()
		return err
	})
	if err != nil {
		return m, err
	}
	p, err := r.look()
	if err != nil {
		return m, err
	}
	return report.Migrations(p.Cluster, of(p), all), nil
}

// expected is EndOfRollout for an upgrade or a rollback under way.
func (r *Reader) expected(p ledger.Picture) (end string, err error) {
	up := p.Upgrade
	if up.Phase != model.PhaseRolling && up.Phase != model.PhaseReverting || p.NoLeader != "" || report.Blocked(p) {
		return "", nil
	}
	var past []model.Upgrade
	if len(report.TurnTimes(up)) == 0 || len(up.Archive.Services) > 1 {
		past, err = r.past()
	}
	return report.EndOfRollout(up, past, time.Now()), err
}

// Plan is the way from the version of the cluster to another, over the staged
// package and the versions that the caller knows of. An empty to is the version
// that is staged.
func (r *Reader) Plan(to string, known []string) (model.Plan, error) {
	p, err := r.look()
	if err != nil {
		return model.Plan{}, err
	}
	past, err := r.past()
	if err != nil {
		return model.Plan{}, err
	}
	made, err := plan.To(p, past, to, known)
	if err == nil && made.Service != "" && r.Companions != nil {
		made.Warn = append(made.Warn, r.Companions(p)...)
	}
	return made, err
}

// past are the upgrades that have ended, the newest first.
func (r *Reader) past() (all []model.Upgrade, err error) {
	err = r.Records.View(func(v *fsm.View) (err error) {
		all, err = v.History()
		return err
	})
	return all, err
}

// forPeople is p with what only people need to know.
func (r *Reader) forPeople(p ledger.Picture, unable map[string]string) (ledger.Picture, error) {
	p.Unable = unable
	return ledger.Ledger{Records: r.Records}.WithPast(p, func(m model.Member) bool { return len(report.Unexpected(p, m)) > 0 })
}

// unable is why members cannot do their part, and whose records differ, by id; "" is
// all of them.
func (r *Reader) unable() map[string]string {
	all := maps.Clone(r.Cluster.Unable())
	for id, what := range r.Comparer.Differ() {
		if all == nil {
			all = map[string]string{}
		}
		all[id] = strings.TrimPrefix(all[id]+"; "+what, "; ")
	}
	return all
}
