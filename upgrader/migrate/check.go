package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/logtail"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

const (
	// checkLimit is how long the final check of one migration may take.
	checkLimit = 10 * time.Minute
	// Limit is how long Complete may take after it has called Busy.
	Limit = checkLimit + 20*time.Second
)

// Estimate asks a migration how much work it has. The migration has read-only access.
func (r *Runner) Estimate(ctx context.Context, up *model.Upgrade, m model.Migration) (Estimate, error) {
	return r.runReadOnly(ctx, up, m, verbEstimate)
}

// runReadOnly runs a migration's program on this member with read-only access.
func (r *Runner) runReadOnly(ctx context.Context, up *model.Upgrade, m model.Migration, verb string) (e Estimate, err error) {
	err = r.launch(ctx, up, m, verb, model.Pass{Action: m.Name, Reads: true}, func(one *Program) error {
		one.Log = func(text string) {
			r.Log.Debug(logtail.MigrationOutput, "migration", m.Name, "verb", verb, "text", text)
		}
		one.Estimate = func(got Estimate) { e = got }
		return one.Run(ctx, "")
	})
	return e, err
}

// Complete automatically completes an upgrade that migrated data, if the final check passes. Otherwise it
// schedules the migrations to run again.
func (r *Runner) Complete(ctx context.Context, p ledger.Picture, up *model.Upgrade) error {
	left, err := r.finalCheck(ctx, up, func() { r.Loop.Busy(Limit) })
	if err != nil {
		return fmt.Errorf("check the migrated data: %w", err)
	}
	if len(left) > 0 {
		return r.remigrate(ctx, up, left)
	}
	a := rollout.Completion(up, rollout.Observed{Gate: p.Cluster.Version})
	return r.record(ctx, a.Op, a.Body)
}

// Ready returns an error if the upgrade's data prevents completion: a migration is unfinished, or the final
// check finds unmigrated data. In the second case the migration is scheduled again.
func (r *Runner) Ready(ctx context.Context, p ledger.Picture, up *model.Upgrade) error {
	if names := rollout.Unfinished(up, model.Expand, model.Migrate); len(names) > 0 {
		return model.Problemf(model.Conflict, "the upgrade to %s waits for %s; `%s` shows the progress",
			up.Archive.Version, report.DataText(p, up, names), kind.Command(up, "progress"))
	}
	left, err := r.finalCheck(ctx, up, func() {})
	if err != nil || len(left) == 0 {
		return err
	}
	if err := r.remigrate(ctx, up, left); err != nil {
		return err
	}
	return &model.Problem{Kind: model.Conflict, Messages: finalCheckText(left, up.Again+1)}
}

// finalCheck runs each data migration's check, and returns the failures by migration name. The callback
// before is called ahead of each check.
func (r *Runner) finalCheck(ctx context.Context, up *model.Upgrade, before func()) (left map[string]string, err error) {
	if err := r.Cluster.ReadIndex(ctx); err != nil {
		return nil, err
	}
	left = map[string]string{}
	for _, m := range up.Archive.Migrations {
		if m.Phase != model.Migrate || m.Service != "" { // a service's migration is checked in its job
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
	ctx, cancel := context.WithTimeoutCause(ctx, checkLimit, fmt.Errorf("it took longer than %s", timetext.Span(checkLimit)))
	defer cancel()
	_, err := r.runReadOnly(ctx, up, m, verbCheck)
	return err
}

// checkAfterRun is the final check of a migration that no completion follows. After a failure the next attempt starts over.
func (r *Runner) checkAfterRun(ctx context.Context, a *jobs.Attempt, up *model.Upgrade, m model.Migration) error {
	err := r.check(ctx, up, m)
	if err == nil {
		return nil
	}
	return errors.Join(fmt.Errorf("the final check found unmigrated data: %w", err), a.Save(ctx, 0, 0, ""))
}

// remigrate records that the migrations in left must run again.
func (r *Runner) remigrate(ctx context.Context, up *model.Upgrade, left map[string]string) error {
	var names, reasons []string
	for _, m := range up.Archive.Migrations {
		if why, some := left[m.Name]; some {
			names = append(names, m.Name)
			reasons = append(reasons, m.Name+": "+why)
		}
	}
	return r.record(ctx, fsm.OpUpgradeRemigrate, fsm.UpgradeRemigrate{
		ID: up.ID, Names: names, Note: "the final check found unmigrated data: " + strings.Join(reasons, "; ")})
}

// record proposes a command. It ignores a conflict, which only means that the upgrade has moved on.
func (r *Runner) record(ctx context.Context, op fsm.Op, body any) error {
	return ledger.IgnoreConflict(r.Propose(ctx, op, body))
}

// finalCheckText describes the final check's failures and the next step. times is the number of failed checks so
// far.
func finalCheckText(left map[string]string, times int) (all []string) {
	for name, why := range left {
		next := "the migration runs again: complete the upgrade when it is done: `theseus system upgrade progress`"
		if times >= rollout.Attempts {
			next = fmt.Sprintf("this happened %d times, so the migration is not retried automatically: fix the cause, then `theseus jobs run %s`, and complete when it is done", times, name)
		}
		all = append(all, fmt.Sprintf("the final check of %s: %s; %s", name, why, next))
	}
	slices.Sort(all)
	return all
}
