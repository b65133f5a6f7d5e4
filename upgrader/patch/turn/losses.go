package turn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file holds a turn to the host's baseline. A patch can break anything on a host, and only a few services have
// checks. So the turn compares the whole host with how it was, and counts only what has become worse.

// recordBaseline records the host once in each turn. A process that resumes the turn must not record it again: the damage
// would then be part of the baseline.
func (t *turn) recordBaseline(ctx context.Context) error {
	old, err := t.agent.baselines.Read()
	if err != nil || old.Turn == t.Journal.Key {
		return err
	}
	now, err := t.System.Condition(ctx)
	if err != nil {
		return step.FinalIfRefused(err)
	}
	if err := t.recordVersions(ctx, now); err != nil {
		return err
	}
	now = t.agent.baselines.WithSharing(ctx, now)
	b := Baseline{Turn: t.Journal.Key, Before: now, Earlier: old.Before, Undo: t.order.Undo, First: t.goesFirst()}
	if b.First {
		failures, err := t.failedChecks(ctx)
		if err != nil {
			return err
		}
		b.Ready = without(t.untouched(), slices.Collect(maps.Keys(failures)))
	}
	return t.keepBaseline(ctx, b)
}

// recordVersions brings the records that outlast the run up to date, before the turn changes the host's packages.
func (t *turn) recordVersions(ctx context.Context, now condition.Condition) error {
	switch {
	case !t.order.Patch:
		return nil
	case t.order.Undo:
		return t.agent.proofs.BeforeUndo(ctx, t.work.Packages)
	}
	if err := t.agent.proofs.LookIfFirst(ctx, t.Upgrade.ID); err != nil {
		return err
	}
	if t.order.Scheduled != nil {
		if err := t.agent.proofs.BeforeInstall(ctx, t.patchID()); err != nil {
			return err
		}
	}
	awaited := len(t.Options.First) > 0 || len(t.Upgrade.Members) < len(t.Picture.Members)
	return t.agent.baselines.BeforeUpdate(ctx, now, awaited && !FollowsProofs(t.Upgrade, t.Self.ID))
}

// goesFirst reports whether other hosts depend on the result of this one. Without the option first, that holds until one is done.
func (t *turn) goesFirst() bool {
	if patch.Purpose(t.Upgrade) == model.PatchSearch {
		return true
	}
	if len(t.Options.First) > 0 {
		return slices.Contains(t.Options.First, t.Self.ID)
	}
	done := func(row model.Progress) bool { return row.Step == model.StepDone }
	return !t.order.Undo && len(t.Upgrade.Members) > 1 && !slices.ContainsFunc(t.Upgrade.Members, done)
}

func (t *turn) keepBaseline(ctx context.Context, b Baseline) error {
	if b.First {
		if err := t.agent.baselines.Watch(ctx, t.Upgrade, b); err != nil {
			return err
		}
	}
	return t.agent.baselines.Write(b)
}

func (t *turn) markPassed(ctx context.Context) error {
	b, err := t.agent.baselines.Read()
	if err != nil || b.Turn == "" {
		return err
	}
	b.Passed = t.Upgrade.ID
	return t.keepBaseline(ctx, b)
}

// AfterHandOver adds the effects of the drains and hand-overs to the baseline. A drain may stop units or move an address on
// purpose. That is excused until the undrain, or the patch would be blamed for it.
func (t *turn) AfterHandOver(ctx context.Context) error {
	if t.Journal.Failure == "" && t.Journal.Network.Stage != journal.NetworkAtRisk { // otherwise an update may have taken the address
		if err := t.agent.baselines.ExcuseMoves(ctx, t.Journal.Key); err != nil {
			return step.FinalIfRefused(err)
		}
	}
	b, err := t.agent.baselines.Read()
	drained := local.AppendMissing(b.Drained, t.Journal.Drained...)
	if err != nil || b.Turn != t.Journal.Key || len(drained) == len(b.Drained) {
		return err
	}
	now, err := t.System.Condition(ctx)
	if err != nil {
		return step.FinalIfRefused(err)
	}
	b.Drained = drained
	for _, loss := range now.Losses(b.Before) {
		if loss.Kind == condition.Stopped || loss.Kind == condition.Unhealthy {
			b.Excused = local.AppendMissing(b.Excused, loss.Name)
		}
	}
	return t.agent.baselines.Write(b)
}

