package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/model/manifest"
)

// Switch implements host.Host. It first waits for a switch that is under way, until ctx ends.
func Switch(ctx context.Context, l records.Local, name, image string) (host.Result, error) {
	return switchTo(ctx, l, name, records.Intent{To: image})
}

// Return implements host.Host.
func Return(ctx context.Context, l records.Local, name, image string) (host.Result, error) {
	return switchTo(ctx, l, name, records.Intent{To: image, Return: true})
}

// switchTo completes the intent of a switch, and carries it out.
func switchTo(ctx context.Context, l records.Local, name string, in records.Intent) (host.Result, error) {
	s, image := l.Service(name), in.To
	before, v, unlock, err := awaitSwitch(ctx, s)
	if err != nil {
		return host.Result{}, err
	}
	defer unlock()
	if err := s.RefuseHeld(v.Adoption); err != nil {
		return host.Result{}, err
	}
	switch {
	case v.Intent != nil && v.Intent.To == image:
		return carryOut(ctx, s, v, true)
	case before.Intent != nil && before.Intent.To == image:
		return host.Result{Failure: v.Failure}, nil // the result of the switch that this call waited for
	}
	if in.Return {
		err = checkEarlier(l, s, v, image)
	} else {
		_, err = s.Reachable(v, image)
	}
	if err != nil {
		return host.Result{}, err
	}
	in.From, in.Member = v.Current.Image, l.Member
	in.Back = image == v.Kept && !in.Return
	in.Leave = in.Back && v.Returned
	if found := s.ReplacedLinks(v.Paths); len(found) > 0 && !in.Back && in.From != in.To {
		return host.Result{}, host.Refused("%s", found[0])
	}
	if err := noteCompanions(ctx, s, &v, in); err != nil {
		return host.Result{Failure: err.Error()}, nil
	}
	interrupted := v.Intent != nil
	v.Intent, v.Began, v.Boot, v.Killed, v.Stopped = &in, time.Now(), records.BootID(), "", false
	return carryOut(ctx, s, v, interrupted)
}

// Resume implements host.Host. If a switch is under way, it waits for it and returns its result.
func Resume(ctx context.Context, l records.Local, name string) (host.Result, error) {
	s := l.Service(name)
	before, v, unlock, err := awaitSwitch(ctx, s)
	if err != nil {
		return host.Result{}, err
	}
	defer unlock()
	switch {
	case v.Intent != nil:
		return carryOut(ctx, s, v, true)
	case before.Intent != nil:
		return host.Result{Failure: v.Failure}, nil
	}
	return host.Result{}, nil
}

// awaitSwitch takes the switch lock, and returns the records before and after the wait.
func awaitSwitch(ctx context.Context, s records.Service) (before, now records.View, unlock func(), err error) {
	if before, err = s.View(); err != nil {
		return before, now, nil, err
	}
	if before.Current.Registered {
		if err := tree.MakeDirs(s.Dir()); err != nil { // the directory holds the service's lock and state
			return before, now, nil, err
		}
	}
	limit := records.SwitchLimit(before.Current)
	if before.Intent != nil {
		to, _ := s.Tree(before.Intent.To) // carryOut reports a missing tree
		limit += records.SwitchLimit(to)
	}
	if unlock, err = s.LockSwitch(ctx, limit); err != nil {
		return before, now, nil, err
	}
	if now, err = s.View(); err != nil {
		unlock()
	}
	return before, now, unlock, err
}

// carryOut records the intent of v, performs its remaining steps, and clears it. interrupted is true
// if an earlier switch may have stopped the service already.
func carryOut(ctx context.Context, s records.Service, v records.View, interrupted bool) (host.Result, error) {
	r, err := instance.NewRunner(s, v.RunAs, v.Intent.Member)
	if err != nil {
		return host.Result{}, err
	}
	to, err := s.Tree(v.Intent.To)
	if err != nil {
		return host.Result{}, err
	}
	if err := crash.Point("switch-intent", func() error { return disk.WriteJSON(s.File(records.StateFile), v.State) }); err != nil {
		return host.Result{}, fmt.Errorf("record the switch of %s, which was not stopped: %w", s.Name, err)
	}
	w := switcher{Service: s, Runner: r, from: v.Current, to: to, companions: v.Companions, back: v.Intent.Back, mayBeDown: interrupted || v.Intent.Back}
	w.descends = v.Intent.Return || v.Intent.Back && !v.Intent.Leave
	w.mayBeDown = w.mayBeDown || v.Intent.Return
	ctx = context.WithoutCancel(ctx)
	var failure error
	swapped, restarted := v.Current.Image != v.Intent.From, w.watchRestart()
	if !swapped {
		failure = w.stopAndSwap(ctx)
		v.Killed = w.killed(ctx)
	}
	if failure == nil {
		v.Began = time.Now() // so that the log of a failure has no lines from the previous version
		if failure = w.startNext(ctx, swapped); failure == nil && !restarted() {
			failure = fmt.Errorf("stop and start succeeded, but no process of %s has ended: correct the manifest's stop command", s.Name)
		}
	}
	now := to
	if !to.Registered {
		if now, err = s.ReadCurrent(); err != nil {
			return host.Result{}, err
		}
	}
	done := v.State.At(now.Image)
	done.Intent, done.Failure = nil, host.ErrorText(failure)
	if err := crash.Point("switch-done", func() error { return disk.WriteJSON(s.File(records.StateFile), done) }); err != nil {
		return host.Result{Failure: done.Failure}, fmt.Errorf("record the end of the switch of %s: %w", s.Name, err)
	}
	if failure == nil {
		DropLeftovers(s, v.Paths)
	}
	return host.Result{Failure: done.Failure}, nil
}

