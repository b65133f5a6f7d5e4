package report

import (
	"cmp"
	"time"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/transcript"
)

// Past is an upgrade that has ended, in a list of them.
type Past struct {
	ID        string `json:"id"`                // of the upgrade, from its second run on with -2, -3 and so on behind it
	Service   string `json:"service,omitempty"` // absent: theseusd
	From      string `json:"from"`              // version of the cluster when it was staged
	To        string `json:"to"`
	Archive   string `json:"archive"` // sha256:<hex>
	Status    string `json:"status"`  // finished or failed
	Final     string `json:"final-state"`
	By        string `json:"by"`      // who staged it
	Staged    string `json:"staged"`  // RFC 3339, as are
	Started   string `json:"started"` // the run and
	Ended     string `json:"ended"`   // its end
	Took      string `json:"took"`    // from Started to Ended: 1m2.5s
	Completed bool   `json:"completed"`

	Outcome model.Outcome `json:"outcome,omitempty"`
	AskedBy string        `json:"asked-by,omitempty"` // who asked for the rollback, or for the end

	Restart bool `json:"restart,omitempty"` // a rolling restart of the service
	// FromLabel and ToLabel are for display; see pass.Labels.
	FromLabel string `json:"from-label,omitempty"`
	ToLabel   string `json:"to-label,omitempty"`
}

// PastUpgrade is all that is known of one.
type PastUpgrade struct {
	Past
	Runs       int          `json:"runs"`
	Options    PastOptions  `json:"options"` // of its last run
	Transcript []string     `json:"transcript"`
	Members    []PastMember `json:"members"`
	HandOvers  []HandOver   `json:"hand-overs,omitempty"`

	// Of an upgrade of services only.
	Passes         []servicePass         `json:"passes,omitempty"`
	Point          *PointOfNoReturn      `json:"point-of-no-return,omitempty"`
	ServiceBackups []model.ServiceBackup `json:"service-backups,omitempty"`
}

// PastOptions are what an operator said of a run.
type PastOptions struct {
	Deadline  string   `json:"deadline"`
	Probation string   `json:"probation"`
	Soak      string   `json:"soak,omitempty"`
	Window    string   `json:"window,omitempty"`
	Exclude   []string `json:"exclude,omitempty"` // names; ids of those that have left
}

// PastMember is what came of one member.
type PastMember struct {
	ID       string `json:"id"`
	Name     string `json:"name"` // its id when it has left the cluster since
	From     string `json:"from"` // version that it ran before
	Runs     string `json:"runs"` // and at the end; "" when that is not known
	Step     string `json:"step"`
	Reason   string `json:"reason"`
	Attempts int    `json:"attempts"` // in the direction that it went last in this run
	Claimed  string `json:"claimed"`  // RFC 3339: when it last took its turn
	Settled  string `json:"settled"`  // and when that ended
	Out      string `json:"out"`      // from one to the other, probation included: 12.1s; "" when it never was

	FromDeb string `json:"from-deb,omitempty"` // the Debian versions of From and Runs
	RunsDeb string `json:"runs-deb,omitempty"`

	Steps  []StepTime `json:"steps"`
	Impact *Impact    `json:"impact,omitempty"` // absent: nobody has probed it

	Service string `json:"service,omitempty"` // a member has one entry for each of its services
}

// History are the upgrades that have ended as v has them, the newest first.
func History(v *fsm.View) ([]Past, error) {
	all, err := v.History()
	if err != nil {
		return nil, err
	}
	members, err := v.Members()
	if err != nil {
		return nil, err
	}
	list, now := []Past{}, ledger.ByID(members)
	for _, u := range all {
		list = append(list, Summary(u, now))
	}
	return list, nil
}

// HistoryItem is one of them by its id, or a NotFound problem.
func HistoryItem(v *fsm.View, id string) (PastUpgrade, error) {
	u, members, err := pastWith(v, id)
	if err != nil {
		return PastUpgrade{}, err
	}
	return detailOf(u, members), nil
}

// HistoryLines is the transcript of one of them as data, or a NotFound problem.
func HistoryLines(v *fsm.View, id string) ([]transcript.Line, error) {
	u, members, err := pastWith(v, id)
	if err != nil {
		return nil, err
	}
	return Lines(&u, members), nil
}

// Lines is the transcript of an upgrade as data; now are the members of today.
func Lines(u *model.Upgrade, now []model.Member) []transcript.Line {
	var names []string
	for _, m := range now {
		names = append(names, m.Name)
	}
	return transcript.Read(u, names)
}

// pastWith is an upgrade that has ended, and the members of today.
func pastWith(v *fsm.View, id string) (u model.Upgrade, now []model.Member, err error) {
	all, err := v.History()
	if err != nil {
		return u, nil, err
	}
	u, found := fsm.HistoryItem(all, id)
	if !found {
		return u, nil, model.Problemf(model.NotFound, "the history holds no upgrade %q: `theseus system upgrade history` lists all", id)
	}
	now, err = v.Members()
	return u, now, err
}

