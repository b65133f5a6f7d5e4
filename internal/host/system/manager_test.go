package system

import (
	"context"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func wantEqual[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

const aptSimulation = `The following packages will be REMOVED:
   old (1.0)
The following packages have been kept back:
   stuck (1.0-1 => 2:2.0~rc1)
The following packages will be upgraded:
   libssl3 (3.0.17-1 => 3.0.22-1~deb12u2)
Remv old [1.0]
Inst libssl3 [3.0.17-1] (3.0.22-1~deb12u2 Debian:12.9/stable, Debian-Security:12/stable-security [amd64]) [libc6:i386 ]
Inst libc6:i386 [2.36-9] (2.36-9+deb12u1 Debian:12.9/stable [i386]) [security-tool:amd64 ]
Inst new (1.0 localhost [all])
Conf libssl3 (3.0.22-1~deb12u2 Debian-Security:12/stable-security [amd64])
`

func TestParseSimulation(t *testing.T) {
	got := parseSimulation(aptSimulation)
	wantEqual(t, got.changes, []model.PackageChange{{Name: "libc6:i386", From: "2.36-9", To: "2.36-9+deb12u1"},
		{Name: "libssl3", From: "3.0.17-1", To: "3.0.22-1~deb12u2", Security: true}, {Name: "new", To: "1.0"}})
	wantEqual(t, got.removed, []string{"old"})
}

func TestParseTransaction(t *testing.T) {
	got := parseTransaction(`Dependencies resolved.
 Package      Arch    Version     Repo
                                         Size
Installing:
 kernel       x86_64  2-1.el9_4   t     6.0 k
Upgrading:
 a-name-that-is-wrapped
              i686    2-1.el9_4   t      63 M
 foo          noarch  3:2-1.el9_4 t     612  
     replacing  old.noarch 1-1.el9_4
Installing dependencies:
 bar          noarch  1-1.el9_4   t     6.0 k
Removing dependent packages:
 gone         noarch  1-1         @t      0  

Transaction Summary
`, nil)
	wantEqual(t, got.changes, []model.PackageChange{{Name: "a-name-that-is-wrapped:i686", To: "2-1.el9_4"}, {Name: "bar", To: "1-1.el9_4"}, {Name: "foo", To: "3:2-1.el9_4"},
		{Name: "kernel", To: "2-1.el9_4"}, {Name: "old", To: replaced}})
	wantEqual(t, got.removed, []string{"gone"})
}

func TestParseRebootHint(t *testing.T) {
	for output, want := range map[string]string{
		"Core libraries or services have been updated since boot-up:\n  * glibc\n  * kernel\n\nReboot is required to fully utilize these updates.\n": "yes glibc, kernel",
		"Reboot should not be necessary.\n":  "no ",
		"No such command: needs-restarting.": "unknown ",
	} {
		need, why := parseRebootHint(output)
		wantEqual(t, string(need)+" "+why, want)
	}
}

// fixedVersions is a package manager that only knows the installed versions.
type fixedVersions struct {
	Manager
	installed versions
}

func (m fixedVersions) versions(context.Context) (versions, error) { return m.installed, nil }

func TestChanged_OmitsManualUpdates(t *testing.T) {
	frozen := []model.PackageChange{{Name: "patched", From: "1", To: "2"}, {Name: "by-hand", From: "1", To: "2"}, {Name: "failed", From: "1", To: "2"}}
	installed := versions{"patched": "1", "by-hand": "2", "failed": "1"}
	p := Patch{Dir: t.TempDir(), Manager: fixedVersions{installed: installed}}
	wantEqual(t, p.notePresent(installed, frozen), nil)
	wantEqual(t, os.WriteFile(p.file("attempt.1"), nil, 0o600), nil)
	installed["patched"] = "2"
	wantEqual(t, p.notePresent(installed, frozen), nil) // the second attempt, after a power cut
	changed, err := p.Changed(t.Context(), frozen)
	wantEqual(t, err, nil)
	wantEqual(t, changed, frozen[:1])
}

func TestQuoted_NotInterpretedByShell(t *testing.T) {
	const text = `it's $(id) "x" *`
	out, err := run(t.Context(), "sh", "-c", "printf '[%s]' "+quoted([]string{text, ""}))
	wantEqual(t, err, nil)
	wantEqual(t, out, "["+text+"][]")
}

func TestQuoteCause_HidesPassword(t *testing.T) {
	got := quoteCause("Hit:1 x\nE: Failed to fetch https://user:hunter2secret@mirror.example/InRelease  401\nReading package lists...\n")
	if !strings.HasPrefix(got, "E: Failed to fetch") || strings.Contains(got, "hunter2secret") || strings.Contains(got, "Reading") {
		t.Errorf("got %q", got)
	}
}

func TestQuoteCause_SkipsWarnings(t *testing.T) {
	got := quoteCause("dpkg: warning: downgrading a from 2 to 1\ndpkg: trying script from the new package instead ...\n" +
		"dpkg: ... it looks like that went OK\nSetting up a (1) ...\ncannot migrate\ndpkg: error processing package a (--configure):\n")
	if want := "cannot migrate dpkg: error processing package a (--configure):"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
