package self

import (
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// restartable gives rolling restarts this member's process.
type restartable struct{ *Job }

func (r restartable) Undrain() { r.Process.Recover() }

func (r restartable) Jobs() (all []model.Job, err error) {
	return fsm.Read(r.Store, (*fsm.View).Jobs)
}

// Check reports what would prevent a restart. That includes a binary replaced on disk, which a restart would
// run without a trial run or a watcher.
func (r restartable) Check() (problems []string) {
	switch image, err := binary.ImageOf(r.Own.Path); {
	case err != nil:
		problems = append(problems, "read its binary: "+err.Error())
	case image != r.Self.Image:
		problems = append(problems, r.Own.Path+" differs from the running binary: restore that binary, or restart the member with its supervisor")
	}
	return append(problems, r.Process.NextStart()...)
}

func (r restartable) RunDrainHook(ctx context.Context, job string, attempt int) error {
	_, err := r.Hooks.BeforeDrain(ctx, &model.Upgrade{ID: job, Turn: &model.Turn{Attempt: attempt}, Archive: model.Archive{Version: r.Self.Version}})
	return err
}

// Spared returns an error unless the cluster can spare this member. It ignores the host's services, which
// keep running.
func (r restartable) Spared(ctx context.Context) error {
	_, err := (&control.StopJudge{Node: r.Node}).MayStop(ctx, r.Self.ID)
	return err
}

func (r restartable) Drain(ctx context.Context) {
	r.Loop.Busy(2 * actLimit)
	r.Process.LameDuck()
	ctx, cancel := context.WithTimeout(ctx, actLimit)
	defer cancel()
	if err := r.Process.Quiet(ctx); err != nil {
		r.Log.Warn("the drain did not finish; restarting anyway", "error", err)
	}
}

func (r restartable) Reexec(ctx context.Context) error { return r.Exchange.Restart(ctx) }