// Summary is one line of the history; now are the members of today, by id.
func Summary(u model.Upgrade, now map[string]model.Member) Past {
	from, to := pass.Labels(&u)
	return Past{ID: u.RunID(), Service: u.Archive.Service, From: u.From, To: u.Archive.Version, Archive: "sha256:" + u.Archive.Digest,
		Status: pastStatus(u), Final: pastFinal(u, now), By: u.By,
		Staged: u.Staged, Started: u.Started, Ended: u.Ended, Took: between(u.Started, u.Ended), Completed: u.Completed,
		Outcome: pastOutcome(u), AskedBy: askedBy(&u), Restart: u.Archive.Restart, FromLabel: from, ToLabel: to}
}

// pastFinal also says what had failed before a rollback: a line of the history has no members to tell it.
func pastFinal(u model.Upgrade, now map[string]model.Member) string {
	final := finalOf(&u, now)
	if outcomeOf(&u) != model.OutcomeRolledBack {
		return final
	}
	for _, row := range u.Members {
		if row.Step == model.StepReverted && row.Reason != "" {
			final += "; it had failed on " + cmp.Or(now[row.ID].Name, row.ID) + ": " + row.Reason
		}
	}
	return final
}

// pastOutcome is of one that was unstaged in the middle too.
func pastOutcome(u model.Upgrade) model.Outcome {
	if u.Stop {
		return model.OutcomeStopped
	}
	return outcomeOf(&u)
}

// ranAtEnd is the version that a member ran when the upgrade had ended. Of one that
// failed only its image tells, as long as it has not changed since.
func ranAtEnd(u model.Upgrade, row model.Progress, now model.Member) string {
	if b := u.Archive.Build(row.Service); b != nil {
		if rollout.Finished(row) && kind.Of(&u).HasPackage {
			return b.Version
		}
		if row.Step == model.StepFailed {
			return "" // the record does not say whether its link was switched
		}
		return row.From
	}
	switch {
	case rollout.Finished(row), row.Step == model.StepReverting, row.Step == model.StepFailed && now.Image == u.Archive.Images[now.Platform]:
		return u.Archive.Version
	case row.Step == model.StepFailed && now.Image != row.Image:
		return ""
	}
	return row.From
}

// debAtEnd is the Debian version for ranAtEnd.
func debAtEnd(u model.Upgrade, row model.Progress) string {
	b := u.Archive.Build(row.Service)
	switch {
	case b == nil || row.Step == model.StepFailed:
		return ""
	case rollout.Finished(row) && kind.Of(&u).HasPackage:
		return b.DebVersion
	}
	return row.FromDeb
}

// pastStatus is finished or failed, also of one that was stopped at work.
func pastStatus(u model.Upgrade) string {
	if u.Phase == model.PhaseFinished {
		return string(model.PhaseFinished)
	}
	return string(model.PhaseFailed)
}

func detailOf(u model.Upgrade, members []model.Member) PastUpgrade {
	now, impacts := ledger.ByID(members), impactsOf(&u)
	name := func(id string) string { return cmp.Or(now[id].Name, id) }
	p := PastUpgrade{Past: Summary(u, now), Runs: u.Runs, Transcript: append([]string{}, u.Transcript...), Members: []PastMember{},
		Options: optionsOf(u.Options, now), HandOvers: handOversOf(&u), Passes: passesOf(&u, ""), Point: PointOf(&u), ServiceBackups: u.ServiceBackups}
	steps := map[string]map[string][]StepTime{"": stepsOf(&u)} // by service
	for _, b := range u.Archive.Services {
		steps[b.Name] = stepsOf(pass.Of(&u, b.Name))
	}
	for _, m := range u.Members {
		p.Members = append(p.Members, PastMember{ID: m.ID, Service: m.Service, Name: name(m.ID), From: m.From, Runs: ranAtEnd(u, m, now[m.ID]), FromDeb: m.FromDeb, RunsDeb: debAtEnd(u, m), Step: string(m.Step), Reason: m.Reason,
			Attempts: m.Attempt - m.Before, Claimed: m.Claimed, Settled: m.Settled, Out: between(m.Claimed, m.Settled), Steps: append([]StepTime{}, steps[m.Service][name(m.ID)]...), Impact: impacts[m.ID]})
	}
	return p
}

func optionsOf(o model.Options, members map[string]model.Member) PastOptions {
	said := PastOptions{Deadline: rollout.Span(o.Deadline), Probation: rollout.Span(o.Probation), Window: o.Window}
	if o.Soak > 0 {
		said.Soak = rollout.Span(o.Soak)
	}
	for _, id := range o.Exclude {
		said.Exclude = append(said.Exclude, cmp.Or(members[id].Name, id))
	}
	return said
}

// between is the time between two stamps, or "" when one of them is missing. The
// clocks of two members may have written them, so that it is never below nought.
func between(from, to string) string {
	a, errFrom := time.Parse(time.RFC3339, from)
	b, errTo := time.Parse(time.RFC3339, to)
	if errFrom != nil || errTo != nil {
		return ""
	}
	return rollout.Span(max(0, b.Sub(a).Round(time.Millisecond)))
}
