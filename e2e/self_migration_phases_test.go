package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// noteVersion is a shell migration that records its member's version in a profile. It fails if it can read
// the member's files.
const noteVersion = `#!/bin/sh
set -eu
lock=${THESEUS_CA_CERT%/tls/ca.pem}/lock
[ -e "$lock" ] && ! (: <"$lock") 2>/dev/null || { echo "it reads $lock" >&2; exit 1; }
[ "$1" = run ] || exit 0
ask() { curl -sf --cacert "$THESEUS_CA_CERT" -H "Authorization: Bearer $THESEUS_TOKEN" "$@"; }
version=$(ask "$THESEUS_ENDPOINT/api/v3/info" | sed 's/.*"version":"\([^"]*\)".*/\1/')
ask -X POST -d "\"$version\"" "$THESEUS_ENDPOINT/api/v3/profiles/phases/params/$THESEUS_PHASE" >/dev/null
echo "checkpoint 1 1 noted"
read go
`

// Each phase runs once, at the right time. On completion the store converts its own records to the new
// format.
func TestMigration_AllPhases(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx, m := testContext(t), c.Members[0]
	check(t, c.CreateProfile(ctx, m, "phases"))
	check(t, c.Staged(ctx, m, inPhases(t, v110)))
	check(t, c.Run(ctx, m, quick))

	until(t, c, m, "the tasks to be done", func(s lab.Status) bool { return s.Completed && progress(t, c, m).State == "completed" })

	notedInPhases(t, c, m)
	story := strings.Join(must[lab.Status](t)(c.Status(ctx, m)).Transcript, "\n")
	at := -1
	for _, line := range []string{"note-expand: begins", "note-expand: done", " rolling", " verifying", "note-migrate: begins", "note-migrate: done",
		"completed:", "note-contract: begins", "note-contract: done", "note-task: begins", "note-task: done"} {
		next := strings.Index(story, line)
		if next <= at || strings.Count(story, line) != 1 {
			t.Errorf("%q is not in its place exactly once:\n%s", line, story)
		}
		at = next
	}
	check(t, lab.Until(ctx, "the records to be converted", func() (bool, error) {
		var all []model.Job
		err := c.Get(ctx, m, "/api/v3/jobs", &all)
		return slices.ContainsFunc(all, func(j model.Job) bool { return j.Action == "convert-records" && j.State == model.JobDone }), err
	}))
	if f := feature(t, c, m, "era-users"); !f.Active {
		t.Errorf("the records are converted, and there is %+v", f)
	}
}

// notedInPhases checks the versions that the migrations of inPhases recorded.
func notedInPhases(t *testing.T, c *lab.Cluster, m *lab.Member) {
	t.Helper()
	var params map[string]string
	check(t, c.Get(testContext(t), m, "/api/v3/profiles/phases/params?consistent=true", &params))
	if diff := cmp.Diff(map[string]string{"expand": "1.0.0", "migrate": "1.1.0", "contract": "1.1.0", "task": "1.1.0"}, params); diff != "" {
		t.Errorf("the phases were noted by other versions: %s", diff)
	}
}

// inPhases returns a package of b that has the same migration in each phase.
func inPhases(t *testing.T, b lab.Build) string {
	t.Helper()
	dir, manifest := t.TempDir(), "migrations:\n"
	for _, phase := range model.MigrationPhases() {
		check(t, os.WriteFile(filepath.Join(dir, "note-"+string(phase)), []byte(noteVersion), 0o755))
		manifest += fmt.Sprintf("  - {name: note-%s, phase: %s}\n", phase, phase)
	}
	extra := filepath.Join(t.TempDir(), "manifest.yaml")
	check(t, os.WriteFile(extra, []byte(manifest), 0o644))
	path := filepath.Join(t.TempDir(), "phases.zip")
	must[string](t)(lab.Output(t.Context(), "", nil, cli(t), "package", "build", "--version", b.Version, "--bin", lab.Platform()+"="+daemonOnly(t, b),
		"--migrations", lab.Platform()+"="+dir, "--manifest", extra, "--key", key(t, "release"), "-o", path))
	return path
}
