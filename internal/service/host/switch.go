package host

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/crash"
	"github.com/theseusd/theseus/internal/service/host/proc"
	"github.com/theseusd/theseus/internal/service/host/shell"
	"github.com/theseusd/theseus/internal/service/host/tree"
	"github.com/theseusd/theseus/internal/service/host/unit"
	"github.com/theseusd/theseus/internal/service/manifest"
)

// switchLimit is the longest that a switch can take: it has at most eight steps.
func switchLimit(t treeRecord) time.Duration { return 8*t.Manifest.Timeout + time.Minute }

// Switch implements Host. It first waits for a switch that is under way, until ctx ends.
func (l Local) Switch(ctx context.Context, name, image string) (Result, error) {
	s := l.service(name)
	before, v, unlock, err := s.awaitSwitch(ctx)
	if err != nil {
		return Result{}, err
	}
	defer unlock()
	switch {
	case v.Intent != nil && v.Intent.To == image:
		return s.carryOut(ctx, v, true)
	case before.Intent != nil && before.Intent.To == image:
		return Result{Failure: v.Failure}, nil // the result of the switch that this call waited for
	}
	if _, err := s.reachable(v, image); err != nil {
		return Result{}, err
	}
	in := intent{From: v.current.Image, To: image, Back: image == v.Kept, Member: l.config.Member}
	if found := s.replacedLinks(v.Paths); len(found) > 0 && !in.Back && in.From != in.To {
		return Result{}, refused("%s", found[0])
	}
	if err := s.noteCompanions(ctx, &v, in); err != nil {
		return Result{Failure: err.Error()}, nil
	}
	interrupted := v.Intent != nil
	v.Intent, v.Began, v.Boot, v.Killed, v.Stopped = &in, time.Now(), bootID(), "", false
	return s.carryOut(ctx, v, interrupted)
}

// Resume implements Host. If a switch is under way, it waits for it and returns its result.
func (l Local) Resume(ctx context.Context, name string) (Result, error) {
	s := l.service(name)
	before, v, unlock, err := s.awaitSwitch(ctx)
	if err != nil {
		return Result{}, err
	}
	defer unlock()
	switch {
	case v.Intent != nil:
		return s.carryOut(ctx, v, true)
	case before.Intent != nil:
		return Result{Failure: v.Failure}, nil
	}
	return Result{}, nil
}

// awaitSwitch takes the switch lock, and returns the records before and after the wait.
func (s service) awaitSwitch(ctx context.Context) (before, now view, unlock func(), err error) {
	if before, err = s.view(); err != nil {
		return before, now, nil, err
	}
	if before.current.Registered {
		if err := tree.MakeDirs(s.dir()); err != nil { // the directory holds the service's lock and state
			return before, now, nil, err
		}
	}
	limit := switchLimit(before.current)
	if before.Intent != nil {
		to, _ := s.tree(before.Intent.To) // carryOut reports a missing tree
		limit += switchLimit(to)
	}
	if unlock, err = s.lockSwitch(ctx, limit); err != nil {
		return before, now, nil, err
	}
	if now, err = s.view(); err != nil {
		unlock()
	}
	return before, now, unlock, err
}

// carryOut records the intent of v, performs its remaining steps, and clears it. interrupted is true
// if an earlier switch may have stopped the service already.
func (s service) carryOut(ctx context.Context, v view, interrupted bool) (Result, error) {
	r, err := s.runner(v.RunAs, v.Intent.Member)
	if err != nil {
		return Result{}, err
	}
	to, err := s.tree(v.Intent.To)
	if err != nil {
		return Result{}, err
	}
	if err := crash.Point("switch-intent", func() error { return writeJSON(s.file(stateFile), v.state) }); err != nil {
		return Result{}, fmt.Errorf("record the switch of %s, which was not stopped: %w", s.name, err)
	}
	w := switcher{service: s, runner: r, from: v.current, to: to, companions: v.Companions, back: v.Intent.Back, mayBeDown: interrupted || v.Intent.Back}
	ctx = context.WithoutCancel(ctx)
	var failure error
	swapped, restarted := v.current.Image != v.Intent.From, w.watchRestart()
	if !swapped {
		failure = w.stopAndSwap(ctx)
		v.Killed = w.killed(ctx)
	}
	if failure == nil {
		v.Began = time.Now() // so that the log of a failure has no lines from the previous version
		if failure = w.startNext(ctx, swapped); failure == nil && !restarted() {
			failure = fmt.Errorf("stop and start succeeded, but no process of %s has ended: correct the manifest's stop command", s.name)
		}
	}
	now := to
	if !to.Registered {
		if now, err = s.readCurrent(); err != nil {
			return Result{}, err
		}
	}
	done := v.state.at(now.Image)
	done.Intent, done.Failure = nil, textOf(failure)
	if err := crash.Point("switch-done", func() error { return writeJSON(s.file(stateFile), done) }); err != nil {
		return Result{Failure: done.Failure}, fmt.Errorf("record the end of the switch of %s: %w", s.name, err)
	}
	if failure == nil {
		s.dropLeftovers(v.Paths)
	}
	return Result{Failure: done.Failure}, nil
}

