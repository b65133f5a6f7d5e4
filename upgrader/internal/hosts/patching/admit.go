package patching

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/internal/estate/proof"
	"github.com/theseusd/theseus/internal/estate/update"
	"github.com/theseusd/theseus/internal/estate/withheld"
	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
	"github.com/theseusd/theseus/upgrader/internal/hosts/inventory"
	"github.com/theseusd/theseus/upgrader/internal/hosts/proving"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file applies proof.Rule to a host that follows the first ones.

// judged is an update with its verdict.
type judged struct {
	update.Update
	proof.Verdict
}

// judge applies the rule of a run to some updates of a host.
func judge(f proving.Facts, rule proof.Rule, up *model.Upgrade, id string, updates []update.Update) (all []judged, err error) {
	h, err := f.Host(id)
	for _, u := range updates {
		if len(h.Packages) == 0 || h.Lacks(u) {
			all = append(all, judged{u, rule.Judge(h.Platform, h.Offer(u, cmp.Or(up.Started, ledger.Stamp())))})
		}
	}
	return all, err
}

func (a *Agent) judgeOwn(up *model.Upgrade, updates []update.Update) ([]judged, error) {
	return proving.Read(a.Records, time.Now(), func(f proving.Facts) ([]judged, error) {
		rule, err := f.Rule(f.TermsOfRun(up))
		if err != nil {
			return nil, err
		}
		return judge(f, rule, up, a.Self.ID, updates)
	})
}

// askFirstHosts has the first hosts of a run renew their records. For one that cannot, its last record counts.
func (a *Agent) askFirstHosts(ctx context.Context, up *model.Upgrade) error {
	first, err := proving.Read(a.Records, time.Now(), func(f proving.Facts) ([]string, error) { return f.TermsOfRun(up).First, nil })
	if err != nil {
		return err
	}
	var wg sync.WaitGroup
	for _, id := range first {
		wg.Go(func() {
			if err := a.askToLook(ctx, id); err != nil {
				a.Log.Info("the last record of a first host counts, because it cannot renew it", "member", id, "error", err)
			}
		})
	}
	wg.Wait()
	return a.Cluster.ReadIndex(ctx)
}

func (a *Agent) askToLook(ctx context.Context, id string) error {
	return a.monitor.CallHost(ctx, id, proving.LookLimit, proving.PathLook, struct{}{}, &struct{}{})
}

// lookBeforeFreeze renews the records that a host's list of updates depends on. A first host may just have been downgraded.
func (a *Agent) lookBeforeFreeze(ctx context.Context, up *model.Upgrade) error {
	if hostrun.Purpose(up) == model.PatchCatchUp {
		return a.askFirstHosts(ctx, up)
	}
	return a.proofs.LookIfFirst(ctx, up.ID)
}

// renewal is the last time at which a turn has renewed the facts for the rule.
type renewal struct {
	turn string
	at   time.Time
}

func (t *turn) follows() bool {
	return proving.Applies(t.Picture.Cluster) && proving.Follows(t.Upgrade, t.Self.ID) && len(t.work.Packages) > 0
}

// renewFacts asks the repositories and the first hosts before a turn. It returns an error, so that the turn waits, while one is ill.
func (t *turn) renewFacts(ctx context.Context) error {
	if !t.follows() {
		return nil
	}
	a := t.agent
	if last := a.renewed.Load(); last == nil || last.turn != t.Journal.Key || time.Since(last.at) > inventory.StatusPolls*t.Poll {
		if err := t.review(ctx); err != nil {
			return err
		}
		if err := a.askFirstHosts(ctx, t.Upgrade); err != nil {
			return err
		}
		a.renewed.Store(&renewal{t.Journal.Key, time.Now()})
	}
	all, err := a.judgeOwn(t.Upgrade, update.Group(t.work.Packages, t.work.Sources))
	for _, one := range all {
		if one.State == model.UpdateIll {
			return errors.New(one.Why + " (it is a first host)")
		}
	}
	return err
}

func (t *turn) review(ctx context.Context) error {
	review, err := t.agent.proofs.Review(ctx, patchID(t.Upgrade))
	if err != nil || review.Unknown == "" {
		return step.FinalIfRefused(err)
	}
	warning := "it is unknown whether its updates were withdrawn: " + ledger.Brief(errors.New(review.Unknown))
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
	all, err := t.agent.judgeOwn(up, update.Group(t.work.Packages, t.work.Sources))
	if err != nil {
		return err
	}
	var changes []model.PackageChange
	var shown []model.JudgedUpdate
	for _, one := range all {
		if !one.State.Admits() {
			changes = append(changes, one.Binaries...)
			shown = append(shown, one.Shown(one.Update))
		}
	}
	if len(changes) == 0 {
		return nil
	}
	w := &t.work
	if err := t.System.Withhold(ctx, patchID(up), withheld.Of(changes, w.Sources), w.Packages); err != nil {
		return step.FinalIfRefused(err)
	}
	w.NotAdmitted = slices.Concat(w.NotAdmitted, shown)
	w.Packages = slices.DeleteFunc(slices.Clone(w.Packages), func(one model.PackageChange) bool { return slices.Contains(changes, one) })
	return t.record(ctx, w.Stage, "leaves out "+hostrun.NotAdmitted(shown))
}

