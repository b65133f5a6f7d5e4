package instance

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// wantFinding checks that there is no finding, or a hard one with a text.
func wantFinding(h *fakehost.Host, found []model.Finding, want string) {
	h.Helper()
	text := ""
	for _, f := range found {
		fakehost.Equal(h, f.Severity, model.Hard)
		text += fmt.Sprintln(f.What, f.Remedy)
	}
	h.Says(text, want)
}

// A fake host cannot mount, like a member without root.
func TestMigrationFindings_CannotMount(t *testing.T) {
	type testCase struct {
		run, file, want string
		phase           model.MigrationPhase
	}
	fakehost.Each(t, map[string]testCase{
		"the new tree":      {run: `python3 "$THESEUS_NEW"` + hosttest.Library + "/main.py ${THESEUS_OLD}" + hosttest.Program},
		"other paths":       {run: "cat /srv" + hosttest.Program + " " + hosttest.Program + "s"},
		"after the switch":  {run: hosttest.Program, phase: model.Migrate},
		"an argument":       {run: "python3 " + hosttest.Library + "/main.py", want: "write $THESEUS_NEW" + hosttest.Library},
		"a directory":       {run: "cd " + hosttest.Library + " && ./main.py", want: "names " + hosttest.Library},
		"below the root":    {run: `exec "$THESEUS_ROOT` + hosttest.Program + `"`, want: "names " + hosttest.Program},
		"an option":         {run: "perl -I" + hosttest.Library + " x", want: "names " + hosttest.Library},
		"a program on PATH": {run: "app migrate", want: "calls " + hosttest.Program},
		"a search path": {run: "python3 -m x", file: hosttest.FakeApp.EnvFile() + "=PYTHONPATH=/a:" + hosttest.Library,
			want: "PYTHONPATH"},
		"a virtualenv's tool": {run: "$THESEUS_NEW" + hosttest.Library + "/tool", want: "the first line",
			file: hosttest.NewTree + hosttest.Library + "/tool=#!" + hosttest.Library + "/python\n"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Files(c.file)
		if c.phase == "" {
			c.phase = model.Offline
		}
		next := hosttest.Must(hosttest.FakeApp.Tree(hosttest.NewImage))
		next.Manifest.Migrations = []manifest.Migration{{Name: "schema", Phase: c.phase, Run: c.run}}
		r := hosttest.Must(NewRunner(hosttest.FakeApp, "root", "n1"))
		wantFinding(h, hosttest.Must(r.MigrationFindings(h.Context(), next)), c.want)
	})
}
