package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Runs returns the runs on record and those in the history, newest first. A repeated run is listed once.
func Runs(p ledger.Picture, history []model.Upgrade) []model.Run {
	p.Past = history
	all := []model.Run{}
	for _, up := range p.Runs {
		all = append(all, recordedRun(p, up))
	}
	for _, up := range history {
		if !slices.ContainsFunc(all, func(r model.Run) bool { return r.ID == up.ID }) {
			all = append(all, pastRun(p, up))
		}
	}
	const notStarted = "~" // sorts after every time
	slices.SortStableFunc(all, func(a, b model.Run) int {
		return cmp.Compare(cmp.Or(b.Started, notStarted), cmp.Or(a.Started, notStarted))
	})
	return all
}

func runOf(up *model.Upgrade, members map[string]model.Member) model.Run {
	r := model.Run{ID: up.ID, Kind: kind.Noun(up), Hosts: []string{}, Title: kind.Of(up).Label(up.Archive),
		By: up.By, StartedBy: up.StartedBy, OrderedBy: orderers(up), Starts: up.Runs,
		Started: up.Started, Ended: up.Ended, Selection: selectionOf(up.Options)}
	for _, b := range up.Archive.Services {
		r.Services = append(r.Services, b.Name)
	}
	unfinished := map[string]bool{} // a host has one row for each service
	for _, row := range up.Members {
		unfinished[row.ID] = unfinished[row.ID] || !rollout.Finished(row) || spec.LeftBehind(row)
	}
	for id, left := range unfinished {
		r.Hosts = append(r.Hosts, cmp.Or(members[id].Name, id))
		if !left {
			r.Done++
		}
	}
	natural.Sort(r.Hosts)
	r.Undone = wasUndone(up)
	return r
}

// wasUndone reports whether a run has failed, and each failed turn was taken back.
func wasUndone(up *model.Upgrade) bool {
	broken := func(row model.Progress) bool { return row.Step == model.StepFailed && !kind.Of(up).Recovered(row) }
	return up.Phase == model.PhaseFailed && spec.Halted(up) && len(up.Lost) == 0 && !slices.ContainsFunc(up.Members, broken)
}

func selectionOf(o model.Options) map[string]string {
	all := map[string]string{}
	for _, name := range option.Selection() {
		if o.More[name] != "" {
			all[name] = o.More[name]
		}
	}
	return all
}

func recordedRun(p ledger.Picture, up *model.Upgrade) model.Run {
	w := cmp.Or(Waiting(p, up), &view.WaitingFor{})
	r := runOf(up, p.Shown())
	r.Status = up.Status()
	r.Open = !up.Completed
	r.NeedsOperator = NeedsPerson(p, up)
	r.Outcome = outcomeOf(up)
	r.State = runState(p, up, w)
	r.Detail = cmp.Or(w.Why, "waits for "+w.What)
	if r.Outcome != "" {
		r.Detail = detail(p, up, r, finalNow(up, p.Shown()))
	}
	return r
}

func runState(p ledger.Picture, up *model.Upgrade, w *view.WaitingFor) model.RunState {
	switch outcome := outcomeOf(up); {
	case outcome != "":
		return model.RunState(outcome)
	case up.Schedule != nil:
		return model.RunWaiting
	case up.Phase == model.PhaseStaged:
		return model.RunStaged
	case up.Stop:
		return model.RunStopping
	case up.Paused != nil:
		return model.RunPaused
	case p.Held(up, time.Now()), spec.AwaitsApproval(up):
		return model.RunWaiting
	case spec.Baking(up):
		return model.RunBaking
	case up.Phase == model.PhaseRolling && up.Turn == nil && !rollout.InWindow(up.Options, time.Now()):
		return model.RunWaiting
	case w.Why != "":
		return model.RunBlocked
	}
	return model.RunWorking
}

// detail shortens the stored result of an ended run. That of a run of hosts has a clause for each host and update.
func detail(p ledger.Picture, up *model.Upgrade, r model.Run, final string) string {
	if up.Archive.Hosts == nil {
		return legacy.CauseIn(up, final)
	}
	shown := view.Run{Status: r.Status, Outcome: r.Outcome, AskedBy: askedBy(up), FinalState: final, Hosts: up.Archive.Hosts,
		Past: !r.Open, StartedBy: up.StartedBy, Failures: resultOf(up).Failures}
	for _, row := range up.Members {
		name := cmp.Or(p.Shown()[row.ID].Name, row.ID)
		shown.Nodes = append(shown.Nodes, view.Node{ID: row.ID, Name: name, Step: string(row.Step), Reason: row.Reason, Host: row.Host,
			Earlier: earlierUpdates(up, row.ID), Withdrawn: row.Withdrawn})
	}
	addHosts(&shown, p, up)
	return view.Summarize(shown).Line()
}

func pastRun(p ledger.Picture, up model.Upgrade) model.Run {
	members := p.Shown()
	r := runOf(&up, members)
	r.Status = pastStatus(up)
	r.Outcome = pastOutcome(up)
	r.State = model.RunState(cmp.Or(string(r.Outcome), r.Status))
	r.Detail = detail(p, &up, r, pastFinal(up, members))
	r.TakenBack = takenBack(p, &up)
	return r
}

// RefuseUnknownRun returns the error for a name that no run has.
func RefuseUnknownRun(name string) error {
	return model.Problemf(model.NotFound, "there is no run %.80q: `theseus run list` shows the recent ones", name).About("runs", name)
}

// Hint ends an error about an operation that a run's state does not allow.
func Hint(up *model.Upgrade) string { return "see " + quoted(up, "status") }

// quoted returns kind.Command in backquotes.
func quoted(up *model.Upgrade, verb string) string { return "`" + kind.Command(up, verb) + "`" }

// Noun returns "upgrade", or "run" for a run that installs no package.
func Noun(up *model.Upgrade) string {
	if kind.Of(up).HasPackage {
		return "upgrade"
	}
	return "run"
}