const (
	// unitWait is how long the other units of a host may take to start, unless the run sets health-wait.
	unitWait = 5 * time.Minute
	// maxWarnings limits the warnings of one host in the record.
	maxWarnings = 10
)

// awaitBaseline waits until everything is well that was well before the turn. If undrained is set, no loss is
// excused, and the remaining warnings are returned.
func (t *turn) awaitBaseline(ctx context.Context, undrained bool) (warnings []string, err error) {
	if len(t.unjudged()) > 0 { // other units may have stopped with them, so verifyHost compares the host
		return nil, nil
	}
	b, err := t.agent.baselines.Read()
	if err != nil || b.Turn == "" { // an earlier release has begun the turn
		return nil, err
	}
	// The maintainer scripts have ended before the probation, so a person may have stopped a unit, and start it again.
	patient := t.Row.Step == model.StepProbation && len(b.Excused) == 0 && t.Journal.Failure == ""
	if undrained && len(b.Excused) > 0 {
		b.Excused, b.Drained = nil, nil // an undo drains again
		if err := t.agent.baselines.Write(b); err != nil {
			return nil, err
		}
	}
	// A unit may take minutes to start, so a loss ends the wait early only if the unit has given up.
	var v Comparison
	began := time.Now()
	addresses := t.newAddressWatch(b, undrained)
	limit := cmp.Or(agent.HealthWaitOf(t.Options), unitWait)
	err = t.Await(ctx, max(limit, 2*unit.SettleTime), "the rest of the host", func() (final bool, err error) {
		if v, err = t.agent.baselines.Compare(ctx, b); err != nil {
			return true, step.FinalIfRefused(err)
		}
		if addresses.lasting(v) {
			return true, step.FailureOf(natural.List(v.Faults, 10))
		}
		if err := addresses.awaitMover(ctx, v); err != nil {
			return false, err
		}
		late := time.Since(began) >= GracePolls*t.Poll
		// A warning fails nothing. It only gets a few polls to pass by itself.
		if len(v.Faults) == 0 && undrained && b.Before.Unknown == "" {
			return late, step.FailureOf(natural.List(v.Warnings, maxWarnings))
		}
		overdue := time.Since(began) >= limit && v.Settling < len(v.Faults)
		hopeless := v.Final && !(patient && v.ByRequest == len(v.Faults))
		return overdue || late && hopeless, step.FailureOf(natural.List(v.Faults, 10))
	})
	switch {
	case step.Retryable(err):
		return nil, err
	case len(v.Faults) == 1 && v.OwnTest:
		return nil, fmt.Errorf("the host is worse off than before its turn: %w", err)
	case len(v.Faults) > 0:
		return nil, step.Detailed{Cause: "the host is worse off than before its turn: " + err.Error(), Remedy: LossRemedy}
	case len(v.Warnings) > 0:
		return natural.First(v.Warnings, maxWarnings), t.noteByTurn(ctx, b, v)
	}
	return nil, err
}

// noteByTurn records the stops that a maintainer script or the reboot may have caused. From the probation on, they are a person's.
func (t *turn) noteByTurn(ctx context.Context, b Baseline, v Comparison) error {
	if !b.First || len(v.Holding) == 0 || t.Row.Step == model.StepProbation {
		return nil
	}
	b.ByTurn = v.Holding
	return t.keepBaseline(ctx, b)
}

