package pkgmgr

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

// fixedVersions is a package manager that only knows the installed versions.
type fixedVersions struct {
	Manager
	installed Versions
}

func (m fixedVersions) Versions(context.Context) (Versions, error) { return m.installed, nil }

func TestChanged_OmitsManualUpdates(t *testing.T) {
	frozen := []model.PackageChange{{Name: "patched", From: "1", To: "2"}, {Name: "by-hand", From: "1", To: "2"}, {Name: "failed", From: "1", To: "2"}}
	installed := Versions{"patched": "1", "by-hand": "2", "failed": "1"}
	p := Patch{Dir: t.TempDir(), Manager: fixedVersions{installed: installed}}
	fakehost.DeepEqual(t, p.NotePresent(installed, frozen), nil)
	fakehost.DeepEqual(t, os.WriteFile(p.File("attempt.1"), nil, 0o600), nil)
	installed["patched"] = "2"
	fakehost.DeepEqual(t, p.NotePresent(installed, frozen), nil) // the second attempt, after a power cut
	changed, err := p.Changed(t.Context(), frozen)
	fakehost.DeepEqual(t, err, nil)
	fakehost.DeepEqual(t, changed, frozen[:1])
}

func TestQuoteCause_HidesPassword(t *testing.T) {
	got := QuoteCause("Hit:1 x\nE: Failed to fetch https://user:hunter2secret@mirror.example/InRelease  401\nReading package lists...\n")
	if !strings.HasPrefix(got, "E: Failed to fetch") || strings.Contains(got, "hunter2secret") || strings.Contains(got, "Reading") {
		t.Errorf("got %q", got)
	}
}

func TestQuoteCause_SkipsWarnings(t *testing.T) {
	got := QuoteCause("dpkg: warning: downgrading a from 2 to 1\ndpkg: trying script from the new package instead ...\n" +
		"dpkg: ... it looks like that went OK\nSetting up a (1) ...\ncannot migrate\ndpkg: error processing package a (--configure):\n")
	if want := "cannot migrate dpkg: error processing package a (--configure):"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// deb-systemd-invoke prints the unit's journal, whose last lines are systemd's.
func TestQuoteCause_PrefersLoaderError(t *testing.T) {
	got := QuoteCause("Setting up a (1) ...\na[7]: a: symbol lookup error: undefined symbol: f\n" +
		"systemd[1]: Failed to start a.service.\ndpkg: error processing package a (--configure):\n")
	if want := "a[7]: a: symbol lookup error: undefined symbol: f dpkg: error processing package a (--configure):"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestQuoteCause_NamesProblemsOfRPM(t *testing.T) {
	for _, problem := range []string{
		"util-linux is needed by theseus-1:1.8.0-1.x86_64",
		"a conflicts with (installed) b-1-1.noarch",
		"a is obsoleted by (installed) b-1-1.noarch",
		"file /usr/bin/a from install of a-2-1.noarch conflicts with file from package b-1-1.noarch",
		"package a-3-1.noarch (which is newer than a-2-1.noarch) is already installed",
		"package a-2-1.aarch64 is intended for a different architecture",
		"package a-2-1.noarch does not verify: no signature",
		"installing package a-2-1.noarch needs 12MB more space on the /usr filesystem",
	} {
		if got := QuoteCause("error: Failed dependencies:\n\t" + problem + "\n"); !strings.Contains(got, problem) {
			t.Errorf("got %q, want %q in it", got, problem)
		}
	}
}
