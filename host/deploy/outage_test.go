package deploy

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

const (
	unitDir = "/etc/systemd/system/"
	appHold = unitDir + hosttest.AppUnit + ".d/theseus-hold-app+data.conf"
	jobUnit = "job.service"
)

// take does a step of an outage of app. Only a start uses the new tree.
func take(h *fakehost.Host, step host.OutageStep, siblings ...string) host.Result {
	image := hosttest.OldImage
	if step == host.StepTry || step == host.StepStart {
		image = hosttest.NewImage
	}
	return hosttest.Must(OutageStep(h.Context(), hosttest.WholeHost, "app", image, host.OutageOrder{Step: step, Services: siblings}))
}

// succeed is take for steps that must succeed. It returns the result of the last one.
func succeed(h *fakehost.Host, steps ...host.OutageStep) (r host.Result) {
	h.Helper()
	for _, step := range steps {
		if r = take(h, step); r.Failure != "" {
			h.Fatalf("%s: %s", step, r.Failure)
		}
	}
	return r
}

// idleUnit adds a unit that has a file, and that systemd has not loaded.
func idleUnit(h *fakehost.Host, name string, props ...fakehost.Props) {
	h.Files(unitDir + name)
	name = strings.Replace(name, "@.", "@theseus-sample.", 1)
	h.Unit(name, append(props, fakehost.Inactive, fakehost.Props{fakehost.Unloaded: true})...)
}

// shortTimeout makes the wait for a process that never ends short.
func shortTimeout(h *fakehost.Host) {
	hosttest.EditJSON(h, hosttest.OldTree+".json", func(t *records.Tree) { t.Manifest.Timeout = 3 * time.Second })
}

func active(h *fakehost.Host, name string) bool {
	return fakehost.Property[string](h, name, "ActiveState") == "active"
}

func TestOutage_StopID(t *testing.T) {
	type testCase struct {
		event   func(*fakehost.Host)
		started string
	}
	files := func(entries ...string) func(*fakehost.Host) { return func(h *fakehost.Host) { h.Files(entries...) } }
	invoked := func(id ...byte) func(*fakehost.Host) {
		return func(h *fakehost.Host) {
			h.Unit(hosttest.AppUnit, fakehost.Props{"InvocationID": append([]byte{}, id...)})
		}
	}
	fakehost.Each(t, map[string]testCase{
		"nothing":         {event: files()},
		"a refused start": {event: func(h *fakehost.Host) { h.Start(hosttest.AppUnit) }},
		"another hold":    {event: func(h *fakehost.Host) { succeed(h, host.StepHold) }},
		"a forgotten ID":  {event: invoked()},
		"a new ID":        {invoked(9), "app.service was started"},
		"a reboot":        {files("/proc/sys/kernel/random/boot_id=second"), "rebooted"},
		"a deleted hold":  {files("-" + appHold), "the hold of app.service was deleted"},
		"a deleted hold, placed again": {func(h *fakehost.Host) {
			h.Files("-" + appHold)
			succeed(h, host.StepHold)
		}, "the hold of app.service was deleted"},
		"a copy of the hold": {func(h *fakehost.Host) {
			h.Files("/copy=" + h.Read(appHold))
			h.Check(os.Rename("/copy", appHold))
		}, "the hold of app.service was changed or replaced"},
		"a hold of 1.7": {files(hosttest.FakeApp.File(records.StateFile) + `={"stopped":true}`), "no record"},
		"a try": {func(h *fakehost.Host) {
			succeed(h, host.StepTry)
			h.Unit(hosttest.AppUnit, fakehost.Inactive, fakehost.Props{"InvocationID": []byte{1}})
		}, "Theseus has started it"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		invoked(1)(h)
		first := succeed(h, host.StepHold, host.StepStop)
		if first.Stop == "" {
			h.Fatal("the stop has no ID")
		}
		c.event(h)
		for _, step := range []host.OutageStep{host.StepLook, host.StepLook, host.StepStop} {
			got := succeed(h, step)
			h.Says(got.Started, c.started)
			fakehost.Equal(h, got.Stop == first.Stop, c.started == "")
		}
		second := succeed(h, host.StepRecall)
		fakehost.Equal(h, second.Started, "")
		fakehost.Equal(h, succeed(h, host.StepLook), host.Result{Stop: second.Stop})
	})
}

// A unit that is installed during the outage could have run before its hold.
func TestOutage_NewUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		succeed(h, host.StepHold, host.StepStop)
		idleUnit(h, jobUnit, hosttest.ExecStart(hosttest.Program))
		h.Says(succeed(h, host.StepRecall).Started, "job.service had no hold")
	})
}

// A refused start leaves an instance loaded, which its template's hold has covered all the time.
func TestOutage_NewInstance(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		idleUnit(h, "job@.service", hosttest.ExecStart(hosttest.Program))
		first := succeed(h, host.StepHold, host.StepStop)
		h.Unit("job@1.service", fakehost.Inactive, hosttest.ExecStart(hosttest.Program))
		fakehost.Equal(h, succeed(h, host.StepRecall), host.Result{Stop: first.Stop})
	})
}

