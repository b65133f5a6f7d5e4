package simulation

import (
	"context"
	"errors"
	"time"
)

// restartable is a model of the process in a rolling restart.
type restartable struct{ *process }

func (r restartable) Undrain() { r.set(&r.drained, false) }

func (r restartable) Check() []string {
	defer r.w.lock()()
	if r.m.misconfigured {
		return []string{"a typo"}
	}
	return nil
}

func (r restartable) RunDrainHook(context.Context, string, int) error {
	r.noteEffect("drain-hook")
	if r.hasFlaw(unhealthy) {
		return errors.New("the hook failed")
	}
	return nil
}

func (r restartable) Spared(context.Context) error {
	defer r.w.lock()()
	if !r.w.majority(len(r.w.votersUp(r.m))) {
		return errors.New("no quorum without it")
	}
	return nil
}

func (r restartable) Drain(ctx context.Context) {
	r.noteEffect("drain")
	r.set(&r.drained, true)
	sleep(ctx, 2*tick)
	if r.hasFlaw(failsLate) {
		r.set(&r.m.misconfigured, true)
	}
}

func (r restartable) Reexec(ctx context.Context) error {
	if err := r.pause(ctx, laneLoop); err != nil {
		return err
	}
	away := time.Second
	if r.hasFlaw(failsStart) {
		away = 6 * time.Minute
	}
	defer r.w.lock()()
	r.w.note(r.m.id, "re-executes")
	r.w.checkReexec(r.process)
	r.m.planned = true
	r.w.stop(r.m, away)
	return errDown
}

func (r restartable) hasFlaw(f flaw) bool {
	defer r.w.lock()()
	run := r.w.current
	return run.kind == memberRestart && run.flaw == f && run.victim == r.m.index
}
