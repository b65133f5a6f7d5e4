package upgrader

import (
	"context"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/self"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// restartable gives rolling restarts this member's records and process.
type restartable struct{ u *Upgrader }

func (r restartable) Look() (ledger.Picture, error) { return r.u.look() }
func (r restartable) Applied() uint64               { return r.u.Store.Applied() }
func (r restartable) Wake()                         { r.u.loop.Wake() }
func (r restartable) Busy(d time.Duration)          { r.u.loop.Busy(d) }
func (r restartable) Undrain()                      { r.u.Process.Recover() }

func (r restartable) Jobs() (all []model.Job, err error) {
	return fsm.Read(r.u.Store, (*fsm.View).Jobs)
}

// Check reports what would prevent a restart. That includes a binary replaced on disk, which a restart would
// run without a trial run or a watcher.
func (r restartable) Check() (problems []string) {
	switch image, err := binary.ImageOf(r.u.Own.Path); {
	case err != nil:
		problems = append(problems, "read its binary: "+err.Error())
	case image != r.u.Self.Image:
		problems = append(problems, r.u.Own.Path+" differs from the running binary: restore that binary, or restart the member with its supervisor")
	}
	if r.u.NextStart != nil {
		problems = append(problems, r.u.NextStart()...)
	}
	return problems
}

func (r restartable) RunDrainHook(ctx context.Context, job string, attempt int) error {
	_, err := r.u.hooks.BeforeDrain(ctx, &model.Upgrade{ID: job, Turn: &model.Turn{Attempt: attempt}, Archive: model.Archive{Version: r.u.Self.Version}})
	return err
}

// Spared returns an error unless the cluster can spare this member. It ignores the host's services, which
// keep running.
func (r restartable) Spared(ctx context.Context) error {
	_, err := (&control.StopJudge{Records: r.u.Store, Cluster: r.u.Cluster}).MayStop(ctx, r.u.Self.ID)
	return err
}

func (r restartable) Drain(ctx context.Context) {
	r.Busy(2 * actLimit)
	r.u.Process.LameDuck()
	ctx, cancel := context.WithTimeout(ctx, actLimit)
	defer cancel()
	if err := r.u.Process.Quiet(ctx); err != nil {
		r.u.Log.Warn("the drain did not finish; restarting anyway", "error", err)
	}
}

func (r restartable) Reexec(ctx context.Context) error { return r.u.holder.Exchange.Restart(ctx) }

// restarting returns the finding that refuses an upgrade during a rolling restart.
func (u *Upgrader) restarting() ([]model.Finding, error) {
	j, err := u.Restarts.Last()
	if !self.JobActive(j) {
		return nil, err
	}
	return []model.Finding{preflight.Hard(preflight.UnderWay, "a rolling restart of the members is in progress",
		"wait for its end with `theseus jobs log "+j.ID+" --follow`")}, nil
}