// merelyLeftOut names the packages that the host was told to withhold, and that are not on the cluster's list.
func merelyLeftOut(w model.HostWork) (names []string) {
	for _, u := range w.NotAdmitted {
		if u.State != model.UpdateWithheld {
			names = append(names, u.Packages...)
		}
	}
	return names
}

// admittedAmong returns the updates in f that a catch-up may install.
func (a *Agent) admittedAmong(ctx context.Context, q planRequest, f host.Frozen) ([]model.PackageVersion, error) {
	if q.run == nil {
		return a.provenAmong(ctx, q.Scheduled.Schedule, f)
	}
	all, err := a.judgeOwn(q.run, update.Group(f.Packages, f.Sources))
	var changes []model.PackageChange
	for _, one := range all {
		if one.State.Admits() {
			changes = append(changes, one.Binaries...)
		}
	}
	return withheld.Of(changes, f.Sources), err
}

// judgeWaiting applies the rule to the downloads of each host that follows in a run, by its ID. Other open runs lend no time.
func judgeWaiting(up *model.Upgrade, f proving.Facts) (map[string][]judged, error) {
	terms := f.TermsOfRun(up)
	terms.OnlyRun = up.RunID()
	rule, err := f.Rule(terms)
	if err != nil {
		return nil, err
	}
	all := map[string][]judged{}
	for _, row := range up.Members {
		if !proving.Follows(up, row.ID) {
			continue
		}
		if all[row.ID], err = judge(f, rule, up, row.ID, proving.Planned(up, row.ID)); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// bakedEarlier returns how much of a run's bake its updates have behind them. That is nothing if a first host has had a turn.
func (a *Agent) bakedEarlier(id string) (time.Duration, error) {
	return proving.Read(a.Records, time.Now(), func(f proving.Facts) (time.Duration, error) {
		up := f.ByID(id)
		if !proving.Applies(f.Cluster) || !hostrun.Updates(up) || up.Bake == nil || len(up.Bake.Crashes) > 0 {
			return 0, nil
		}
		if slices.ContainsFunc(dispatch.FirstHosts(up), func(row model.Progress) bool { return row.Step != model.StepSkipped }) {
			return 0, nil
		}
		byHost, err := judgeWaiting(up, f)
		var remaining time.Duration
		for _, all := range byHost {
			for _, one := range all {
				if one.State == model.UpdateBaking || one.State == model.UpdateUntried || one.State == model.UpdateIll {
					remaining = max(remaining, one.Remaining)
				}
			}
		}
		return max(0, up.Bake.Earlier+dispatch.BakeTime(up.Options)-up.Bake.Passed-remaining), err
	})
}

// bakingHere returns the sources that a schedule must not update on this host, because another run still bakes them there.
func (a *Agent) bakingHere(q planRequest) ([]model.PackageVersion, error) {
	if q.run == nil || q.Scheduled == nil {
		return nil, nil
	}
	return proving.Read(a.Records, time.Now(), func(f proving.Facts) (list []model.PackageVersion, err error) {
		for _, up := range f.Runs() {
			if up.ID == q.run.ID || !hostrun.Updates(up) || !slices.Contains(up.Options.First, a.Self.ID) {
				continue
			}
			byHost, err := judgeWaiting(up, f)
			if err != nil {
				return nil, err
			}
			for _, one := range slices.Concat(slices.Collect(maps.Values(byHost))...) {
				entry := model.PackageVersion{Package: one.Source, Source: one.Source}
				bakes := one.State == model.UpdateBaking && slices.Contains(one.Hosts, a.Self.Name)
				if bakes && !slices.Contains(list, entry) {
					list = append(list, entry)
				}
			}
		}
		return list, nil
	})
}

// provenFor returns, by package, the versions that had passed a bake of a schedule on a host like this one, apart from open bakes.
func (a *Agent) provenFor(schedule string, s model.HostStatus) (map[string]string, error) {
	if p, err := a.Ledger().Look(); err != nil || !proving.Applies(p.Cluster) {
		return a.provenAtLevel10(schedule, s)
	}
	return proving.Read(a.Records, time.Now(), func(f proving.Facts) (map[string]string, error) {
		i := slices.IndexFunc(f.Schedules, func(s model.PatchScheduleStatus) bool { return s.Name == schedule })
		if i < 0 {
			return nil, nil
		}
		terms := f.TermsOfSchedule(f.Schedules[i].PatchSchedule)
		versions := map[string]string{}
		for _, id := range append(terms.First, a.Self.ID) {
			h, err := f.Host(id)
			if err != nil {
				return nil, err
			}
			if h.Platform == update.Platform(s.Platform) {
				maps.Copy(versions, h.Baked(terms.Bake))
			}
		}
		return versions, nil
	})
}
