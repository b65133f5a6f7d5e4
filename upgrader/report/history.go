package report

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// PastUpgrade holds the details of an ended upgrade.
type PastUpgrade struct {
	view.Past
	Runs       int              `json:"runs"`
	Options    view.PastOptions `json:"options"` // of its last run
	Transcript []string         `json:"transcript"`
	Members    []PastMember     `json:"members"`
	HandOvers  []view.HandOver  `json:"hand-overs,omitempty"`

	Summary         view.Summary           `json:"summary"` // of this try, as it has ended
	FailedMigration *model.FailedMigration `json:"failed-migration,omitempty"`

	// Set only for an upgrade of services.
	Passes         []view.Pass           `json:"passes,omitempty"`
	Point          *view.PointOfNoReturn `json:"point-of-no-return,omitempty"`
	ServiceBackups []model.ServiceBackup `json:"service-backups,omitempty"`
}

// PastMember is one member's result in an ended upgrade.
type PastMember struct {
	ID       string `json:"id"`
	Name     string `json:"name"` // its ID after a restore
	From     string `json:"from"` // its version before the upgrade
	Runs     string `json:"runs"` // its version at the end; "" if unknown
	Step     string `json:"step"`
	Reason   string `json:"reason"`
	Attempts int    `json:"attempts"` // in this run, in its last direction (upgrade or rollback)
	Claimed  string `json:"claimed"`  // RFC 3339; when it last claimed a turn
	Settled  string `json:"settled"`  // when that turn ended
	Out      string `json:"out"`      // from Claimed to Settled, including probation: 12.1s; "" without a turn

	FromDeb string `json:"from-deb,omitempty"` // the Debian versions of From and Runs
	RunsDeb string `json:"runs-deb,omitempty"`

	Steps  []view.StepTime `json:"steps"`
	Impact *view.Impact    `json:"impact,omitempty"` // absent if it was not probed

	Service string          `json:"service,omitempty"` // a member has one entry for each of its services
	Host    *model.HostWork `json:"host,omitempty"`    // in a patch or a reboot
}

// History returns the ended upgrades, newest first.
func History(v *fsm.View) ([]view.Past, error) {
	all, err := v.History()
	if err != nil {
		return nil, err
	}
	members, err := v.Members()
	if err != nil {
		return nil, err
	}
	now, err := ledger.WithFormer(v, ledger.ByID(members), all...)
	if err != nil {
		return nil, err
	}
	list := []view.Past{}
	for _, u := range all {
		entry := Summary(u, now)
		entry.TakenBack = takenBack(ledger.Picture{Former: now, Past: all}, &u)
		list = append(list, entry)
	}
	return list, nil
}

// ReadHistoryItem is like HistoryItem, but its summary also heeds the calls, as the run's status does.
func ReadHistoryItem(records ledger.Records, calls func(time.Time) ([]model.OperatorCall, error),
	id string) (PastUpgrade, error) {
	item, err := fsm.Find(records, HistoryItem, id)
	if err != nil || item.Hosts == nil { // only runs of hosts have calls
		return item, err
	}
	open, err := calls(time.Now())
	if err != nil || len(open) == 0 {
		return item, err
	}
	return fsm.Read(records, func(v *fsm.View) (PastUpgrade, error) { return historyItem(v, id, open) })
}

// HistoryItem returns the ended upgrade with that ID, or a NotFound problem.
func HistoryItem(v *fsm.View, id string) (PastUpgrade, error) { return historyItem(v, id, nil) }

func historyItem(v *fsm.View, id string, calls []model.OperatorCall) (PastUpgrade, error) {
	u, members, err := findPast(v, id)
	if err != nil {
		return PastUpgrade{}, err
	}
	p, err := ledger.Read(v)
	if err != nil {
		return PastUpgrade{}, err
	}
	p.Former = ledger.ByID(members)
	p.Calls = calls
	if p.Past, err = v.History(); err != nil {
		return PastUpgrade{}, err
	}
	if p.LeftOut, err = ledger.ReadLeftOut(v, &u); err != nil {
		return PastUpgrade{}, err
	}
	shown := PastView(p, u)
	detail := detailOf(u, members)
	detail.Summary = view.Summarize(shown)
	detail.TakenBack = shown.TakenBack
	detail.FailedMigration = shown.FailedMigration
	return detail, nil
}

// HistoryLines returns the parsed transcript of an ended upgrade, or a NotFound problem.
func HistoryLines(v *fsm.View, id string) ([]Line, error) {
	u, members, err := findPast(v, id)
	if err != nil {
		return nil, err
	}
	return Lines(&u, members), nil
}

// Lines returns the parsed transcript of an upgrade. now holds the current members.
func Lines(u *model.Upgrade, now []model.Member) []Line {
	var names []string
	for _, m := range now {
		names = append(names, m.Name)
	}
	return ReadTranscript(u, names)
}

// findPast returns an ended upgrade, and the current members with its removed ones.
func findPast(v *fsm.View, id string) (u model.Upgrade, now []model.Member, err error) {
	all, err := v.History()
	if err != nil {
		return u, nil, err
	}
	u, found := fsm.HistoryItem(all, id)
	if !found {
		return u, nil, model.Problemf(model.NotFound, "the history holds no run %q: `theseus system upgrade history` lists all", id)
	}
	if now, err = v.Members(); err != nil {
		return u, nil, err
	}
	named, err := ledger.WithFormer(v, ledger.ByID(now), u)
	return u, slices.Collect(maps.Values(named)), err
}