// The hold of the template would also apply to the service's own unit.
func TestOutage_OwnTemplate(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		const own = "app@a.service"
		hosttest.EditJSON(h, hosttest.FakeApp.File(records.AdoptionFile), func(a *records.Adoption) { a.Unit = own })
		hosttest.EditJSON(h, hosttest.OldTree+".json", func(t *records.Tree) { t.Manifest.Unit = own })
		h.Files("/healthy=test -s /run/" + own)
		idleUnit(h, "app@.service", hosttest.ExecStart(hosttest.Program))
		idleUnit(h, "job@.service")
		h.Unit("job@a.service", fakehost.Inactive, fakehost.Props{fakehost.Unloaded: true, "Requires": []string{own}})
		h.Unit(own, hosttest.ExecStart(hosttest.Program))
		h.Unit("app@b.service", hosttest.ExecStart(hosttest.Program))
		succeed(h, host.StepHold, host.StepStop)
		fakehost.Equal(h, held(), "app@a.service app@b.service job@a.service")
		h.Start("app@c.service")
		h.Says(take(h, host.StepLook).Started, "app@c.service was started")
	})
}

func TestOutage_Leftovers(t *testing.T) {
	type testCase struct {
		process fakehost.Process
		step    host.OutageStep
	}
	fakehost.Each(t, map[string]testCase{
		"in the unit":     {fakehost.Process{Unit: hosttest.AppUnit}, host.StepStop},
		"on the way back": {fakehost.Process{Unit: hosttest.AppUnit}, host.StepRecall},
		"in a dependent":  {fakehost.Process{Unit: hosttest.WebUnit}, host.StepStop},
		"in a cron job":   {fakehost.Process{Unit: "cron.service", Exe: hosttest.OldTree + hosttest.Program}, host.StepStop},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		shortTimeout(h)
		hosttest.WithDependent(h)
		succeed(h, host.StepHold)
		pid := h.Process(c.process)
		named := "process 5000001...in " + c.process.Unit
		got := take(h, c.step)
		h.Says(got.Failure, "has not stopped..."+named)
		fakehost.Equal(h, got.Stop, "")
		h.Says(take(h, host.StepLook).Failure, named)
		fakehost.Equal(h, strings.Contains(h.Calls(), "Kill"), false)
		h.EndProcess(pid, c.process.Unit)
		fakehost.Equal(h, succeed(h, c.step).Stop != "", true)
	})
}

// The process ends by itself during the next stop, which must not call that an undisturbed time.
func TestOutage_ProcessAfterStop(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		first := succeed(h, host.StepHold, host.StepStop)
		pid := h.Process(fakehost.Process{Unit: hosttest.AppUnit})
		succeed(h, host.StepHold)
		h.EndProcess(pid, hosttest.AppUnit)
		second := succeed(h, host.StepStop)
		h.Says(second.Started, "process 5000001...has run")
		fakehost.Equal(h, second.Stop == first.Stop, false)
	})
}

// A job of cron runs during one look, and has ended by the next.
func TestOutage_ProcessInOneLook(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		first := succeed(h, host.StepHold, host.StepStop)
		pid := h.Process(fakehost.Process{Unit: "cron.service", Exe: hosttest.OldTree + hosttest.Program})
		h.Says(take(h, host.StepLook).Failure, "in cron.service")
		h.EndProcess(pid, "cron.service")
		second := succeed(h, host.StepRecall)
		h.Says(second.Started, "has run")
		fakehost.Equal(h, second.Stop == first.Stop, false)
	})
}

func TestOutage_LookWithoutHold(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		hosttest.WithDependent(h)
		h.Says(take(h, host.StepLook).Failure, "app.service, web.service")
		h.Unit(hosttest.AppUnit, fakehost.Inactive)
		h.Unit(hosttest.WebUnit, fakehost.Inactive)
		fakehost.Equal(h, succeed(h, host.StepLook).Stop, "")
		h.Process(fakehost.Process{Unit: "worker.service", Exe: hosttest.OldTree + hosttest.Program})
		h.Says(take(h, host.StepLook).Failure, "in worker.service")
		fakehost.Equal(h, h.Calls(), "")
	})
}

