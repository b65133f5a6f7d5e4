package host_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

func TestStateAt_KeptTree(t *testing.T) {
	for _, c := range []struct {
		in         records.Intent
		kept, want string
	}{
		{records.Intent{From: "a", To: "now"}, "", "a []"},
		{records.Intent{From: "a", To: "now"}, "a", "a []"},
		{records.Intent{From: "a", To: "now"}, "older", "a [older]"},
		{records.Intent{From: "a", To: "now", Back: true}, "now", " []"},
		{records.Intent{From: "now", To: "now"}, "older", "older []"},
		{records.Intent{From: "now", To: "b"}, "older", "older []"},
	} {
		got := records.State{Intent: &c.in, Kept: c.kept}.At("now")
		if fmt.Sprint(got.Kept, " ", got.Superseded) != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestRecords_DamagedOrForeign(t *testing.T) {
	type testCase struct {
		files []string
		want  string
	}
	fakehost.Each(t, map[string]testCase{
		"other files":             {files: []string{records.TreesDir + "/file", records.TreesDir + "/.dir/", records.EnvDir + "/b.env", records.EnvDir + "/c.yaml/"}},
		"later format":            {[]string{hosttest.FakeApp.File(records.AdoptionFile) + `={"format": 2}`}, "is in format 2"},
		"damaged state":           {[]string{hosttest.FakeApp.File(records.StateFile)}, "is damaged"},
		"link to another service": {[]string{hosttest.Program + " -> /tmp/current" + hosttest.Program}, "no longer a link"},
		"link to the directory":   {[]string{hosttest.Program + " -> " + hosttest.FakeApp.Dir()}, "no longer a link"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Files(c.files...)
		fakehost.Equal(h, hosttest.Must(records.ServicesBelow(disk.AbsoluteRoot("."))), []records.Service{hosttest.FakeApp})
		s := hosttest.Must(hosttest.WholeHost.Services(h.Context()))[0]
		h.Says(strings.Join(s.Issues, ""), c.want)
		fakehost.Equal(h, s.Installed, []string{hosttest.OldImage, hosttest.NewImage})
	})
}

func TestRecords_OfRegistrationWithoutUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files(hosttest.FakeApp.ManifestFile() + "=start: exit\nstop: exit\nhealthy: exit\nuser: nobody\nprobe-timeout: 5m")
		fakehost.Equal(h, hosttest.Must(hosttest.FakeApp.View()).RunAs, "nobody")
		h.Files("-" + fakehost.Socket)
		fakehost.Equal(h, hosttest.Must(deploy.Drift(h.Context(), hosttest.WholeHost, "app")), nil)
		fakehost.Equal(h, hosttest.Must(instance.Log(h.Context(), hosttest.WholeHost, "app")).Unit, "")
		fakehost.Equal(h, hosttest.Must(deploy.Switch(h.Context(), hosttest.WholeHost, "app", hosttest.Must(hosttest.FakeApp.Installed())[0])), host.Result{})
		want := host.Probe{Image: hosttest.Must(hosttest.FakeApp.Installed())[0], Healthy: true, ClusterFrom: model.ClusterFromNowhere}
		fakehost.Equal(h, hosttest.Must(instance.Probe(h.Context(), hosttest.WholeHost, "app")), want)
	})
}
