package deploy

import (
	"cmp"
	"slices"
	"testing"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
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
		"upgrade":                         {props: fakehost.Props{"NeedDaemonReload": true}, jobs: restartJobs, ends: NewImage},
		"hazard":                          {props: refuses, failure: "not stopped, because...RefuseManualStop"},
		"rollback despite hazards":        {props: refuses, file: Program, back: true, jobs: restartJobs, ends: NewImage},
		"restart despite replaced link":   {file: Program, to: OldImage, jobs: restartJobs},
		"no answer":                       {deny: "GetAll web.service", failure: "not stopped...denied"},
		"stop fails":                      {deny: "Stop app.service", back: true, failure: "denied...started again", jobs: "Stop app.service"},
		"healthy checks another instance": {file: "/healthy", failure: "succeeds while app.service is stopped", jobs: restartJobs},
		"and the start fails":             {file: "/healthy", deny: "Start app.service", failure: "may be down, because the start of app.service failed: denied: on this host, run `systemctl kill", jobs: restartJobs},
		"rollback ignores healthy":        {file: "/healthy", back: true, jobs: restartJobs, ends: NewImage},
		"restart fails":                   {to: OldImage, deny: "Start app.service", failure: "also start...web.service", jobs: restartJobs},
		"rollback fails":                  {back: true, deny: "Start app.service", failure: "also start...web.service", jobs: restartJobs, ends: NewImage},
		"dependent fails":                 {deny: "Start web.service", failure: "web.service was stopped with", jobs: restartJobs + ", Start web.service", ends: NewImage},
	}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		WithDependent(h)
		h.Unit(AppUnit, c.props)
		h.Files(c.file)
		h.Deny(c.deny)
		if c.back {
			PutJSON(h, FakeApp.File(records.StateFile), records.State{Kept: NewImage})
		}
		h.Says(Must(Switch(h.Context(), WholeHost, "app", cmp.Or(c.to, NewImage))).Failure, c.failure)
		fakehost.Equal(h, h.Calls(), c.jobs)
		fakehost.Equal(h, Must(FakeApp.ReadCurrent()).Image, cmp.Or(c.ends, OldImage))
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
		"new tree":      {runs: NewTree + Program},
		"stale process": {runs: OldTree + Program, jobs: again},
		"other program": {jobs: again},
		"starting":      {props: fakehost.Queued, jobs: "Start app.service"},
		"socket":        {runs: NewTree + Program, companions: []unit.Companion{{Name: "app.socket", Trigger: true}}, jobs: "Stop app.service, Start app.socket, Start app.service"},
	}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		h.Check(FakeApp.SetCurrent(NewImage))
		h.Unit(AppUnit, c.props)
		h.Process(fakehost.Process{Exe: c.runs, Unit: AppUnit})
		PutJSON(h, FakeApp.File(records.StateFile), records.State{Intent: &records.Intent{From: OldImage, To: NewImage}, Companions: c.companions})
		fakehost.Equal(h, Must(Switch(h.Context(), WholeHost, "app", NewImage)), host.Result{})
		fakehost.Equal(h, h.Calls(), c.jobs)
		fakehost.Equal(h, Must(FakeApp.View()).Kept, OldImage)
	})
}

func TestSwitch_ReplacesInterruptedOne(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeAdoption(h)
		PutJSON(h, FakeApp.File(records.StateFile), records.State{Failure: "earlier"})
		fakehost.Equal(h, Must(Resume(h.Context(), WholeHost, "app")), host.Result{})
		PutJSON(h, FakeApp.File(records.StateFile), records.State{Intent: &records.Intent{From: OldImage, To: NewImage}})
		_, err := Stop(h.Context(), WholeHost, "app")
		h.Fails(err, "interrupted restart")
		fakehost.Equal(h, Must(Switch(h.Context(), WholeHost, "app", OldImage)), host.Result{})
		fakehost.Equal(h, h.Calls(), "Stop app.service, Start app.service")
		fakehost.Equal(h, Must(FakeApp.ReadCurrent()).Image, OldImage)
	})
}

