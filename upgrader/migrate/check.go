package migrate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/logtail"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/migrate/program"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

const (
	// checkLimit is how long the final check of one migration may take.
	checkLimit = 10 * time.Minute
	// Limit is how long Complete may take after it has called Busy.
	Limit = checkLimit + 20*time.Second
)

// Estimate has a migration of an upgrade say how much it has to do. It may read, and write
// nothing.
func (r *Runner) Estimate(ctx context.Context, up *model.Upgrade, m model.Migration) (program.Estimate, error) {
	return r.try(ctx, up, m, verbEstimate)
}

// try asks a migration something, on this member: it may read, and write nothing.
func (r *Runner) try(ctx context.Context, up *model.Upgrade, m model.Migration, verb string) (e program.Estimate, err error) {
	err = r.launch(ctx, up, m, verb, model.Pass{Action: m.Name, Reads: true}, func(one *program.Program) error {
		one.Log = func(text string) {
			r.Log.Debug(logtail.MigrationOutput, "migration", m.Name, "verb", verb, "text", text)
		}
		one.Estimate = func(told program.Estimate) { e = told }
		return one.Run(ctx, "")
	})
	return e, err
}

// Complete completes by itself an upgrade that migrated data, once the data was looked at.
// What is left over is migrated first.
func (r *Runner) Complete(ctx context.Context, p ledger.Picture) error {
	left, err := r.finalCheck(ctx, p.Upgrade, func() { r.Busy(Limit) })
	if err != nil {
		return fmt.Errorf("check the migrated data: %w", err)
	}
	if len(left) > 0 {
		return r.remigrate(ctx, p.Upgrade, left)
	}
	a := rollout.Completion(p.Upgrade, rollout.Observed{Gate: p.Cluster.Version})
	return r.record(ctx, a.Op, a.Body)
}

// Ready returns why an upgrade cannot be completed for its data: some has yet to
// be migrated, or this member's final check found some left over, which is then
// migrated first.
func (r *Runner) Ready(ctx context.Context, p ledger.Picture) error {
	up := p.Upgrade
	if names := rollout.Unfinished(up, model.Expand, model.Migrate); len(names) > 0 {
		return model.Problemf(model.Conflict, "the upgrade to %s waits for %s; `theseus system upgrade progress` shows how far it is", up.Archive.Version, report.DataText(p, names))
	}
	left, err := r.finalCheck(ctx, up, func() {})
	if err != nil || len(left) == 0 {
		return err
	}
	if err := r.remigrate(ctx, up, left); err != nil {
		return err
	}
	return &model.Problem{Kind: model.Conflict, Messages: leftText(left, up.Again+1)}
}

// finalCheck has every migration that was done say that nothing is left to do. What
// is left is returned by name; its migration is then to run again.
// It calls before ahead of each.
func (r *Runner) finalCheck(ctx context.Context, up *model.Upgrade, before func()) (left map[string]string, err error) {
	if err := r.Cluster.ReadIndex(ctx); err != nil {
		return nil, err
	}
	left = map[string]string{}
	for _, m := range up.Archive.Migrations {
		if m.Phase != model.Migrate {
			continue
		}
		before()
		if err := r.check(ctx, up, m); err != nil {
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			left[m.Name] = ledger.Brief(err)
		}
	}
	return left, nil
}

func (r *Runner) check(ctx context.Context, up *model.Upgrade, m model.Migration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, checkLimit, fmt.Errorf("it took longer than %s", rollout.Span(checkLimit)))
	defer cancel()
	_, err := r.try(ctx, up, m, verbCheck)
	return err
}

// remigrate records what the final check found: those migrations are not done.
func (r *Runner) remigrate(ctx context.Context, up *model.Upgrade, left map[string]string) error {
	var names, said []string
	for _, m := range up.Archive.Migrations {
		if why, some := left[m.Name]; some {
			names = append(names, m.Name)
			said = append(said, m.Name+": "+why)
		}
	}
	return r.record(ctx, fsm.OpUpgradeRemigrate, fsm.UpgradeRemigrate{
		ID: up.ID, Names: names, Note: "the final check found unmigrated data: " + strings.Join(said, "; ")})
}

// record proposes what is no longer wanted when the upgrade has moved on.
func (r *Runner) record(ctx context.Context, op fsm.Op, body any) error {
	return ledger.IgnoreConflict(r.ledger.Propose(ctx, op, body))
}

// leftText is what the final check found, for the time given, and what comes of it.
func leftText(left map[string]string, times int) (all []string) {
	for name, why := range left {
		next := "it runs again: complete when it is done: `theseus system upgrade progress`"
		if times >= rollout.Attempts {
			next = fmt.Sprintf("that was found %d times, and it is not retried automatically: fix the cause, then `theseus jobs run %s`, and complete when it is done", times, name)
		}
		all = append(all, fmt.Sprintf("the final check of %s: %s; %s", name, why, next))
	}
	slices.Sort(all)
	return all
}
