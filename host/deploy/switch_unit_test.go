package deploy

import (
	"cmp"
	"slices"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model/manifest"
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
		"upgrade":                         {props: fakehost.Props{"NeedDaemonReload": true}, jobs: restartJobs, ends: hosttest.NewImage},
		"hazard":                          {props: refuses, failure: "not stopped, because...RefuseManualStop"},
		"rollback despite hazards":        {props: refuses, file: hosttest.Program, back: true, jobs: restartJobs, ends: hosttest.NewImage},
		"restart despite replaced link":   {file: hosttest.Program, to: hosttest.OldImage, jobs: restartJobs},
		"no answer":                       {deny: "GetAll web.service", failure: "not stopped...denied"},
		"stop fails":                      {deny: "Stop app.service", back: true, failure: "denied...started again", jobs: "Stop app.service"},
		"healthy checks another instance": {file: "/healthy", failure: "succeeds while app.service is stopped", jobs: restartJobs},
		"and the start fails":             {file: "/healthy", deny: "Start app.service", failure: "may be down, because the start of app.service failed: denied: on this host, run `systemctl kill", jobs: restartJobs},
		"rollback ignores healthy":        {file: "/healthy", back: true, jobs: restartJobs, ends: hosttest.NewImage},
		"restart fails":                   {to: hosttest.OldImage, deny: "Start app.service", failure: "also start...web.service", jobs: restartJobs},
		"rollback fails":                  {back: true, deny: "Start app.service", failure: "also start...web.service", jobs: restartJobs, ends: hosttest.NewImage},
		"dependent fails":                 {deny: "Start web.service", failure: "web.service was stopped with", jobs: restartJobs + ", Start web.service", ends: hosttest.NewImage},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		hosttest.WithDependent(h)
		h.Unit(hosttest.AppUnit, c.props)
		h.Files(c.file)
		h.Deny(c.deny)
		if c.back {
			hosttest.PutJSON(h, hosttest.FakeApp.File(records.StateFile), records.State{Kept: hosttest.NewImage})
		}
		h.Says(hosttest.Must(Switch(h.Context(), hosttest.WholeHost, "app", cmp.Or(c.to, hosttest.NewImage))).Failure, c.failure)
		fakehost.Equal(h, h.Calls(), c.jobs)
		fakehost.Equal(h, hosttest.Must(hosttest.FakeApp.ReadCurrent()).Image, cmp.Or(c.ends, hosttest.OldImage))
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
		"new tree":      {runs: hosttest.NewTree + hosttest.Program},
		"stale process": {runs: hosttest.OldTree + hosttest.Program, jobs: again},
		"other program": {jobs: again},
		"starting":      {props: fakehost.Queued, jobs: "Start app.service"},
		"socket":        {runs: hosttest.NewTree + hosttest.Program, companions: []unit.Companion{{Name: "app.socket", Trigger: true}}, jobs: "Stop app.service, Start app.socket, Start app.service"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Check(hosttest.FakeApp.SetCurrent(hosttest.NewImage))
		h.Unit(hosttest.AppUnit, c.props)
		h.Process(fakehost.Process{Exe: c.runs, Unit: hosttest.AppUnit})
		hosttest.PutJSON(h, hosttest.FakeApp.File(records.StateFile), records.State{Intent: &records.Intent{From: hosttest.OldImage, To: hosttest.NewImage}, Companions: c.companions})
		fakehost.Equal(h, hosttest.Must(Switch(h.Context(), hosttest.WholeHost, "app", hosttest.NewImage)), host.Result{})
		fakehost.Equal(h, h.Calls(), c.jobs)
		fakehost.Equal(h, hosttest.Must(hosttest.FakeApp.View()).Kept, hosttest.OldImage)
	})
}