func TestNoteCompanions_OfEarlierStop(t *testing.T) {
	type testCase struct {
		state records.State
		props fakehost.Props
		back  bool
		want  int
	}
	fakehost.Each(t, map[string]testCase{
		"all is well":             {},
		"rollback":                {back: true, want: 1},
		"stopped":                 {state: records.State{Stopped: true}, want: 1},
		"failed switch":           {state: records.State{Failure: "x"}, want: 1},
		"failed unit":             {props: fakehost.Failed, want: 1},
		"rebooted":                {state: records.State{Stopped: true, Boot: "earlier"}},
		"interrupted by a reboot": {state: records.State{Intent: &records.Intent{}, Boot: "earlier"}, want: 2},
	}, func(h *fakehost.Host, c testCase) {
		FakeRegistration(h, "app")
		h.Unit(AppUnit, c.props)
		h.Unit(WebUnit, fakehost.Inactive)
		h.Unit("job", fakehost.Inactive)
		v, earlier := Must(FakeApp.View()), []unit.Companion{{Name: WebUnit}, {Name: "job", Unsteady: true}}
		v.State = c.state
		v.Companions, v.Boot = slices.Clone(earlier), cmp.Or(v.Boot, records.BootID())
		h.Check(noteCompanions(h.Context(), FakeApp, &v, records.Intent{Back: c.back}))
		fakehost.Equal(h, v.Companions, earlier[:c.want])
	})
}

func TestStartUnit_RevivesDependentOnceHealthy(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeRegistration(h, "app")
		h.Files("/healthy=echo healthy >>/calls; test -e /asked || ! : >/asked")
		h.On("Start "+WebUnit, func() error { h.On("Start "+WebUnit, nil); return nil })
		h.Check(switcher{companions: []unit.Companion{{Name: WebUnit}}}.startUnit(h.Context(), Must(FakeApp.ReadRegistration()).Manifest))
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
		"a process":  {"false", "false", OldTree + Program, false},
	}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		h.Files("/running-version="+c.version, "/healthy="+c.healthy)
		h.Process(fakehost.Process{Exe: c.runs})
		fakehost.Equal(h, switcher{Service: FakeApp, from: Must(FakeApp.ReadCurrent())}.down(h.Context()), c.want)
	})
}

func TestSwitch_FailedStopOfDeadService(t *testing.T) {
	type testCase struct {
		state   records.State
		failure string
	}
	fakehost.Each(t, map[string]testCase{
		"upgrade":                      {failure: "stop failed"},
		"rollback":                     {state: records.State{Kept: NewImage}},
		"after an interrupted restart": {state: records.State{Intent: &records.Intent{From: OldImage, To: OldImage}}},
	}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		for _, dir := range []string{OldTree, NewTree} {
			EditJSON(h, dir+".json", func(t *records.Tree) {
				t.Manifest.Unit, t.Manifest.Commands = "", map[manifest.Command]string{manifest.Stop: "false", manifest.Healthy: "false"}
			})
		}
		EditJSON(h, FakeApp.File(records.AdoptionFile), func(a *records.Adoption) { a.Unit = "" })
		PutJSON(h, FakeApp.File(records.StateFile), c.state)
		h.Says(Must(Switch(h.Context(), WholeHost, "app", NewImage)).Failure, c.failure)
	})
}

func TestAwaitSwitch_HoldsLock(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeAdoption(h)
		_, v, unlock, err := awaitSwitch(h.Context(), FakeApp)
		h.Check(err)
		defer unlock()
		_, err = FakeApp.LockSwitch(h.Context(), 0)
		h.Fails(err, "is being switched")
		fakehost.Equal(h, records.SwitchLimit(v.Current) > 8*v.Current.Manifest.Timeout, true)
	})
}

func TestWatchRestart_OnlyPlainRestartWithoutUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeAdoption(h)
		h.Process(fakehost.Process{Exe: OldTree + Program}) // it never ends
		same := records.Tree{Image: OldImage}
		for i, w := range []switcher{{to: same}, {to: same, mayBeDown: true}, {to: records.Tree{Image: NewImage}}, {to: records.Tree{Image: OldImage, Manifest: manifest.Service{Unit: AppUnit}}}} {
			w.Service, w.from = FakeApp, same
			fakehost.Equal(h, w.watchRestart()(), i > 0)
		}
	})
}
