package pack

import (
	"archive/zip"
	"io/fs"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging/archivefile"
)

// buildCommands builds a package with these commands, and returns its packed manifest.
func buildCommands(t *testing.T, check, backup, run, undo string) (m manifest.Manifest, warned string, err error) {
	text := "name: shop\nversion: 1.0.0\nunit: shop\nrunning-version: v | w\nhealthy: h\n" +
		"files: {/opt/shop: strict.go}\nbackup: " + backup +
		"\nmigrations:\n  - name: a\n    phase: offline\n    check: " + check + "\n    run: " + run + "\n    undo: " + undo
	out := filepath.Join(t.TempDir(), "shop.zip")
	o := Options{Text: []byte(text), Warn: func(text string) { warned += text }}
	if err := BuildFile(t.Context(), out, "shop.yaml", o); err != nil {
		return m, warned, err
	}
	archive, err := zip.OpenReader(out)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	packed, err := fs.ReadFile(archive, archivefile.ManifestName)
	if err != nil {
		t.Fatal(err)
	}
	m, err = manifest.Parse(packed)
	return m, warned, err
}

func TestBuild_CommandsEndAtFailure(t *testing.T) {
	const block = "false; true"
	m, _, err := buildCommands(t, "none", block, block, block)
	if err != nil {
		t.Fatal(err)
	}
	backup, migration := m.Services[0].Commands[manifest.Backup], m.Migrations[0]
	for _, line := range []string{backup, migration.Run, migration.Undo} {
		if exec.Command("/bin/sh", "-c", line).Run() == nil {
			t.Errorf("%q succeeds", line)
		}
	}
	if shell.Doubtful(backup) || migration.Check != "" {
		t.Errorf("the backup is %q, and the check %q", backup, migration.Check)
	}
}

func TestBuild_HiddenFailures(t *testing.T) {
	for _, c := range []struct{ backup, run, undo, refusal, warning string }{
		{"dump | gzip", "r", "u", `line 7, field "backup": it has a pipe`, ""},
		{"b", "cat f | psql", "u", `line 12, field "run": it has a pipe`, ""},
		{"b", "r", "zcat f | psql", `line 13, field "undo": it has a pipe`, ""},
		{"sh -c 'dump; gzip'", "r", "u", `line 7, field "backup": it has several commands`, ""},
		{"b", "r", "drop && load; analyze", `line 13, field "undo": it goes on after a failure`, ""},
		{"b", "a && b; c", "u", "", "the run command of a: it goes on after a failure"},
		{"bash -o pipefail -c 'dump | gzip'", "r", "u", "", ""},
	} {
		_, warned, err := buildCommands(t, "c", c.backup, c.run, c.undo)
		if (err == nil) != (c.refusal == "") {
			t.Errorf("%+v: got %v", c, err)
		} else if err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%+v: got %v", c, err)
		}
		if (warned == "") != (c.warning == "") || !strings.Contains(warned, c.warning) {
			t.Errorf("%+v: the warnings are %q", c, warned)
		}
	}
}

func TestBuild_HiddenFailureWithoutCheck(t *testing.T) {
	_, _, err := buildCommands(t, "none", "b", "a && b; c", "u")
	if err == nil || !strings.Contains(err.Error(), "a has no check that would notice") {
		t.Errorf("got %v", err)
	}
}

func TestBuild_CheckEndsWithFilter(t *testing.T) {
	for check, refused := range map[string]bool{
		"manage migrate --check | tail -1":        true,
		"cd /opt && manage status 2>&1 | tee log": true,
		"manage status | sort | grep -q done":     false,
		"manage status | tail -1 >f && test -s f": false,
	} {
		if _, _, err := buildCommands(t, check, "b", "r", "u"); (err != nil) != refused {
			t.Errorf("%s: got %v", check, err)
		}
	}
}
