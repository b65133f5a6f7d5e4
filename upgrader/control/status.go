package control

import (
	"context"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/notify"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// The code in status*.go answers queries about the upgrade and the cluster: the tracking profile, issues,
// migration progress, usable features, and the plan to another version. Any member answers from its
// own records, without waiting for another. Package report does the formatting.

// Status answers queries from this member's records. It is safe for concurrent use.
type Status struct {
	*node.Node
	Comparer *drive.Comparer
	// Instances returns the last probes of the services on this member's host. It may be nil.
	Instances func() (all []model.Instance, known bool)
	// Host returns the state of this member's host, if that is enabled. It may be nil.
	Host func() *model.HostStatus
	// Calls returns the reasons why patching needs a person. It may be nil.
	Calls func(now time.Time) ([]model.OperatorCall, error)
	// Companions names the other units that an upgrade of services stops. It may be nil.
	Companions func(ledger.Picture, *model.Upgrade) []string

	mu       sync.Mutex          // guards rendered
	rendered map[string]rendered // by the name of the run; "" is the tracking profile
}

// rendered is a cached tracking profile, with the log index and member states that it was rendered for.
type rendered struct {
	at       time.Time
	index    uint64
	unable   map[string]string
	noLeader string
	profile  model.Profile
	err      error
}

// isFresh reports whether time cannot have changed the profile much. A wait may come to need a person without a new record.
func (r rendered) isFresh() bool {
	return time.Since(r.at) < time.Second && !report.Outlived(r.profile)
}

// Profile returns the tracking profile, or a NotFound problem if nothing is staged. It is cached until the
// records change, so the caller must not modify it.
func (r *Status) Profile() (model.Profile, error) { return r.ProfileOf("") }

// ProfileOf is like Profile for the run with a name of package target, which may be in the history.
func (r *Status) ProfileOf(name string) (model.Profile, error) {
	index, unable, noLeader := r.Records.Applied(), r.unable(), r.Cluster.NoLeader()
	r.mu.Lock()
	if r.rendered == nil {
		r.rendered = map[string]rendered{}
	}
	maps.DeleteFunc(r.rendered, func(_ string, old rendered) bool { return old.index != index })
	last, known := r.rendered[name]
	r.mu.Unlock()
	if known && last.noLeader == noLeader && maps.Equal(last.unable, unable) && last.isFresh() {
		return last.profile, last.err
	}
	last = rendered{at: time.Now(), index: index, unable: unable, noLeader: noLeader}
	last.profile, last.err = r.render(name, unable, noLeader)
	if last.err == nil || name == "" { // a client may ask for any number of unknown names
		r.mu.Lock()
		r.rendered[name] = last
		r.mu.Unlock()
	}
	return last.profile, last.err
}

// Runs returns the runs on record, newest first. The history, which may hold megabytes, is optional.
func (r *Status) Runs(withHistory bool) ([]model.Run, error) {
	p, err := r.Look()
	if err != nil {
		return nil, err
	}
	p.NoLeader = r.Cluster.NoLeader()
	if p, err = report.WithAlarms(p, r.Records, r.Calls, p.Runs...); err != nil {
		return nil, err
	}
	var past []model.Upgrade
	if withHistory {
		if past, err = r.past(); err != nil {
			return nil, err
		}
	}
	p, err = ledger.ReadFormer(r.Records, p, past...)
	return report.Runs(p, past), err
}

func (r *Status) renderPast(p ledger.Picture, name string) (model.Profile, error) {
	past, err := r.past()
	if err != nil {
		return model.Profile{}, err
	}
	for _, up := range past {
		if target.Names(name, &up) {
			if p, err = r.forRun(p, &up); err != nil {
				return model.Profile{}, err
			}
			p.Past = past
			p, err = ledger.ReadFormer(r.Records, p, up)
			return report.PastProfile(p, up), err
		}
	}
	for _, up := range p.Runs {
		if err := target.CheckVersion(name, up.Archive); err != nil {
			return model.Profile{}, err
		}
	}
	return model.Profile{}, report.RefuseUnknownRun(name)
}

func (r *Status) render(name string, unable map[string]string, noLeader string) (model.Profile, error) {
	p, err := r.Look()
	if err != nil {
		return model.Profile{}, err
	}
	p, up := p.Targeted(target.With(context.Background(), name))
	if s := p.Staging; s != nil && target.NamesArchive(name, s.Archive) && (target.IsPackage(name) || p.Separate(s.Archive)) {
		return model.Profile{}, report.RefuseAbsent(p) // and not the upgrade that this one is about to replace
	}
	if name != "" {
		if err := target.CheckUnique(name, p.Runs); err != nil {
			return model.Profile{}, err
		}
		if up == nil || !target.Names(name, up) {
			return r.renderPast(p, name)
		}
	}
	if up == nil {
		return model.Profile{}, report.RefuseAbsent(p)
	}
	if p, err = r.forDisplay(p, unable); err != nil {
		return model.Profile{}, err
	}
	p.NoLeader = noLeader
	if p, err = r.forRun(p, up); err != nil {
		return model.Profile{}, err
	}
	run := report.View(p, up)
	if run.ExpectedEnd, err = r.expected(p, up); err != nil {
		return model.Profile{}, err
	}
	run.Actions = append([]view.Action{}, actions(p, up, r.Cluster.Voters())...)
	run.Confirm = report.States(p, up, run.Actions)
	profile := run.Profile()
	if len(up.Archive.Migrations) == 0 {
		return profile, nil
	}
	profile.Params["migration"], err = r.dataReport(func(p ledger.Picture) *model.Upgrade { return p.ByID(up.ID) })
	return profile, err
}

// forRun adds the records that explain the result of a run, and say whether it needs a person.
func (r *Status) forRun(p ledger.Picture, up *model.Upgrade) (ledger.Picture, error) {
	p, err := report.WithAlarms(p, r.Records, r.Calls, up)
	if err != nil {
		return p, err
	}
	p.LeftOut, err = fsm.Read(r.Records, func(v *fsm.View) (model.LeftOutReasons, error) { return ledger.ReadLeftOut(v, up) })
	return p, err
}

// Issues returns the cluster's problems, whether or not an upgrade is staged.
func (r *Status) Issues() ([]string, error) {
	p, err := r.Look()
	if err != nil {
		return nil, err
	}
	if p, err = r.forDisplay(p, r.unable()); err != nil {
		return nil, err
	}
	more, err := notify.Issues(r.Records)
	return append(append(report.Issues(p, p.OrRelease(p.Default())), rootNotes(p)...), more...), err
}

// ServiceCalls returns those Issues about the services' data that wait for a person.
func (r *Status) ServiceCalls() ([]string, error) {
	p, err := r.Look()
	if err != nil {
		return nil, err
	}
	return report.ServiceCalls(p), nil
}

// rootNotes returns each model.Member.RootNote once, with the names of its hosts.
func rootNotes(p ledger.Picture) (notes []string) {
	hosts := map[string][]string{}
	for _, m := range p.Members {
		if m.RootNote != "" {
			hosts[m.RootNote] = append(hosts[m.RootNote], m.Name)
		}
	}
	for note, names := range hosts {
		natural.Sort(names)
		notes = append(notes, strings.Join(names, ", ")+": "+note)
	}
	natural.Sort(notes)
	return notes
}

// Figures returns the metrics of the cluster and its upgrade.
func (r *Status) Figures() (report.Figures, error) {
	p, err := r.Look()
	if err != nil {
		return report.Figures{}, err
	}
	p.Unable, p.NoLeader = r.unable(), r.Cluster.NoLeader()
	if p, err = report.WithAlarms(p, r.Records, r.Calls, p.Runs...); err != nil {
		return report.Figures{}, err
	}
	f := report.FiguresOf(p)
	if r.Instances != nil {
		f.Instances, _ = r.Instances()
	}
	if r.Host != nil {
		f.Host = r.Host()
	}
	down, err := r.down()
	f.Budgets = report.Budgets(p, down)
	return f, err
}

// down marks the IDs of the members that the leader has announced as down. A scrape cannot wait for pings.
func (r *Status) down() (map[string]bool, error) {
	down := map[string]bool{}
	return down, r.Records.View(func(v *fsm.View) error {
		troubles, err := v.Troubles()
		for _, one := range troubles.Open {
			for _, host := range one.Hosts {
				down[host.ID] = down[host.ID] || one.Type == model.NoticeMemberDown && host.Ended == ""
			}
		}
		return err
	})
}

// Progress reports the migrations of the upgrade that ctx names. Without a name they may be those of the previous one;
// see report.WithData.
func (r *Status) Progress(ctx context.Context) (model.MigrationReport, error) {
	if target.Name(ctx) == "" {
		return r.dataReport(func(p ledger.Picture) *model.Upgrade { return report.WithData(p, p.Default()) })
	}
	p, up, err := r.lookForTarget(ctx)
	if err != nil {
		return model.MigrationReport{}, err
	}
	if up = p.OrRelease(up); up == nil {
		return model.MigrationReport{}, report.RefuseAbsent(p)
	}
	return r.dataReport(func(p ledger.Picture) *model.Upgrade { return p.ByID(up.ID) })
}

func (r *Status) lookForTarget(ctx context.Context) (ledger.Picture, *model.Upgrade, error) {
	p, err := r.Look()
	if err != nil {
		return p, nil, err
	}
	return p.Target(ctx)
}

// Features lists this version's features, and why any of them are off. A feature is usable only if the
// leader's version has it.
func (r *Status) Features() ([]model.Feature, error) {
	p, err := r.Look()
	if err != nil {
		return nil, err
	}
	data, err := r.dataReport(ledger.Picture.Default)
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

// dataReport returns the progress of an upgrade's migrations. It reads the jobs before the upgrade record, so
// that the upgrade record includes the result of every job that was seen to have ended.
func (r *Status) dataReport(of func(ledger.Picture) *model.Upgrade) (m model.MigrationReport, err error) {
	all, err := fsm.Read(r.Records, (*fsm.View).Jobs)
	if err != nil {
		return m, err
	}
	p, err := r.Look()
	if err != nil {
		return m, err
	}
	return report.Migrations(p.Cluster, of(p), all), nil
}

// expected returns report.EndOfTurns for a running upgrade or rollback, or "".
func (r *Status) expected(p ledger.Picture, up *model.Upgrade) (end string, err error) {
	if up.Phase != model.PhaseRolling && up.Phase != model.PhaseReverting || p.NoLeader != "" || report.Blocked(p, up) {
		return "", nil
	}
	if kind.Dispatched(up) {
		return report.EndOfDispatch(p, up, time.Now()), nil
	}
	var past []model.Upgrade
	if len(report.TurnTimes(up)) == 0 || len(up.Archive.Services) > 1 {
		past, err = r.past()
	}
	return report.EndOfTurns(p, up, past, time.Now()), err
}

// Plan returns the upgrade path from the cluster version to the version to; see PlanTo.
func (r *Status) Plan(ctx context.Context, to string, known []string) (model.Plan, error) {
	p, up, err := r.lookForTarget(ctx)
	if err != nil {
		return model.Plan{}, err
	}
	if name := target.Name(ctx); to != "" && target.IsPackage(name) && up != nil && up.OfServices() {
		return model.Plan{}, model.Problemf(model.Malformed, "to: it plans upgrades of Theseus, and %s is a service: "+
			"leave one of the two out, or use `theseus system upgrade plan --service NAME --to VERSION`", name)
	}
	past, err := r.past()
	if err != nil {
		return model.Plan{}, err
	}
	made, err := PlanTo(p, up, past, to, known)
	if err == nil && made.Service != "" && r.Companions != nil {
		made.Warn = append(made.Warn, r.Companions(p, up)...)
	}
	return made, err
}

// past returns the ended upgrades, newest first.
func (r *Status) past() (all []model.Upgrade, err error) {
	return fsm.Read(r.Records, (*fsm.View).History)
}

// forDisplay adds the fields of p that are only for display.
func (r *Status) forDisplay(p ledger.Picture, unable map[string]string) (ledger.Picture, error) {
	p.Unable = unable
	p, err := ledger.ReadFormer(r.Records, p)
	if err != nil {
		return p, err
	}
	return ledger.WithPast(r.Records, p, func(m model.Member) bool { return len(report.Unexpected(p, m)) > 0 })
}

// unable returns, by ID, why members cannot work or how their records differ. The key "" stands for all
// members.
func (r *Status) unable() map[string]string {
	all := maps.Clone(r.Cluster.Unable())
	for id, what := range r.Comparer.Differ() {
		if all == nil {
			all = map[string]string{}
		}
		all[id] = strings.TrimPrefix(all[id]+"; "+what, "; ")
	}
	return all
}
