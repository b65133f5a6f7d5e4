package host

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/internal/service/manifest"
)

func TestRegistration_OfUnit(t *testing.T) {
	type testCase struct {
		lines, file, err, warning string
		props                     fakehost.Props
	}
	fakehost.Each(t, map[string]testCase{
		"healthy":               {},
		"unknown unit":          {props: fakehost.Props{"LoadState": "not-found"}, err: "is not-found"},
		"unknown user":          {props: fakehost.Props{"User": "stranger"}, err: "stranger is not in /etc/passwd"},
		"unit is taken":         {file: envDir + "/b.yaml=unit: app.service\nhealthy: exit", err: "belongs to the service b"},
		"inactive":              {props: fakehost.Inactive, file: "/healthy", err: "although the healthy command succeeds. Its commands"},
		"check lacks a program": {lines: "check: gone", err: "check failed...calls gone"},
		"drain lacks a program": {lines: "drain: gone", warning: "calls gone"},
		"not safe to stop":      {lines: "safe-to-stop: exit 1", warning: "could not spare"},
	}, func(h *fakehost.Host, c testCase) {
		fakeRegistration(h, "web")
		fakeRegistration(h, "app", c.lines)
		h.Unit(appUnit, c.props)
		h.Files(c.file)
		var warnings []string
		r, err := PlanRegistration(h.Context(), "", "n1", must(fakeApp.readRegistration()).Manifest)
		if err == nil {
			_, warnings, err = r.Try(h.Context())
		}
		h.Fails(err, c.err)
		h.Says(strings.Join(warnings, "\n"), c.warning)
	})
}

func TestRegister_WritesManifestAndStartsHelper(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeCommands(h)
		m := must(manifest.ParseRegistered([]byte("unit: app.service\nhealthy: exit"), "app", nil))
		r := must(PlanRegistration(h.Context(), "", "n1", m))
		fakehost.Equal(h, []bool{r.Replaces(), Has("", "app")}, []bool{false, false})
		fakehost.Equal(h, must(r.Register(h.Context())), nil)
		fakehost.Equal(h, h.Calls(), "Start "+HelperUnit)
		fakehost.Equal(h, []bool{r.Replaces(), Has("", "app")}, []bool{false, true})
		fakeRegistration(h, "app")
		fakehost.Equal(h, r.Replaces(), true)
		fakehost.Equal(h, must(Release(h.Context(), "", "app")), nil)
		fakehost.Equal(h, exists(fakeApp.dir()), false)
		must(r.Register(h.Context()))
		putJSON(h, fakeApp.file(stateFile), state{Stopped: true})
		h.Says(fmt.Sprint(must(Release(h.Context(), "", "app"))), "will not start it again")
		h.Check(os.Chmod(envDir, 0o700))
		_, err := PlanRegistration(h.Context(), "", "n1", m)
		h.Fails(err, "only root can list")
	})
}
