package host

import (
	"cmp"
	"slices"
	"testing"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/internal/service/host/unit"
	"github.com/theseusd/theseus/internal/service/manifest"
)

const restartJobs = "Stop app.service, Start app.service, Start web.service"

func TestSwitch_Unit(t *testing.T) {
	type testCase struct {
		props                               fakehost.Props
		file, deny, to, failure, jobs, ends string
		back                                bool
	}
	refuses := fakehost.Props{"RefuseManualStop": true}
	fakehost.Each(t, map[string]testCase{
		"upgrade":                         {props: fakehost.Props{"NeedDaemonReload": true}, jobs: restartJobs, ends: newImage},
		"hazard":                          {props: refuses, failure: "not stopped, because...RefuseManualStop"},
		"rollback despite hazards":        {props: refuses, file: program, back: true, jobs: restartJobs, ends: newImage},
		"restart despite replaced link":   {file: program, to: oldImage, jobs: restartJobs},
		"no answer":                       {deny: "GetAll web.service", failure: "not stopped...denied"},
		"stop fails":                      {deny: "Stop app.service", back: true, failure: "denied...started again", jobs: "Stop app.service"},
		"healthy checks another instance": {file: "/healthy", failure: "succeeds while app.service is stopped", jobs: restartJobs},
		"and the start fails":             {file: "/healthy", deny: "Start app.service", failure: "may be down, because the start of app.service failed: denied: on this host, run `systemctl kill", jobs: restartJobs},
		"rollback ignores healthy":        {file: "/healthy", back: true, jobs: restartJobs, ends: newImage},
		"restart fails":                   {to: oldImage, deny: "Start app.service", failure: "also start...web.service", jobs: restartJobs},
		"rollback fails":                  {back: true, deny: "Start app.service", failure: "also start...web.service", jobs: restartJobs, ends: newImage},
		"dependent fails":                 {deny: "Start web.service", failure: "web.service was stopped with", jobs: restartJobs + ", Start web.service", ends: newImage},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		withDependent(h)
		h.Unit(appUnit, c.props)
		h.Files(c.file)
		h.Deny(c.deny)
		if c.back {
			putJSON(h, fakeApp.file(stateFile), state{Kept: newImage})
		}
		h.Says(must(wholeHost.Switch(h.Context(), "app", cmp.Or(c.to, newImage))).Failure, c.failure)
		fakehost.Equal(h, h.Calls(), c.jobs)
		fakehost.Equal(h, must(fakeApp.readCurrent()).Image, cmp.Or(c.ends, oldImage))
	})
}

// The link already leads to the new tree. The unit is stopped again unless it runs that tree.
func TestSwitch_ResumedAfterLink(t *testing.T) {
	type testCase struct {
		runs, jobs string
		props      fakehost.Props
		companions []unit.Companion
	}
	const again = "Stop app.service, Start app.service"
	fakehost.Each(t, map[string]testCase{
		"new tree":      {runs: newTree + program},
		"stale process": {runs: oldTree + program, jobs: again},
		"other program": {jobs: again},
		"starting":      {props: fakehost.Queued, jobs: "Start app.service"},
		"socket":        {runs: newTree + program, companions: []unit.Companion{{Name: "app.socket", Trigger: true}}, jobs: "Stop app.service, Start app.socket, Start app.service"},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		h.Check(fakeApp.setCurrent(newImage))
		h.Unit(appUnit, c.props)
		h.Process(fakehost.Process{Exe: c.runs, Unit: appUnit})
		putJSON(h, fakeApp.file(stateFile), state{Intent: &intent{From: oldImage, To: newImage}, Companions: c.companions})
		fakehost.Equal(h, must(wholeHost.Switch(h.Context(), "app", newImage)), Result{})
		fakehost.Equal(h, h.Calls(), c.jobs)
		fakehost.Equal(h, must(fakeApp.view()).Kept, oldImage)
	})
}

func TestSwitch_ReplacesInterruptedOne(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		putJSON(h, fakeApp.file(stateFile), state{Failure: "earlier"})
		fakehost.Equal(h, must(wholeHost.Resume(h.Context(), "app")), Result{})
		putJSON(h, fakeApp.file(stateFile), state{Intent: &intent{From: oldImage, To: newImage}})
		_, err := wholeHost.Stop(h.Context(), "app")
		h.Fails(err, "interrupted restart")
		fakehost.Equal(h, must(wholeHost.Switch(h.Context(), "app", oldImage)), Result{})
		fakehost.Equal(h, h.Calls(), "Stop app.service, Start app.service")
		fakehost.Equal(h, must(fakeApp.readCurrent()).Image, oldImage)
	})
}