// checkDoneHosts returns an error, so that the turn waits, if a unit of an earlier host has died after its probation.
func (t *turn) checkDoneHosts(ctx context.Context) error {
	p, err := t.Look()
	if err != nil {
		return err
	}
	if faults := t.agent.baselines.FaultsOf(ctx, t.Members, t.witnesses(ctx, p)); len(faults) > 0 {
		return errors.New(faults[0])
	}
	return t.checkEarliestHosts(ctx, p)
}

// witnesses returns the hosts that have had their turn in this run, and are not out again. To keep a large run fast,
// a dispatched one takes only this host's neighbours and the first and the last of the others, as far as they answer.
func (t *turn) witnesses(ctx context.Context, p ledger.Picture) (ids []string) {
	rule := p.Estate().Rule(lease.Lease{Run: t.Upgrade}, lease.Seen{})
	done := lists.Without(t.Upgrade.Members, func(row model.Progress) bool {
		return row.Step != model.StepDone || rule.Leased(row.ID)
	})
	slices.SortStableFunc(done, func(x, y model.Progress) int { return cmp.Compare(x.Settled, y.Settled) })
	asked := map[string]bool{}
	neighbours := rule.Neighbours(t.Self.ID)
	for i, row := range done {
		ids = append(ids, row.ID)
		asked[row.ID] = neighbours[row.ID] || i == 0 || i == len(done)-1
	}
	if !kind.Dispatched(t.Upgrade) {
		return ids
	}
	ready, _ := t.Monitor.AskMembers(ctx, p.Only(asked).Members)
	return slices.DeleteFunc(ids, func(id string) bool { return !ready[id] })
}

// maxEarliest limits the hosts of each step that checkEarliestHosts asks.
const maxEarliest = 4

// checkEarliestHosts returns an error if the first hosts of a run without a bake have lasting losses. A host
// that has nothing to do may have been the first of an earlier run. It holds up no fix that it cannot have.
func (t *turn) checkEarliestHosts(ctx context.Context, p ledger.Picture) error {
	if len(t.Options.First) > 0 || t.order.Undo || t.Options.Accepts(model.IgnoreLosses) {
		return nil
	}
	rows := slices.Clone(t.Upgrade.Members)
	slices.SortStableFunc(rows, func(x, y model.Progress) int { return cmp.Compare(x.Settled, y.Settled) })
	asked, count := map[string]bool{}, map[model.Step]int{}
	for _, row := range rows {
		if row.Step == model.StepSkipped && count[row.Step] < maxEarliest && len(t.order.Packages) > 0 {
			h, err := fsm.Read(t.Records, func(v *fsm.View) (patch.Proof, error) { return v.HostProof(row.ID) })
			if err != nil {
				return err
			}
			if len(t.work.Packages) > 0 && !slices.ContainsFunc(patch.GroupUpdates(t.work.Packages, t.work.Sources), h.MayRun) {
				continue
			}
		}
		count[row.Step]++
		asked[row.ID] = rollout.Finished(row) && count[row.Step] <= maxEarliest
	}
	ready, _ := t.Monitor.AskMembers(ctx, p.Only(asked).Members)
	return t.agent.baselines.CheckLosses(ctx, t.Upgrade, p.Only(ready).Members)
}

// noteHeld records whether the losses of another host, or a lost way back, are the reason why this turn cannot begin.
// It returns that reason, which may be nil.
func (t *turn) noteHeld(ctx context.Context, reason error) error {
	var wait *model.PatchWait
	if held, is := errors.AsType[HeldError](reason); is {
		wait = &held.Wait
	}
	if lost, is := errors.AsType[lostWayBack](reason); is {
		wait = &model.PatchWait{Cause: model.WaitWayBack, Hosts: []string{t.Self.Name}, Run: t.Upgrade.ID, Why: lost.what}
	}
	if reflect.DeepEqual(wait, t.work.Wait) {
		return reason
	}
	t.work.Wait = wait
	if err := t.record(ctx, "", ""); err != nil {
		return err
	}
	return reason
}
