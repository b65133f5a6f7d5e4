package host_test

import (
	"context"
	"os"
	"slices"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
)

func TestSwitch_ForwardBackAndAgain(t *testing.T) {
	t.Parallel()
	f, baseline := adopted(t)
	pkg := f.build("1.1.0")
	f.check(f.install(pkg))
	next := f.imageOf(pkg)
	f.wantRunning("1.0.0")
	f.wantLog("")

	f.switchTo(next)
	f.wantRunning("1.1.0")
	f.wantLog("stop 1.1.0, start 1.1.0")
	if s := f.app(); s.Image != next || s.Kept != baseline || s.Version != "1.1.0" || s.Switching || len(s.Installed) != 2 {
		t.Errorf("%+v", s)
	}
	f.switchTo(next)
	f.wantLog("stop 1.1.0, start 1.1.0")

	f.switchTo(baseline)
	f.wantRunning("1.0.0")
	f.wantLog("stop 1.1.0, before-rollback 1.1.0, start 1.0.0")
	f.switchTo(baseline)
	f.wantLog("stop 1.0.0, start 1.0.0")

	f.check(f.install(pkg))
	f.switchTo(next)
	f.wantRunning("1.1.0")
	f.wantLog("stop 1.1.0, start 1.1.0")
}

func TestSwitch_RefusesSupersededOrLowerVersion(t *testing.T) {
	t.Parallel()
	f, baseline := adopted(t)
	first := f.build("1.0.0", "timeout", "4m") // a patch: the same version
	f.check(f.install(first))
	skipped := f.stage("1.0.1")
	f.switchTo(f.imageOf(first))
	f.switchTo(f.stage("1.0.0", "timeout", "3m"))
	f.check(f.install(first)) // the kept tree

	_, err := f.Switch(t.Context(), "app", baseline)
	f.wantProblem(err, model.Refused, "superseded")
	f.switchTo(f.stage("1.0.0", "timeout", "2m"))
	f.check(f.Prune(t.Context(), "app", []string{skipped}))
	f.wantProblem(f.install(first), model.Refused, "superseded")

	f.switchTo(f.stage("1.1.0"))
	_, err = f.Switch(t.Context(), "app", skipped)
	f.wantProblem(err, model.Refused, "lower than 1.1.0")
	_, err = f.Host.Run(t.Context(), "app", skipped, "check")
	f.wantProblem(err, model.Refused, "lower than 1.1.0")
	_, err = f.Switch(t.Context(), "app", baseline)
	f.wantProblem(err, model.NotFound, "not installed")
	f.wantRunning("1.1.0")
}

func TestSwitch_StopFails(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ stop, timeout, want string }{
		"exit": {`rm "$THESEUS_ROOT/running"; echo busy >&2; exit 3`, "5m", "stop failed (exit status 3): busy"},
		"hang": {`sleep 600`, "200ms", "stop did not end within 200ms"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, _ := adopted(t)
			result := hosttest.Must(f.Switch(t.Context(), "app", f.stage("1.1.0", "stop", c.stop, "timeout", c.timeout)))
			f.wantText(result.Failure, c.want, "app 1.0.0 are unchanged", "started again")
			f.wantRunning("1.0.0")
			f.wantLog("start 1.0.0")
			if s := f.app(); s.Switching || s.Kept != "" {
				t.Errorf("%+v", s)
			}
		})
	}
}

func TestSwitch_RollbackOfDeadService(t *testing.T) {
	t.Parallel()
	f, baseline := adopted(t)
	bad := f.stage("1.1.0", "start", "echo no such option; exit 1", "stop", `rm "$THESEUS_ROOT/running"`)
	f.wantText(hosttest.Must(f.Switch(t.Context(), "app", bad)).Failure, "start failed (exit status 1): no such option")
	f.wantFiles("1.1.0")
	f.switchTo(baseline) // the stop command fails, because nothing is running
	f.wantRunning("1.0.0")
}

func TestSwitch_RollbackFailsIfStopFails(t *testing.T) {
	t.Parallel()
	f, baseline := adopted(t)
	f.switchTo(f.stage("1.1.0", "stop", `! grep -q 1.1.0 "$THESEUS_ROOT/running"`))
	f.wantLog("start 1.1.0")
	f.wantText(hosttest.Must(f.Switch(t.Context(), "app", baseline)).Failure, "stop failed")
	f.wantLog("start 1.1.0")
	f.wantRunning("1.1.0")
}

func TestSwitch_BeforeRollbackCommandFails(t *testing.T) {
	t.Parallel()
	f, baseline := adopted(t)
	f.switchTo(f.stage("1.1.0", "before-rollback", "exit 1"))
	f.wantText(hosttest.Must(f.Switch(t.Context(), "app", baseline)).Failure, "before-rollback failed")
	f.wantRunning("1.1.0")
	if kept := f.app().Kept; kept != baseline {
		t.Errorf("kept: %q", kept)
	}
}

func TestSwitch_InProgress(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	next := f.stage("1.1.0", "stop", `touch "$THESEUS_ROOT/stopping"; until [ -e "$THESEUS_ROOT/go" ]; do sleep 0.01; done`)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan host.Result)
	go func() { ended <- hosttest.Must(f.Switch(ctx, "app", next)) }()
	f.await("the stop", func() bool { return disk.Exists(f.root + "/stopping") })
	cancel()

	f.wantRunning("1.0.0") // a probe does not wait for the switch
	if !f.app().Switching {
		t.Error("not listed as switching")
	}
	_, err := adopt.Release(t.Context(), f.root, "app")
	f.wantProblem(err, model.Conflict, "being switched")

	f.write(f.root+"/go", "")
	hosttest.Must(f.Resume(t.Context(), "app"))
	f.wantRunning("1.1.0")
	if result := <-ended; result.Failure != "" {
		t.Error(result.Failure)
	}
	f.wantLog("start 1.1.0")
}

func TestSwitch_ReplacedLink(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	next := f.stage("1.1.0")
	f.check(os.Remove(f.root + hosttest.Program))
	f.write(f.root+hosttest.Program, "other")
	_, err := f.Switch(t.Context(), "app", next)
	f.wantProblem(err, model.Refused, "no longer a link")
	f.wantLog("")
}

func TestPrune(t *testing.T) {
	t.Parallel()
	f, baseline := adopted(t)
	kept, current, wanted, unwanted := f.stage("1.1.0"), f.stage("1.2.0"), f.stage("1.3.0"), f.stage("1.4.0")
	f.switchTo(kept)
	f.switchTo(current)
	f.check(f.Prune(t.Context(), "app", []string{wanted}))
	if got := f.app().Installed; !slices.Equal(got, slices.Sorted(slices.Values([]string{kept, current, wanted}))) {
		t.Errorf("installed: %v", got)
	}
	s := records.Service{Root: f.root, Name: "app"}
	for _, image := range []string{baseline, unwanted} {
		if disk.Exists(s.TreeDir(image)) || disk.Exists(s.Index(image)) {
			t.Errorf("%s is still there", image)
		}
	}
	f.switchTo(kept)
	f.wantRunning("1.1.0")
}