func TestSwitch_ReplacesInterruptedOne(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		hosttest.PutJSON(h, hosttest.FakeApp.File(records.StateFile), records.State{Failure: "earlier"})
		fakehost.Equal(h, hosttest.Must(Resume(h.Context(), hosttest.WholeHost, "app")), host.Result{})
		hosttest.PutJSON(h, hosttest.FakeApp.File(records.StateFile), records.State{Intent: &records.Intent{From: hosttest.OldImage, To: hosttest.NewImage}})
		_, err := Stop(h.Context(), hosttest.WholeHost, "app")
		h.Fails(err, "interrupted restart")
		fakehost.Equal(h, hosttest.Must(Switch(h.Context(), hosttest.WholeHost, "app", hosttest.OldImage)), host.Result{})
		fakehost.Equal(h, h.Calls(), "Stop app.service, Start app.service")
		fakehost.Equal(h, hosttest.Must(hosttest.FakeApp.ReadCurrent()).Image, hosttest.OldImage)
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
		hosttest.FakeRegistration(h, "app")
		h.Unit(hosttest.AppUnit, c.props)
		h.Unit(hosttest.WebUnit, fakehost.Inactive)
		h.Unit("job", fakehost.Inactive)
		v, earlier := hosttest.Must(hosttest.FakeApp.View()), []unit.Companion{{Name: hosttest.WebUnit}, {Name: "job", Unsteady: true}}
		v.State = c.state
		v.Companions, v.Boot = slices.Clone(earlier), cmp.Or(v.Boot, records.BootID())
		h.Check(noteCompanions(h.Context(), hosttest.FakeApp, &v, records.Intent{Back: c.back}))
		fakehost.Equal(h, v.Companions, earlier[:c.want])
	})
}

func TestStartUnit_RevivesDependentOnceHealthy(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeRegistration(h, "app")
		h.Files("/healthy=echo healthy >>/calls; test -e /asked || ! : >/asked")
		h.On("Start "+hosttest.WebUnit, func() error { h.On("Start "+hosttest.WebUnit, nil); return nil })
		h.Check(switcher{companions: []unit.Companion{{Name: hosttest.WebUnit}}}.startUnit(h.Context(), hosttest.Must(hosttest.FakeApp.ReadRegistration()).Manifest))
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
		"a process":  {"false", "false", hosttest.OldTree + hosttest.Program, false},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Files("/running-version="+c.version, "/healthy="+c.healthy)
		h.Process(fakehost.Process{Exe: c.runs})
		fakehost.Equal(h, switcher{Service: hosttest.FakeApp, from: hosttest.Must(hosttest.FakeApp.ReadCurrent())}.down(h.Context()), c.want)
	})
}

func TestSwitch_FailedStopOfDeadService(t *testing.T) {
	type testCase struct {
		state   records.State
		failure string
	}
	fakehost.Each(t, map[string]testCase{
		"upgrade":                      {failure: "stop failed"},
		"rollback":                     {state: records.State{Kept: hosttest.NewImage}},
		"after an interrupted restart": {state: records.State{Intent: &records.Intent{From: hosttest.OldImage, To: hosttest.OldImage}}},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		for _, dir := range []string{hosttest.OldTree, hosttest.NewTree} {
			hosttest.EditJSON(h, dir+".json", func(t *records.Tree) {
				t.Manifest.Unit, t.Manifest.Commands = "", map[manifest.Command]string{manifest.Stop: "false", manifest.Healthy: "false"}
			})
		}
		hosttest.EditJSON(h, hosttest.FakeApp.File(records.AdoptionFile), func(a *records.Adoption) { a.Unit = "" })
		hosttest.PutJSON(h, hosttest.FakeApp.File(records.StateFile), c.state)
		h.Says(hosttest.Must(Switch(h.Context(), hosttest.WholeHost, "app", hosttest.NewImage)).Failure, c.failure)
	})
}

func TestAwaitSwitch_HoldsLock(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		_, v, unlock, err := awaitSwitch(h.Context(), hosttest.FakeApp)
		h.Check(err)
		defer unlock()
		_, err = hosttest.FakeApp.LockSwitch(h.Context(), 0)
		h.Fails(err, "is being switched")
		fakehost.Equal(h, records.SwitchLimit(v.Current) > 8*v.Current.Manifest.Timeout, true)
	})
}

func TestWatchRestart_OnlyPlainRestartWithoutUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		h.Process(fakehost.Process{Exe: hosttest.OldTree + hosttest.Program}) // it never ends
		same := records.Tree{Image: hosttest.OldImage}
		for i, w := range []switcher{{to: same}, {to: same, mayBeDown: true}, {to: records.Tree{Image: hosttest.NewImage}}, {to: records.Tree{Image: hosttest.OldImage, Manifest: manifest.Service{Unit: hosttest.AppUnit}}}} {
			w.Service, w.from = hosttest.FakeApp, same
			fakehost.Equal(h, w.watchRestart()(), i > 0)
		}
	})
}
