package instance

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
	"github.com/theseusd/theseus/model"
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
		"the new tree":      {run: `python3 "$THESEUS_NEW"` + Library + "/main.py ${THESEUS_OLD}" + Program},
		"other paths":       {run: "cat /srv" + Program + " " + Program + "s"},
		"after the switch":  {run: Program, phase: model.Migrate},
		"an argument":       {run: "python3 " + Library + "/main.py", want: "write $THESEUS_NEW" + Library},
		"a directory":       {run: "cd " + Library + " && ./main.py", want: "names " + Library},
		"below the root":    {run: `exec "$THESEUS_ROOT` + Program + `"`, want: "names " + Program},
		"an option":         {run: "perl -I" + Library + " x", want: "names " + Library},
		"a program on PATH": {run: "app migrate", want: "calls " + Program},
		"a search path": {run: "python3 -m x", file: FakeApp.EnvFile() + "=PYTHONPATH=/a:" + Library,
			want: "PYTHONPATH"},
		"a virtualenv's tool": {run: "$THESEUS_NEW" + Library + "/tool", want: "the first line",
			file: NewTree + Library + "/tool=#!" + Library + "/python\n"},
	}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		h.Files(c.file)
		if c.phase == "" {
			c.phase = model.Offline
		}
		next := Must(FakeApp.Tree(NewImage))
		next.Manifest.Migrations = []manifest.Migration{{Name: "schema", Phase: c.phase, Run: c.run}}
		r := Must(NewRunner(FakeApp, "root", "n1"))
		wantFinding(h, Must(r.MigrationFindings(h.Context(), next)), c.want)
	})
}
