package host

import (
	"testing"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/internal/service/host/unit"
)

func TestStop_UnitAndDependent(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeRegistration(h, "app")
		withDependent(h)
		fakehost.Equal(h, must(wholeHost.Stop(h.Context(), "app")), Result{})
		fakehost.Equal(h, must(wholeHost.Stop(h.Context(), "app")), Result{})
		h.Says(must(wholeHost.Probe(h.Context(), "app")).Reason, "Theseus has stopped it")
		h.Unit(appUnit, fakehost.Props{"ActiveState": "active"}) // by an operator
		fakehost.Equal(h, must(wholeHost.Probe(h.Context(), "app")).Healthy, true)
		h.Unit(appUnit, fakehost.Inactive)
		beginInstallation(h)
		_, err := wholeHost.Start(h.Context(), "app")
		h.Fails(err, "still running")
		h.Unit(patchUnit, fakehost.Inactive)
		editJSON(h, fakeApp.file(stateFile), func(s *state) { s.Companions = append(s.Companions, unit.Companion{Name: "removed"}) })
		fakehost.Equal(h, must(wholeHost.Start(h.Context(), "app")), Result{})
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
		fakeRegistration(h, "app")
		h.Unit(appUnit, c.before)
		h.Leaves("Stop "+appUnit, c.after)
		h.Files(c.file)
		got := must(wholeHost.Stop(h.Context(), "app"))
		h.Says(got.Failure, c.failure)
		h.Says(got.Killed, c.killed)
	})
}
