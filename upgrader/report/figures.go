package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Figures holds the metrics of the cluster and its upgrade. Unknown times are zero.
type Figures struct {
	Version string // of the cluster
	Members []MemberFigures
	Upgrade *UpgradeFigures // nil if nothing is staged

	Passes    []PassFigures    // one per service in the upgrade; empty for theseusd
	Instances []model.Instance // on the responding member's host; not set by FiguresOf

	Host *model.HostStatus // of that host, if it is enabled; not set by FiguresOf

	Runs    []RunFigures // all on record
	Budgets []Budget     // not set by FiguresOf
}

// RunFigures holds the metrics of one of several runs.
type RunFigures struct {
	model.Run
	Stuck      bool // it needs an operator
	Unapproved bool // see OnlyLacksApproval
}

// PassFigures holds the metrics of one service in an upgrade.
type PassFigures struct {
	Service, From, To string
	Irreversible      bool            // the upgrade has passed its point of no return
	Reverted          map[string]bool // by member name
}

// MemberFigures holds the metrics of one member.
type MemberFigures struct {
	ID      string
	Name    string // unique among the members
	Version string // the running version; "" if the member has left the cluster

	// The member's progress in the upgrade. Step is empty if it does not take part.
	Step     model.Step
	Since    time.Time     // start of the step
	Reverted bool          // reverted to the previous binary
	Turn     time.Time     // start of its open turn
	Took     time.Duration // duration of its last ended turn, including probation

	Maintenance time.Time     // start of its host's maintenance
	HostTurn    time.Time     // start of its turn in any patch or reboot
	HostLimit   time.Duration // how long that turn should take at most
}

// UpgradeFigures holds the metrics of the upgrade as a whole.
type UpgradeFigures struct {
	From, To string
	Status   string
	Phase    string
	Outcome  string  // "" while in progress
	Progress float64 // 0 to 1
	Stuck    bool    // it needs an operator
	Began    time.Time
	Ended    time.Time
	Turn     time.Duration // time limit of a turn, including probation

	RollbackRequested bool // by an operator; it stays true after the rollback
	TakesHost         bool // it is a patch or a reboot
	KeepsBinary       bool // it does not replace theseusd; TakesHost and Figures.Passes imply that
}

// OfDaemon reports whether the figures' upgrade, if they have one, replaces theseusd.
func (f Figures) OfDaemon() bool {
	up := cmp.Or(f.Upgrade, &UpgradeFigures{})
	return len(f.Passes) == 0 && !up.TakesHost && !up.KeepsBinary
}

// FiguresOf returns the metrics for p.
func FiguresOf(p ledger.Picture) Figures {
	f := Figures{Version: p.Cluster.Version}
	for id, m := range p.Members {
		one := MemberFigures{ID: id, Name: uniqueName(p, m), Version: m.Version}
		if out := p.MaintenanceOf(id); out != nil {
			one.Maintenance = timetext.Stored(out.Since)
		}
		for _, up := range p.Runs {
			if turn := up.TurnOf(id); turn != nil && turn.Claimed && kind.Of(up).TakesHost {
				one.HostTurn = timetext.Stored(up.Member(id).Claimed)
				one.HostLimit = up.Options.Deadline + up.Options.Probation
			}
		}
		f.Members = append(f.Members, one)
	}
	for _, up := range p.Runs {
		run := recordedRun(p, up)
		f.Runs = append(f.Runs, RunFigures{Run: run, Stuck: run.NeedsOperator, Unapproved: OnlyLacksApproval(p, up)})
	}
	if up := p.Default(); up != nil {
		requested := up.Rollback != "" || up.Asked != "" && isRolledBack(up)
		f.Upgrade = &UpgradeFigures{From: up.From, To: up.Archive.Version, Status: up.Status(), Phase: string(up.Phase), Outcome: string(outcomeOf(up)),
			Progress: float64(Percent(up)) / 100, Stuck: NeedsPerson(p, up), RollbackRequested: requested, TakesHost: kind.Of(up).TakesHost,
			KeepsBinary: !kind.Of(up).MovesCluster,
			Began:       timetext.Stored(up.Started), Ended: timetext.Stored(up.Ended), Turn: up.Options.Deadline + up.Options.Probation}
		if kind.Of(up).HasPasses {
			f.Passes, f.Upgrade.Turn = passFigures(p, up), rollout.Limit(up)
		}
		for _, row := range service.ShownPass(up).Members {
			if m, known := p.Members[row.ID]; known || !up.Completed {
				f.add(row, m, up)
			}
		}
	}
	slices.SortFunc(f.Members, func(a, b MemberFigures) int { return natural.Compare(a.Name, b.Name) })
	return f
}

func passFigures(p ledger.Picture, up *model.Upgrade) (all []PassFigures) {
	for _, b := range up.Archive.Services {
		part := service.PassOf(up, b.Name)
		one := PassFigures{Service: b.Name, From: part.From, To: b.Version, Irreversible: up.NoReturn != nil, Reverted: map[string]bool{}}
		for _, row := range part.Members {
			one.Reverted[cmp.Or(uniqueName(p, p.Members[row.ID]), row.ID)] = row.Step == model.StepReverted && row.Attempt > 0
		}
		all = append(all, one)
	}
	return all
}

// add records a member's progress in an upgrade.
func (f *Figures) add(row model.Progress, m model.Member, up *model.Upgrade) {
	i := slices.IndexFunc(f.Members, func(one MemberFigures) bool { return one.ID == row.ID })
	if i < 0 {
		i = len(f.Members)
		f.Members = append(f.Members, MemberFigures{ID: row.ID, Name: row.ID})
	}
	one := &f.Members[i]
	one.Step, one.Since = row.Step, timetext.Stored(row.Since)
	// A rollback also marks members that never had a turn as reverted, so check Attempt too.
	one.Reverted = row.Service == "" && row.Step == model.StepReverted && row.Attempt > 0 || m.Verdict != nil && m.Verdict.Upgrade == up.ID
	began, ended := timetext.Stored(row.Claimed), timetext.Stored(row.Settled)
	switch {
	case up.TurnOf(row.ID) != nil && up.TurnOf(row.ID).Claimed:
		one.Turn = began
	case !began.IsZero() && !ended.IsZero():
		one.Took = max(0, ended.Sub(began)) // the times may come from different clocks
	}
}

// uniqueName returns a member's name, or its ID if the name is not unique.
func uniqueName(p ledger.Picture, m model.Member) string {
	for id, other := range p.Members {
		if id != m.ID && other.Name == m.Name {
			return m.ID
		}
	}
	return cmp.Or(m.Name, m.ID)
}

// Took returns the upgrade's duration so far, or 0 if it was never started.
func (u UpgradeFigures) Took(now time.Time) time.Duration {
	switch {
	case u.Began.IsZero():
		return 0
	case !u.Ended.IsZero():
		now = u.Ended
	}
	return max(0, now.Sub(u.Began))
}

// Left reports whether the record shows a member as restarting into another binary, and since when.
func (f Figures) Left(id string) (at time.Time, has bool) {
	if !f.OfDaemon() {
		return at, false
	}
	for _, m := range f.Members {
		if m.ID == id && m.Step == model.StepLeaving {
			return m.Since, !m.Since.IsZero()
		}
	}
	return at, false
}
