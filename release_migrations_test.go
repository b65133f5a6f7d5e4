package theseus

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

const migrationTable = `# a comment
1.9.0   item-form  migrate  undo: true, memory: 256MiB
1.9.0   announce   task
1.9.2   item-size  expand
1.10.0  item-form  contract
`

// releaseManifest returns the extra manifest that `make release` writes for a version.
func releaseManifest(t *testing.T, table, version string) (string, error) {
	file := t.TempDir() + "/migrations.txt"
	if err := os.WriteFile(file, []byte(table), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("awk", "-v", "version="+version, "-f", "deploy/package/migrations.awk", file).CombinedOutput()
	return strings.Join(strings.Fields(string(out)), " "), err
}

func TestReleaseManifest_Migrations(t *testing.T) {
	const form = `- {name: "item-form", phase: migrate, undo: true, memory: 256MiB}`
	for version, want := range map[string]string{
		"1.8.0":      ``,
		"1.9.0-rc.1": ` migrations: ` + form + ` - {name: "announce", phase: task}`,
		"1.9.1":      ` migrations: ` + form + ` requires: migrations: "item-form": 1.9.0`,
		"1.10.0": ` migrations: - {name: "item-form", phase: contract}` +
			` requires: migrations: "item-form": 1.9.0 "item-size": 1.9.2`,
		"2.0.0": ` requires: migrations: "item-form": 1.10.0 "item-size": 1.9.2`,
	} {
		if got, err := releaseManifest(t, migrationTable, version); err != nil || got != "name: theseus"+want {
			t.Errorf("%s: got %s, %v", version, got, err)
		}
	}
}

func TestReleaseManifest_BadRow(t *testing.T) {
	if got, err := releaseManifest(t, "1.9 item-form migrate\n", "2.0.0"); err == nil || !strings.Contains(got, "line 1") {
		t.Errorf("got %s, %v", got, err)
	}
}
