package host_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/service/deploy"
	"github.com/theseusd/theseus/internal/service/instance"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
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
		"later format":            {[]string{FakeApp.File(records.AdoptionFile) + `={"format": 2}`}, "is in format 2"},
		"damaged state":           {[]string{FakeApp.File(records.StateFile)}, "is damaged"},
		"link to another service": {[]string{Program + " -> /tmp/current" + Program}, "no longer a link"},
		"link to the directory":   {[]string{Program + " -> " + FakeApp.Dir()}, "no longer a link"},
	}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		h.Files(c.files...)
		fakehost.Equal(h, Must(records.ServicesBelow(disk.AbsoluteRoot("."))), []records.Service{FakeApp})
		s := Must(WholeHost.Services(h.Context()))[0]
		h.Says(strings.Join(s.Issues, ""), c.want)
		fakehost.Equal(h, s.Installed, []string{OldImage, NewImage})
	})
}

func TestRecords_OfRegistrationWithoutUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files(FakeApp.ManifestFile() + "=start: exit\nstop: exit\nhealthy: exit\nuser: nobody\nprobe-timeout: 5m")
		fakehost.Equal(h, Must(FakeApp.View()).RunAs, "nobody")
		h.Files("-" + fakehost.Socket)
		fakehost.Equal(h, Must(deploy.Drift(h.Context(), WholeHost, "app")), nil)
		fakehost.Equal(h, Must(instance.Log(h.Context(), WholeHost, "app")).Unit, "")
		fakehost.Equal(h, Must(deploy.Switch(h.Context(), WholeHost, "app", Must(FakeApp.Installed())[0])), host.Result{})
		want := host.Probe{Image: Must(FakeApp.Installed())[0], Healthy: true, ClusterFrom: model.ClusterFromNowhere}
		fakehost.Equal(h, Must(instance.Probe(h.Context(), WholeHost, "app")), want)
	})
}