// switcher does the steps of one switch.
type switcher struct {
	records.Service
	instance.Runner
	from, to   records.Tree
	companions []unit.Companion
	back       bool // the switch is a revert, which little may hinder
	descends   bool // it leads to the older of the two trees
	mayBeDown  bool // a failed stop may only mean that the service was down
}

// newer returns the manifest of the newer of the two trees. Its stop and before-rollback commands are used.
func (w switcher) newer() manifest.Service {
	if w.descends {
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
			"correct that command or "+w.EnvFile())
	}
	if w.descends {
		if err := w.Run(ctx, w.newer(), manifest.BeforeRollback).Err(); err != nil {
			return w.giveUp(ctx, err, "remove the cause")
		}
	}
	if w.from.Image == w.to.Image {
		return nil
	}
	if err := crash.Point("switch-link", func() error { return w.SetCurrent(w.to.Image) }); err != nil {
		w.SetCurrent(w.from.Image) // in case only the sync failed
		return w.giveUp(ctx, fmt.Errorf("switch the link to the other version: %w", err), "repair the file system")
	}
	return nil
}

func (w switcher) stop(ctx context.Context) error {
	m := w.newer()
	if err := w.endSessions(ctx, m); err != nil {
		return err
	}
	if m.Unit != "" {
		return w.stopUnit(ctx, m)
	}
	err := w.Run(ctx, m, manifest.Stop).Err()
	if err != nil && w.mayBeDown && w.down(ctx) {
		return nil
	}
	return err
}

// endSessions runs a drain that is a part of the stop. If that fails, a healthy instance serves on, unless it is to be reverted.
func (w switcher) endSessions(ctx context.Context, m manifest.Service) error {
	if !recipe.DrainsAtStop(m) {
		return nil
	}
	err := w.Run(ctx, m, manifest.Drain).Err()
	if err == nil || w.back || w.Run(ctx, m, manifest.Healthy).Failure != "" {
		return nil
	}
	return errors.Join(err, w.Run(ctx, m, manifest.Undrain).Err())
}

// down reports whether the service appears stopped: no process runs its tree, and its probes fail instead of
// hanging.
func (w switcher) down(ctx context.Context) bool {
	if slices.Contains(instance.TreesInUse(w.Service), w.from.Image) {
		return false
	}
	version, healthy := w.Run(ctx, w.from.Manifest, manifest.RunningVersion), shell.Outcome{}
	if !version.TimedOut && (version.Failure != "" || shell.Excerpt(version.Stdout) == "") {
		healthy = w.Run(ctx, w.from.Manifest, manifest.Healthy)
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
	before := instance.NewProver(w.Service, w.from).Processes()
	return func() bool {
		ended := func(p instance.TreeProcess) bool {
			return proc.Started(p.PID) != p.Started || proc.Executable(p.PID).Path == ""
		}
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
	return w.Run(ctx, m, manifest.Start).Err()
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
		return fmt.Errorf("%w; the files of %s %s are unchanged, and it was started again: check that it runs, %s, and try again", cause, w.Name, m.Version, remedy)
	}
	how := "end its processes and run the manifest's start command"
	if m.Unit != "" {
		how = fmt.Sprintf("run `systemctl kill --signal=KILL %s` and `systemctl start %[1]s`", shellword.Quote(m.Unit))
	}
	return fmt.Errorf("%w; the files of %s %s are unchanged, but it may be down, because %v: on this host, %s", cause, w.Name, m.Version, startErr, how)
}
