package instance

import (
	"os"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model/manifest"
)

// withUnitEnvironment returns a manifest whose commands all have the given line.
func withUnitEnvironment(line string) manifest.Service {
	return manifest.Service{Name: "app", Unit: hosttest.AppUnit, UnitEnvironment: true,
		Timeout: 5 * time.Minute, ProbeTimeout: 5 * time.Minute,
		Commands: map[manifest.Command]string{manifest.Check: line, manifest.RunningVersion: line}}
}

func TestUnitEnvironment_Sources(t *testing.T) {
	type testCase struct {
		props      fakehost.Props
		file       string
		want, fail string
	}
	files := func(all ...fakehost.File) fakehost.Props { return fakehost.Props{"EnvironmentFiles": all} }
	unset := func(all ...string) fakehost.Props { return fakehost.Props{"UnsetEnvironment": all} }
	fakehost.Each(t, map[string]testCase{
		"the setting":        {want: "unit"},
		"a file overrides":   {props: files(fakehost.File{Path: "/env/a"}), want: "a"},
		"the last file wins": {props: files(fakehost.File{Path: "/env/b"}, fakehost.File{Path: "/env/a"}), want: "a"},
		"a wildcard":         {props: files(fakehost.File{Path: "/env/*"}), want: "b"},
		"a hidden file":      {props: files(fakehost.File{Path: "/env/*c", Optional: true}), file: "/env/.c=V=c", want: "unit"},
		"a missing file":     {props: files(fakehost.File{Path: "/gone"}), fail: "of app.service: /gone is missing"},
		"an invalid file":    {props: files(fakehost.File{Path: "/bad"}), file: "/bad=V=\xff", fail: "not UTF-8"},
		"an optional one":    {props: files(fakehost.File{Path: "/bad", Optional: true}), file: "/bad=V=\xff", want: "unit"},
		"an unset name":      {props: unset("V"), want: "unset"},
		"an unset value":     {props: unset("V=unit"), want: "unset"},
		"another value":      {props: unset("V=other"), want: "unit"},
		"the env file":       {file: hosttest.FakeApp.EnvFile() + "=V=own", want: "own"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeCommands(h)
		h.Files("/env/a=V=a", "/env/b=V=b", c.file)
		h.Unit(hosttest.AppUnit, fakehost.Props{"Environment": []string{"V=unit"}}, c.props)
		r, m := hosttest.Must(NewRunner(hosttest.FakeApp, "root", "n1")), withUnitEnvironment(`printf %s "${V-unset}"`)
		o := r.Run(h.Context(), m, manifest.Check)
		h.Says(o.Failure, c.fail)
		fakehost.Equal(h, o.Stdout, c.want)

		m.UnitEnvironment = false
		if out := r.Run(h.Context(), m, manifest.Check).Stdout; out != "unset" && out != "own" {
			h.Errorf("a manifest that does not ask for it gets V=%s", out)
		}
	})
}

func TestUnitEnvironment_Masked(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeCommands(h)
		h.Files("/env=DATABASE_URL=postgres://shop:tiger-lily@db/shop")
		h.Unit(hosttest.AppUnit, fakehost.Props{"EnvironmentFiles": []fakehost.File{{Path: "/env"}}})
		r := hosttest.Must(NewRunner(hosttest.FakeApp, "root", "n1"))
		const prints = `echo "bad ${DATABASE_URL#*shop:}"`
		fakehost.Equal(h, hosttest.Must(r.runningVersion(h.Context(), withUnitEnvironment(prints))), "bad ***@db/shop")
		h.Says(r.Run(h.Context(), withUnitEnvironment(prints+"; false"), manifest.Check).Failure, "bad ***@db/shop")
	})
}

func TestUnitEnvironment_WritableFile(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeCommands(h)
		h.Files("/env=PATH=/tmp")
		h.Check(os.Chmod("/env", 0o666))
		r, m := hosttest.Must(NewRunner(hosttest.FakeApp, "root", "n1")), withUnitEnvironment("exit 0")
		h.Unit(hosttest.AppUnit, fakehost.Props{"EnvironmentFiles": []fakehost.File{{Path: "/env"}}})
		h.Says(r.Run(h.Context(), m, manifest.Check).Failure, "")
		h.Unit(hosttest.AppUnit, fakehost.Props{"User": "nobody"})
		h.Says(r.Run(h.Context(), m, manifest.Check).Failure, "run as root...a user other than root can change /env")
	})
}