func TestNoteCompanions_OfEarlierStop(t *testing.T) {
	type testCase struct {
		state state
		props fakehost.Props
		back  bool
		want  int
	}
	fakehost.Each(t, map[string]testCase{
		"all is well":             {},
		"rollback":                {back: true, want: 1},
		"stopped":                 {state: state{Stopped: true}, want: 1},
		"failed switch":           {state: state{Failure: "x"}, want: 1},
		"failed unit":             {props: fakehost.Failed, want: 1},
		"rebooted":                {state: state{Stopped: true, Boot: "earlier"}},
		"interrupted by a reboot": {state: state{Intent: &intent{}, Boot: "earlier"}, want: 2},
	}, func(h *fakehost.Host, c testCase) {
		fakeRegistration(h, "app")
		h.Unit(appUnit, c.props)
		h.Unit(webUnit, fakehost.Inactive)
		h.Unit("job", fakehost.Inactive)
		v, earlier := must(fakeApp.view()), []unit.Companion{{Name: webUnit}, {Name: "job", Unsteady: true}}
		v.state = c.state
		v.Companions, v.Boot = slices.Clone(earlier), cmp.Or(v.Boot, bootID())
		h.Check(fakeApp.noteCompanions(h.Context(), &v, intent{Back: c.back}))
		fakehost.Equal(h, v.Companions, earlier[:c.want])
	})
}

func TestStartUnit_RevivesDependentOnceHealthy(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeRegistration(h, "app")
		h.Files("/healthy=echo healthy >>/calls; test -e /asked || ! : >/asked")
		h.On("Start "+webUnit, func() error { h.On("Start "+webUnit, nil); return nil })
		h.Check(switcher{companions: []unit.Companion{{Name: webUnit}}}.startUnit(h.Context(), must(fakeApp.readRegistration()).Manifest))
		fakehost.Equal(h, h.Calls(), "Start web.service, healthy, healthy, Start web.service")
	})
}

func TestDown_OnlyWithoutSignOfLife(t *testing.T) {
	type testCase struct {
		version, healthy, runs string
		want                   bool
	}
	fakehost.Each(t, map[string]testCase{
		"both fail":  {"echo refused; false", "false", "", true},
		"no version": {"true", "false", "", true},
		"a version":  {"echo 1.0.0", "false", "", false},
		"healthy":    {"false", "true", "", false},
		"a process":  {"false", "false", oldTree + program, false},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		h.Files("/running-version="+c.version, "/healthy="+c.healthy)
		h.Process(fakehost.Process{Exe: c.runs})
		fakehost.Equal(h, switcher{service: fakeApp, from: must(fakeApp.readCurrent())}.down(h.Context()), c.want)
	})
}

func TestSwitch_FailedStopOfDeadService(t *testing.T) {
	type testCase struct {
		state   state
		failure string
	}
	fakehost.Each(t, map[string]testCase{
		"upgrade":                      {failure: "stop failed"},
		"rollback":                     {state: state{Kept: newImage}},
		"after an interrupted restart": {state: state{Intent: &intent{From: oldImage, To: oldImage}}},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		for _, dir := range []string{oldTree, newTree} {
			editJSON(h, dir+".json", func(t *treeRecord) {
				t.Manifest.Unit, t.Manifest.Commands = "", map[manifest.Command]string{manifest.Stop: "false", manifest.Healthy: "false"}
			})
		}
		editJSON(h, fakeApp.file(adoptionFile), func(a *adoption) { a.Unit = "" })
		putJSON(h, fakeApp.file(stateFile), c.state)
		h.Says(must(wholeHost.Switch(h.Context(), "app", newImage)).Failure, c.failure)
	})
}

func TestAwaitSwitch_HoldsLock(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		_, v, unlock, err := fakeApp.awaitSwitch(h.Context())
		h.Check(err)
		defer unlock()
		_, err = fakeApp.lockSwitch(h.Context(), 0)
		h.Fails(err, "is being switched")
		fakehost.Equal(h, switchLimit(v.current) > 8*v.current.Manifest.Timeout, true)
	})
}

func TestWatchRestart_OnlyPlainRestartWithoutUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		h.Process(fakehost.Process{Exe: oldTree + program}) // it never ends
		same := treeRecord{Image: oldImage}
		for i, w := range []switcher{{to: same}, {to: same, mayBeDown: true}, {to: treeRecord{Image: newImage}}, {to: treeRecord{Image: oldImage, Manifest: manifest.Service{Unit: appUnit}}}} {
			w.service, w.from = fakeApp, same
			fakehost.Equal(h, w.watchRestart()(), i > 0)
		}
	})
}