// switcher does the steps of one switch.
type switcher struct {
	service
	runner
	from, to   treeRecord
	companions []unit.Companion
	back       bool
	mayBeDown  bool // a failed stop may only mean that the service was down
}

// newer returns the manifest of the newer of the two trees. Its stop and before-rollback commands are used.
func (w switcher) newer() manifest.Service {
	if w.back {
		return w.from.Manifest
	}
	return w.to.Manifest
}

// stopAndSwap stops the service and points the link "current" at the next tree.
func (w switcher) stopAndSwap(ctx context.Context) (err error) {
	answersElsewhere := w.timeHealthy(ctx)
	crash.Point("switch-stop", func() error {
		err = w.stop(ctx)
		return nil
	})
	if err != nil {
		return w.giveUp(ctx, err, "find out why it does not stop")
	}
	if answersElsewhere() {
		return w.giveUp(ctx, fmt.Errorf("the healthy command succeeds while %s is stopped, so it does not check this unit's instance", w.to.Manifest.Unit),
			"correct that command or "+w.envFile())
	}
	if w.back {
		if err := w.run(ctx, w.newer(), manifest.BeforeRollback).Err(); err != nil {
			return w.giveUp(ctx, err, "remove the cause")
		}
	}
	if w.from.Image == w.to.Image {
		return nil
	}
	if err := crash.Point("switch-link", func() error { return w.setCurrent(w.to.Image) }); err != nil {
		w.setCurrent(w.from.Image) // in case only the sync failed
		return w.giveUp(ctx, fmt.Errorf("switch the link to the other version: %w", err), "repair the file system")
	}
	return nil
}

func (w switcher) stop(ctx context.Context) error {
	m := w.newer()
	if m.Unit != "" {
		return w.stopUnit(ctx, m)
	}
	err := w.run(ctx, m, manifest.Stop).Err()
	if err != nil && w.mayBeDown && w.down(ctx) {
		return nil
	}
	return err
}

// down reports whether the service appears stopped: no process runs its tree, and its probes fail instead of
// hanging.
func (w switcher) down(ctx context.Context) bool {
	if slices.Contains(w.treesInUse(), w.from.Image) {
		return false
	}
	version, healthy := w.run(ctx, w.from.Manifest, manifest.RunningVersion), shell.Outcome{}
	if !version.TimedOut && (version.Failure != "" || shell.Excerpt(version.Stdout) == "") {
		healthy = w.run(ctx, w.from.Manifest, manifest.Healthy)
	}
	return healthy.Failure != "" && !healthy.TimedOut
}

// watchRestart is called before a switch. The returned function reports whether the restart of a service
// without a unit has ended its old process. A probe could not tell the old process from the new one, because
// both run the same tree.
func (w switcher) watchRestart() (restarted func() bool) {
	if w.to.Manifest.Unit != "" || w.from.Image != w.to.Image || w.mayBeDown {
		return func() bool { return true }
	}
	before := w.prover(w.from).processes()
	return func() bool {
		ended := func(p treeProcess) bool { return proc.Started(p.PID) != p.started || proc.Executable(p.PID).Path == "" }
		for late := time.Now().Add(w.to.Manifest.ProbeLimit()); len(before) > 0 && !slices.ContainsFunc(before, ended); time.Sleep(100 * time.Millisecond) {
			if time.Now().After(late) {
				return false
			}
		}
		return true
	}
}

func (w switcher) start(ctx context.Context, m manifest.Service) error {
	if m.Unit != "" {
		return w.startUnit(ctx, m)
	}
	return w.run(ctx, m, manifest.Start).Err()
}

// startNext starts the service from the tree that the link "current" points at. resumed is true if an earlier
// process changed the link.
func (w switcher) startNext(ctx context.Context, resumed bool) (err error) {
	m := w.to.Manifest
	if m.Unit != "" {
		if err := w.reloadShippedUnit(ctx); err != nil {
			w.startUnit(ctx, m) // so that the other units that were stopped start again
			return err
		}
	}
	if m.Unit != "" && !(resumed && w.startedWhole(ctx)) {
		// Stop the unit again: another unit's job may have started it while the link led to the old tree.
		if err := w.stopUnit(ctx, m); err != nil {
			w.startUnit(ctx, m) // so that the other units that were stopped start again
			return err
		}
	}
	crash.Point("switch-start", func() error {
		err = w.start(ctx, m)
		return nil
	})
	return err
}

// giveUp starts the version that ran before the switch, and returns cause with the remedy added.
func (w switcher) giveUp(ctx context.Context, cause error, remedy string) error {
	m := w.from.Manifest
	startErr := w.start(ctx, m)
	if startErr == nil {
		return fmt.Errorf("%w; the files of %s %s are unchanged, and it was started again: check that it runs, %s, and try again", cause, w.name, m.Version, remedy)
	}
	how := "end its processes and run the manifest's start command"
	if m.Unit != "" {
		how = fmt.Sprintf("run `systemctl kill --signal=KILL %s` and `systemctl start %[1]s`", m.Unit)
	}
	return fmt.Errorf("%w; the files of %s %s are unchanged, but it may be down, because %v: on this host, %s", cause, w.name, m.Version, startErr, how)
}
