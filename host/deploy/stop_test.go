package deploy

import (
	"os"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model/manifest"
)

func TestStop_UnitAndDependent(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeRegistration(h, "app")
		hosttest.WithDependent(h)
		fakehost.Equal(h, hosttest.Must(Stop(h.Context(), hosttest.WholeHost, "app")), host.Result{})
		fakehost.Equal(h, hosttest.Must(Stop(h.Context(), hosttest.WholeHost, "app")), host.Result{})
		h.Says(hosttest.Must(instance.Probe(h.Context(), hosttest.WholeHost, "app")).Reason, "Theseus has stopped it")
		h.Unit(hosttest.AppUnit, fakehost.Props{"ActiveState": "active"}) // by an operator
		fakehost.Equal(h, hosttest.Must(instance.Probe(h.Context(), hosttest.WholeHost, "app")).Healthy, true)
		h.Unit(hosttest.AppUnit, fakehost.Inactive)
		hosttest.BeginInstallation(h)
		_, err := Start(h.Context(), hosttest.WholeHost, "app")
		h.Fails(err, "still running")
		h.Unit(hosttest.PatchUnit, fakehost.Inactive)
		hosttest.EditJSON(h, hosttest.FakeApp.File(records.StateFile), func(s *records.State) { s.Companions = append(s.Companions, unit.Companion{Name: "removed"}) })
		fakehost.Equal(h, hosttest.Must(Start(h.Context(), hosttest.WholeHost, "app")), host.Result{})
		fakehost.Equal(h, h.Calls(), restartJobs)
	})
}

func TestStop_Results(t *testing.T) {
	type testCase struct {
		before, after         fakehost.Props
		file, failure, killed string
	}
	killed := fakehost.Props{"ActiveState": "failed", "Result": "timeout"}
	fakehost.Each(t, map[string]testCase{
		"killed":                 {after: killed, killed: "TimeoutStopSec"},
		"killed earlier":         {before: killed},
		"cancelled":              {failure: "another job cancelled it"},
		"hazard":                 {before: fakehost.Props{"Transient": true}, failure: "was not stopped"},
		"other instance":         {after: fakehost.Inactive, file: "/healthy", failure: "succeeds while app.service is stopped"},
		"started by another job": {after: fakehost.Props{"InvocationID": []byte{2}}},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeRegistration(h, "app")
		h.Unit(hosttest.AppUnit, c.before)
		h.Leaves("Stop "+hosttest.AppUnit, c.after)
		h.Files(c.file)
		got := hosttest.Must(Stop(h.Context(), hosttest.WholeHost, "app"))
		h.Says(got.Failure, c.failure)
		h.Says(got.Killed, c.killed)
	})
}

func TestStop_EndsSessions(t *testing.T) {
	type testCase struct{ exit, file, failure, ran string }
	fakehost.Each(t, map[string]testCase{
		"they end":              {exit: "0", ran: "drain yes,drain ,"},
		"a transaction lasts":   {exit: "1", failure: "drain", ran: "drain yes,drain ,undrain ,"},
		"an unhealthy instance": {exit: "1", file: "/healthy=false", ran: "drain yes,drain ,"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeRegistration(h, "app", "drain: theseus recipe pgbouncer drain", "undrain: theseus recipe pgbouncer undrain")
		h.Answer("theseus", `printf '%s,' "$3 $THESEUS_STOP_LATER" >> /ran; exit `+c.exit)
		h.Files(c.file)
		hosttest.Must(instance.Run(h.Context(), hosttest.WholeHost, "app", hosttest.Must(hosttest.FakeApp.View()).Current.Image, manifest.Drain))
		h.Says(hosttest.Must(Stop(h.Context(), hosttest.WholeHost, "app")).Failure, c.failure)
		fakehost.Equal(h, string(hosttest.Must(os.ReadFile("/ran"))), c.ran)
	})
}
