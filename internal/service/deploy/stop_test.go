package deploy

import (
	"os"
	"testing"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/service/instance"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
)

func TestStop_UnitAndDependent(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeRegistration(h, "app")
		WithDependent(h)
		fakehost.Equal(h, Must(Stop(h.Context(), WholeHost, "app")), host.Result{})
		fakehost.Equal(h, Must(Stop(h.Context(), WholeHost, "app")), host.Result{})
		h.Says(Must(instance.Probe(h.Context(), WholeHost, "app")).Reason, "Theseus has stopped it")
		h.Unit(AppUnit, fakehost.Props{"ActiveState": "active"}) // by an operator
		fakehost.Equal(h, Must(instance.Probe(h.Context(), WholeHost, "app")).Healthy, true)
		h.Unit(AppUnit, fakehost.Inactive)
		BeginInstallation(h)
		_, err := Start(h.Context(), WholeHost, "app")
		h.Fails(err, "still running")
		h.Unit(PatchUnit, fakehost.Inactive)
		EditJSON(h, FakeApp.File(records.StateFile), func(s *records.State) { s.Companions = append(s.Companions, unit.Companion{Name: "removed"}) })
		fakehost.Equal(h, Must(Start(h.Context(), WholeHost, "app")), host.Result{})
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
		FakeRegistration(h, "app")
		h.Unit(AppUnit, c.before)
		h.Leaves("Stop "+AppUnit, c.after)
		h.Files(c.file)
		got := Must(Stop(h.Context(), WholeHost, "app"))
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
		FakeRegistration(h, "app", "drain: theseus recipe pgbouncer drain", "undrain: theseus recipe pgbouncer undrain")
		h.Answer("theseus", `printf '%s,' "$3 $THESEUS_STOP_LATER" >> /ran; exit `+c.exit)
		h.Files(c.file)
		Must(instance.Run(h.Context(), WholeHost, "app", Must(FakeApp.View()).Current.Image, manifest.Drain))
		h.Says(Must(Stop(h.Context(), WholeHost, "app")).Failure, c.failure)
		fakehost.Equal(h, string(Must(os.ReadFile("/ran"))), c.ran)
	})
}
