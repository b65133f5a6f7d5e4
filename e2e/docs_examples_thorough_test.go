//go:build thorough

package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// The examples run as one script. A test in cmd/theseus checks that every command has an example.
func TestHelpExamples(t *testing.T) {
	t.Parallel()
	dir, ctx := t.TempDir(), testContext(t)
	for _, name := range []string{"packages.key", "packages.key.pub"} {
		from := key(t, "release") + map[string]string{"packages.key.pub": ".pub"}[name]
		check(t, os.WriteFile(filepath.Join(dir, name), must[[]byte](t)(os.ReadFile(from)), 0o600))
	}
	check(t, os.Symlink(binaries(t, v110), filepath.Join(dir, "bin")))
	c := newCluster(t, nil)
	env := append(c.Environment(c.Members[0]), "PATH="+binaries(t, v100)+":"+os.Getenv("PATH"), "THESEUS_PROBATION=1s")
	said, err := lab.Output(ctx, dir, env, "bash", "-euxo", "pipefail", filepath.Join(builder.Root(), "cmd/theseus/examples.sh"))
	if err != nil {
		t.Errorf("%v\n%s", err, said)
	}
}
