package host

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
)

func TestStateAt_KeptTree(t *testing.T) {
	for _, c := range []struct {
		in         intent
		kept, want string
	}{
		{intent{From: "a", To: "now"}, "", "a []"},
		{intent{From: "a", To: "now"}, "a", "a []"},
		{intent{From: "a", To: "now"}, "older", "a [older]"},
		{intent{From: "a", To: "now", Back: true}, "now", " []"},
		{intent{From: "now", To: "now"}, "older", "older []"},
		{intent{From: "now", To: "b"}, "older", "older []"},
	} {
		got := state{Intent: &c.in, Kept: c.kept}.at("now")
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
		"other files":             {files: []string{treesDir + "/file", treesDir + "/.dir/", envDir + "/b.env", envDir + "/c.yaml/"}},
		"later format":            {[]string{fakeApp.file(adoptionFile) + `={"format": 2}`}, "is in format 2"},
		"damaged state":           {[]string{fakeApp.file(stateFile)}, "is damaged"},
		"link to another service": {[]string{program + " -> /tmp/current" + program}, "no longer a link"},
		"link to the directory":   {[]string{program + " -> " + fakeApp.dir()}, "no longer a link"},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		h.Files(c.files...)
		fakehost.Equal(h, must(servicesBelow(absoluteRoot("."))), []service{fakeApp})
		s := must(wholeHost.Services(h.Context()))[0]
		h.Says(strings.Join(s.Issues, ""), c.want)
		fakehost.Equal(h, s.Installed, []string{oldImage, newImage})
	})
}

func TestRecords_OfRegistrationWithoutUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files(fakeApp.manifestFile() + "=start: exit\nstop: exit\nhealthy: exit\nuser: nobody\nprobe-timeout: 5m")
		fakehost.Equal(h, must(fakeApp.view()).RunAs, "nobody")
		h.Files("-" + fakehost.Socket)
		fakehost.Equal(h, must(wholeHost.Drift(h.Context(), "app")), nil)
		fakehost.Equal(h, must(wholeHost.Log(h.Context(), "app")), "")
		fakehost.Equal(h, must(wholeHost.Switch(h.Context(), "app", fakeApp.registeredImage())), Result{})
		fakehost.Equal(h, must(wholeHost.Probe(h.Context(), "app")), Probe{Image: fakeApp.registeredImage(), Healthy: true})
	})
}
