package turn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file applies patch.ProofRule to a host that follows the first ones.

// judged is an update with its verdict.
type judged struct {
	patch.Update
	patch.Verdict
}

// judge applies the rule of a run to some updates of a host.
func judge(f ProofFacts, rule patch.ProofRule, up *model.Upgrade, id string, updates []patch.Update) (all []judged, err error) {
	h, err := f.Host(id)
	for _, u := range updates {
		if h.MayLack(u) {
			all = append(all, judged{u, rule.Judge(h.Platform, h.Offer(u, cmp.Or(up.Started, ledger.Stamp())))})
		}
	}
	return all, err
}

func (a *Agent) judgeOwn(up *model.Upgrade, updates []patch.Update) ([]judged, error) {
	return ReadProofFacts(a.Records, time.Now(), func(f ProofFacts) ([]judged, error) {
		rule, err := f.Rule(f.TermsOfRun(up))
		if err != nil {
			return nil, err
		}
		return judge(f, rule, up, a.Self.ID, updates)
	})
}

// askFirstHosts has the first hosts of a run renew their records. It names the silent ones, whose last records count. One that answers
// with an error may just have been downgraded, so its record does not.
func (a *Agent) askFirstHosts(ctx context.Context, up *model.Upgrade) (silent []string, err error) {
	first, err := ReadProofFacts(a.Records, time.Now(), func(f ProofFacts) ([]string, error) { return f.TermsOfRun(up).First, nil })
	if err != nil {
		return nil, err
	}
	errs := make([]error, len(first))
	var wg sync.WaitGroup
	for i, id := range first {
		wg.Go(func() { errs[i] = a.askToLook(ctx, id) })
	}
	wg.Wait()
	for i, err := range errs {
		if peer.IsAnswer(err) {
			return nil, fmt.Errorf("a first host cannot show what it runs: %w", err)
		}
		if err != nil {
			silent = append(silent, first[i])
		}
	}
	return silent, a.Cluster.ReadIndex(ctx)
}

func (a *Agent) askToLook(ctx context.Context, id string) error {
	return a.monitor.CallHost(ctx, id, LookLimit, PathLook, struct{}{}, &struct{}{})
}

// lookBeforeFreeze renews the records that a host's list of updates depends on. A first host may just have been downgraded.
func (a *Agent) lookBeforeFreeze(ctx context.Context, up *model.Upgrade) error {
	if patch.Purpose(up) == model.PatchCatchUp {
		_, err := a.askFirstHosts(ctx, up)
		return err
	}
	return a.proofs.LookIfFirst(ctx, up.ID)
}

// renewal is the last time at which a turn has renewed the facts for the rule.
type renewal struct {
	turn string
	at   time.Time
}

func (t *turn) follows() bool {
	return FollowsProofs(t.Upgrade, t.Self.ID) && len(t.work.Packages) > 0
}

// renewFacts asks the repositories and the first hosts before a turn. It returns an error, so that the turn waits, while one is ill.
func (t *turn) renewFacts(ctx context.Context) error {
	if !t.follows() {
		return nil
	}
	a := t.agent
	if last := a.renewed.Load(); last == nil || last.turn != t.Journal.Key || time.Since(last.at) > InventoryPolls*t.Poll {
		if err := t.review(ctx); err != nil {
			return err
		}
		a.renewed.Store(&renewal{t.Journal.Key, time.Now()})
	}
	all, err := a.judgeOwn(t.Upgrade, patch.GroupUpdates(t.work.Packages, t.work.Sources))
	for _, one := range all {
		if one.State == model.UpdateIll {
			return errors.New(one.Why + " (it is a first host)")
		}
	}
	return err
}

func (t *turn) review(ctx context.Context) error {
	review, err := t.agent.proofs.Review(ctx, t.patchID())
	if err != nil {
		return step.FinalIfRefused(err)
	}
	if review.Unknown != "" {
		if err := t.warnOnce(ctx, "it is unknown whether its updates were withdrawn: "+ledger.Brief(errors.New(review.Unknown))); err != nil {
			return err
		}
	}
	silent, err := t.agent.askFirstHosts(ctx, t.Upgrade)
	if err != nil {
		return step.Retry(err)
	}
	if len(silent) == 0 {
		return nil
	}
	return t.warnOnce(ctx, "the last record of a first host counts, because it does not answer: "+rollout.Names(silent, t.Picture.Members))
}

func (t *turn) warnOnce(ctx context.Context, warning string) error {
	if slices.Contains(t.work.Warnings, warning) || len(t.work.Warnings) >= maxWarnings {
		return nil
	}
	t.work.Warnings = append(slices.Clip(t.work.Warnings), warning)
	return t.record(ctx, t.work.Stage, "warning: "+warning)
}

// admit takes the updates that the rule forbids out of this host's patch, and records them.
func (t *turn) admit(ctx context.Context, up *model.Upgrade) error {
	if !t.follows() {
		return nil
	}
	all, err := t.agent.judgeOwn(up, patch.GroupUpdates(t.work.Packages, t.work.Sources))
	if err != nil {
		return err
	}
	var changes []model.PackageChange
	var shown []model.JudgedUpdate
	for _, one := range all {
		if !one.State.Admits() {
			changes = append(changes, one.Binaries...)
			shown = append(shown, one.Shown(one.Update))
		} else if one.Approval.By != "" && !slices.Contains(t.work.Approvals, one.Approval) {
			t.work.Approvals = append(slices.Clip(t.work.Approvals), one.Approval) // the next stage records it
		}
	}
	if len(changes) == 0 {
		return nil
	}
	w := &t.work
	if err := t.System.Withhold(ctx, t.patchID(), patch.WithheldFor(changes, w.Sources), w.Packages); err != nil {
		return step.FinalIfRefused(err)
	}
	w.NotAdmitted = slices.Concat(w.NotAdmitted, shown)
	w.Packages = lists.Without(w.Packages, func(one model.PackageChange) bool { return slices.Contains(changes, one) })
	return t.record(ctx, w.Stage, "leaves out "+patch.NotAdmitted(shown))
}

// merelyLeftOut names the packages that the host was told to withhold, and that are not on the cluster's list.
func merelyLeftOut(w model.HostWork) (names []string) {
	names = slices.Clone(w.Unconfirmed)
	for _, u := range w.NotAdmitted {
		if u.State != model.UpdateWithheld {
			names = append(names, u.Packages...)
		}
	}
	return names
}
