package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// causesOf returns the typed causes of the wait of a run. Package view has their words.
func causesOf(p ledger.Picture, up *model.Upgrade) []view.Cause {
	if rollbackOf(up) == model.BackDone {
		return append(unfinishedCauses(p, up), strandedCauses(p, up)...)
	}
	waits := up.Phase == model.PhaseFailed || up.Phase == model.PhaseStaged
	if halted := haltCauses(up.Outage); waits && halted != nil {
		return halted
	}
	goesOn := p.NoLeader == "" && !up.Stop && up.Rollback == "" && !up.Outage.Active()
	if !goesOn || up.Phase == model.PhaseStaged || up.Phase == model.PhaseFailed {
		return nil
	}
	if j := p.JobOf(up); j != nil && j.State == model.JobFailed && !rollout.Undoing(j) {
		return []view.Cause{{Kind: view.CauseMigration, Name: j.Action, Detail: j.Error}}
	}
	if up.Phase != model.PhaseRolling || up.Turn != nil {
		return wayBackCauses(p, up)
	}
	return slices.Concat(wayBackCauses(p, up), bakeCauses(p, up), holdCauses(p, up))
}

// strandedCauses returns one cause for the hosts that are still held after the way back of an outage, or nil.
func strandedCauses(p ledger.Picture, up *model.Upgrade) []view.Cause {
	o := up.Outage
	if o == nil {
		return nil
	}
	var ids []string
	for id, m := range p.Members {
		held := slices.ContainsFunc(m.Services, func(in model.Instance) bool { return in.Hold != nil })
		if held && slices.Contains(o.Stranded, m.Name) {
			ids = append(ids, id)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	slices.Sort(ids)
	return []view.Cause{{Kind: view.CauseStranded, Hosts: shownNames(p, ids)}}
}

// haltCauses returns the cause of an outage that waits for an operator, unless its way back has failed. o may be nil.
func haltCauses(o *model.Outage) []view.Cause {
	switch {
	case haltedBeforeUndo(o):
		return []view.Cause{{Kind: view.CauseOutage}}
	case o != nil && o.Halted && !o.Stage.Back():
		return []view.Cause{{Kind: view.CauseHalted}}
	}
	return nil
}

// haltedBeforeUndo reports whether an outage waits for an operator, and its way back has not changed the data.
func haltedBeforeUndo(o *model.Outage) bool {
	return o.Converted() && o.Halted && o.Stage != model.OutageUndoing
}

// unfinishedCauses returns the migrations of the run's package that are still unfinished, if an operator must act on them.
func unfinishedCauses(p ledger.Picture, up *model.Upgrade) (all []view.Cause) {
	for _, o := range p.ServiceData.Owed {
		if service.ContinuesOwed(up.Archive, o) && owedRemedy(p, o) != "" {
			all = append(all, view.Cause{Kind: view.CauseUnfinished, Name: o.Name})
		}
	}
	return all
}

// wayBackCauses returns one cause for all hosts that wait because they have lost a way back, or nil.
func wayBackCauses(p ledger.Picture, up *model.Upgrade) []view.Cause {
	if up.Phase != model.PhaseRolling || model.WaitWayBack.AcceptedBy(up.Options) {
		return nil
	}
	var ids []string
	var why string
	for _, row := range up.Members {
		wait := cmp.Or(row.Host, &model.HostWork{}).Wait
		if row.Step == model.StepWaiting && wait != nil && wait.Cause == model.WaitWayBack {
			ids = append(ids, row.ID)
			why = cmp.Or(why, wait.Why)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return []view.Cause{{Kind: view.CauseWayBack, Hosts: shownNames(p, ids), Detail: why}}
}

func waitingHosts(p ledger.Picture, up *model.Upgrade) []string {
	var ids []string
	for _, row := range up.Members {
		if row.Step == model.StepWaiting {
			ids = append(ids, row.ID)
		}
	}
	return shownNames(p, ids)
}

func bakeCauses(p ledger.Picture, up *model.Upgrade) (all []view.Cause) {
	if !spec.Baking(up) || up.Bake == nil {
		return nil
	}
	whole := spec.BakeTime(up.Options)
	baked := timetext.Span(min(up.Bake.Passed, whole).Round(time.Second)) + " of " + timetext.Span(whole)
	for _, w := range up.Bake.Waits() {
		c := view.Cause{Kind: view.CauseFirstIll, Hosts: shownNames(p, []string{w.Member}), Detail: w.Why, Baked: baked}
		switch w.Cause {
		case model.BakeAlert, model.BakeAlertRepeated: // see holdCauses
			continue
		case model.BakeSilent:
			c.Kind = view.CauseFirstDown
		case model.BakeApproval:
			c = view.Cause{Kind: view.CauseApproval, Hosts: waitingHosts(p, up)}
		}
		all = append(all, c)
	}
	if up.Bake.Wait == nil && up.Bake.Passed < whole {
		all = append(all, view.Cause{Kind: view.CauseBake, Hosts: shownNames(p, up.Options.First), Baked: baked})
	}
	return all
}

// holdCauses returns the blackouts and the alerts that hold a waiting host now, or that stop the clock of a bake.
func holdCauses(p ledger.Picture, up *model.Upgrade) (all []view.Cause) {
	now := time.Now()
	due := p.DueHolds(up, now)
	for _, h := range p.HoldsOf(up, now) {
		if len(h.First) > 0 && spec.Baking(up) {
			all = append(all, view.Cause{Kind: view.CauseAlerts, Name: h.Name, Hosts: shownNames(p, h.Hosts), Detail: h.Why})
		}
	}
	for _, h := range due {
		c := view.Cause{Kind: view.CauseAlerts, Name: h.Name, Hosts: shownNames(p, h.Hosts), Detail: h.Why}
		if h.Cause == model.WaitBlackout {
			c.Kind = view.CauseBlackout
			c.Detail = p.Holds.Blackout(h.Name).Reason
			c.Until = h.Until
		}
		listed := slices.ContainsFunc(all, func(other view.Cause) bool { return other.Kind == c.Kind && other.Name == c.Name })
		if !listed {
			all = append(all, c)
		}
	}
	return all
}