// Summary returns an upgrade's entry in the history list. now holds the current members by ID.
func Summary(u model.Upgrade, now map[string]model.Member) view.Past {
	from, to := service.Labels(&u)
	return view.Past{ID: u.RunID(), Kind: kind.Of(&u).ID, Service: u.Archive.Service, From: u.From, To: u.Archive.Version, Archive: "sha256:" + u.Archive.Digest,
		Status: pastStatus(u), Final: pastFinal(u, now), By: u.By,
		Staged: u.Staged, Started: u.Started, Ended: u.Ended, Took: between(u.Started, u.Ended), Completed: u.Completed,
		Outcome: pastOutcome(u), Undone: wasUndone(&u), AskedBy: askedBy(&u), StartedBy: u.StartedBy, OrderedBy: orderers(&u),
		Restart: u.Archive.Restart, Hosts: u.Archive.Hosts, FromLabel: from, ToLabel: to}
}

// pastFinal returns the final state. After a rollback whose cause it lacks, it adds the failures that preceded
// the rollback, since a history entry has no member rows.
func pastFinal(u model.Upgrade, now map[string]model.Member) string {
	final := finalOf(&u, now)
	failure := failureBeforeRollback(&u)
	if m := failedMigration(&u); m != nil && u.Asked != "" && failure == "" {
		return final + "; the migration " + m.Name + " had failed: " + m.Error
	}
	switch {
	case outcomeOf(&u) != model.OutcomeRolledBack, u.Asked == "" && failure != "":
		return final
	case failure != "" && !slices.ContainsFunc(u.Members, revertedForFailure):
		return final + "; it had failed: " + failure
	}
	for _, row := range u.Members {
		if revertedForFailure(row) {
			final += "; it had failed on " + cmp.Or(now[row.ID].Name, row.ID) + ": " + row.Reason
		}
	}
	return final
}

func revertedForFailure(row model.Progress) bool {
	return row.Step == model.StepReverted && row.Reason != ""
}

// pastOutcome is like outcomeOf, but also covers an upgrade that was unstaged midway.
func pastOutcome(u model.Upgrade) model.Outcome {
	if u.Stop {
		return model.OutcomeStopped
	}
	return outcomeOf(&u)
}

// finalVersion returns a member's version at the end of the upgrade, or "" if it is unknown. For a failed member,
// the version is inferred from the current image.
func finalVersion(u model.Upgrade, row model.Progress, now model.Member) string {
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
	case !kind.Of(&u).MovesCluster:
	case rollout.Finished(row), row.Step == model.StepReverting, row.Step == model.StepFailed && now.Image == u.Archive.Images[now.Platform]:
		return u.Archive.Version
	case row.Step == model.StepFailed && now.Image != row.Image:
		return ""
	}
	return row.From
}

// finalDebVersion is like finalVersion for the Debian version.
func finalDebVersion(u model.Upgrade, row model.Progress) string {
	b := u.Archive.Build(row.Service)
	switch {
	case b == nil || row.Step == model.StepFailed:
		return ""
	case rollout.Finished(row) && kind.Of(&u).HasPackage:
		return b.DebVersion
	}
	return row.FromDeb
}

// pastStatus returns finished or failed. An upgrade that was stopped midway counts as failed.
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
	steps := map[string]map[string][]view.StepTime{"": stepsOf(&u)} // by service
	for _, b := range u.Archive.Services {
		steps[b.Name] = stepsOf(service.PassOf(&u, b.Name))
	}
	for _, m := range u.Members {
		p.Members = append(p.Members, PastMember{ID: m.ID, Service: m.Service, Host: m.Host, Name: name(m.ID), From: m.From, Runs: finalVersion(u, m, now[m.ID]), FromDeb: m.FromDeb, RunsDeb: finalDebVersion(u, m), Step: string(m.Step), Reason: m.Reason,
			Attempts: m.Attempt - m.Before, Claimed: m.Claimed, Settled: m.Settled, Out: between(m.Claimed, m.Settled),
			Steps: append([]view.StepTime{}, steps[m.Service][name(m.ID)]...), Impact: impacts[m.ID]})
	}
	passOf := func(m PastMember) int {
		return slices.IndexFunc(u.Members, func(row model.Progress) bool { return row.Service == m.Service })
	}
	if !slices.ContainsFunc(p.Members, func(m PastMember) bool { return m.Name == m.ID }) { // as after a restore; the rows are in order of name
		slices.SortStableFunc(p.Members, func(a, b PastMember) int { return cmp.Or(passOf(a)-passOf(b), natural.Compare(a.Name, b.Name)) })
	}
	return p
}

func optionsOf(o model.Options, members map[string]model.Member) view.PastOptions {
	out := view.PastOptions{Deadline: timetext.Span(o.Deadline), Probation: timetext.Span(o.Probation), Window: o.Window}
	if o.Soak > 0 {
		out.Soak = timetext.Span(o.Soak)
	}
	for _, id := range o.Exclude {
		out.Exclude = append(out.Exclude, cmp.Or(members[id].Name, id))
	}
	return out
}

// between formats the time between two timestamps, or returns "" if one is missing. They may come from
// different members' clocks, so a negative result becomes 0.
func between(from, to string) string {
	d, known := timetext.Between(from, to)
	if !known {
		return ""
	}
	return timetext.Span(max(0, d.Round(time.Millisecond)))
}