func TestOutage_ComesBackAsItWas(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		idleUnit(h, jobUnit, hosttest.ExecStart(hosttest.Program))
		h.Unit("job.timer", fakehost.Props{"Triggers": []string{jobUnit}})
		h.Unit("job.path", fakehost.Inactive, fakehost.Props{"Triggers": []string{jobUnit}})
		h.Unit("worker.service", hosttest.ExecStart(hosttest.Program, "work"))
		h.Unit("worker.socket", fakehost.Props{"Triggers": []string{"worker.service"}})
		h.Unit("each.socket", fakehost.Props{"Accept": true})
		h.Unit("each@1.service", hosttest.ExecStart(hosttest.Program, "answer"))
		h.Unit("backend.service", hosttest.ExecStart(hosttest.Program, "backend"))
		h.Unit("setup.service", hosttest.ExecStart(hosttest.Program, "setup"), fakehost.Props{"SubState": "exited"})
		h.Unit(hosttest.AppUnit, fakehost.Props{"After": []string{"backend.service"}})

		succeed(h, host.StepHold)
		fakehost.Equal(h, h.Calls(), "")
		succeed(h, host.StepStop)
		fakehost.Equal(h, h.Calls(), "Stop each.socket, Stop job.timer, Stop worker.socket, "+
			"Stop app.service, Stop backend.service, Stop each@1.service, Stop worker.service")
		succeed(h, host.StepStop, host.StepTry)
		fakehost.Equal(h, h.Calls(), "Start backend.service, Start app.service")
		h.Start(jobUnit)
		fakehost.Equal(h, active(h, jobUnit), false)
		succeed(h, host.StepStart)
		fakehost.Equal(h, h.Calls(), "Start each.socket, Start worker.socket, Start job.timer, Start worker.service")
		fakehost.Equal(h, hosttest.FakeApp.DataHold().Has("*"), false)
	})
}

// The new version has died after its start, and has taken its worker down.
func TestOutage_RetryStartsWhatWentDown(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		h.Unit("worker.service", hosttest.ExecStart(hosttest.Program, "work"))
		h.Unit(hosttest.AppUnit, fakehost.Props{"RequiredBy": []string{"worker.service"}})
		succeed(h, host.StepHold, host.StepStop, host.StepStart)
		h.Unit(hosttest.AppUnit, fakehost.Inactive)
		h.Unit("worker.service", fakehost.Inactive)
		succeed(h, host.StepHold, host.StepStop, host.StepStart)
		fakehost.Equal(h, active(h, "worker.service"), true)
	})
}

// The companions of an earlier switch were not stopped by an outage that is refused.
func TestOutage_RefusedHoldStartsNothing(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		h.Unit(hosttest.WebUnit, fakehost.Inactive)
		h.Files(hosttest.FakeApp.File(records.StateFile) + `={"companions":[{"name":"web.service"}]}`)
		h.Unit(hosttest.AppUnit, fakehost.Props{"RefuseManualStop": true})
		h.Says(take(h, host.StepHold).Failure, "RefuseManualStop")
		order := host.OutageOrder{Step: host.StepStart}
		fakehost.Equal(h, hosttest.Must(OutageStep(h.Context(), hosttest.WholeHost, "app", hosttest.OldImage, order)), host.Result{})
		fakehost.Equal(h, h.Calls(), "")
	})
}

func TestOutage_NoRestartInTry(t *testing.T) {
	type testCase struct {
		dropIn  string
		reloads int // between the hold and the first start
	}
	fakehost.Each(t, map[string]testCase{
		"the usual name": {"override.conf", 0},
		"a late name":    {"zz.conf", 1},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Files(unitDir + hosttest.AppUnit + ".d/" + c.dropIn + "=Restart=always")
		restart := func() string { return fakehost.Property[string](h, hosttest.AppUnit, "Restart") }
		succeed(h, host.StepHold)
		h.Reloads()
		succeed(h, host.StepStop, host.StepLook, host.StepTry)
		fakehost.Equal(h, h.Reloads(), c.reloads)
		fakehost.Equal(h, restart(), "no")
		h.Reload() // as by apt
		fakehost.Equal(h, restart(), "no")

		h.Unit(hosttest.AppUnit, fakehost.Failed)
		h.Start(hosttest.AppUnit) // as by its socket
		h.Says(take(h, host.StepTry).Failure, "app.service has failed")
		fakehost.Equal(h, active(h, hosttest.AppUnit), false)

		succeed(h, host.StepRecall, host.StepTry)
		h.Deny("Reload " + fakehost.Manager)
		h.Says(take(h, host.StepStart).Failure, "denied")
		h.On("Reload "+fakehost.Manager, nil)
		succeed(h, host.StepStart)
		fakehost.Equal(h, restart(), "always")
	})
}

func TestOutage_HoldIsObeyed(t *testing.T) {
	const reset = unitDir + hosttest.AppUnit + ".d/zz.conf=[Unit]\nConditionHost=\n"
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		h.Files(reset) // systemd has not read it yet
		h.Says(take(h, host.StepHold).Failure, "zz.conf resets the conditions of app.service")
		hosttest.WantFindings(h, succeed(h, host.StepSurvey).Findings, "zz.conf resets the conditions")

		h.Files("-"+unitDir+hosttest.AppUnit+".d/zz.conf", unitDir+hosttest.AppUnit+".d/override.conf=ConditionHost=")
		succeed(h, host.StepHold, host.StepStop)
		h.Files(reset)
		h.Reload()
		h.Says(succeed(h, host.StepLook).Started, "systemd would not refuse a start of app.service")
		fakehost.Equal(h, strings.Contains(h.Read(appHold), "delete"), false)
	})
}
