package child

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/testrig/needs"
)

func outputOf(t *testing.T, b Bounds, script string) string {
	t.Helper()
	var out strings.Builder
	cmd := exec.CommandContext(t.Context(), "/bin/sh", "-ec", script)
	cmd.Stdout = &out
	cmd.Stderr = &out
	end, err := Start(cmd, b)
	if err != nil {
		t.Fatal(err)
	}
	defer end()
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v: %s", err, &out)
	}
	return strings.Join(strings.Fields(out.String()), " ")
}

func TestSetting_UmaskAndLimits(t *testing.T) {
	const show = "umask; ulimit -Sn; ulimit -Hn"
	before := outputOf(t, Bounds{}, show)
	s := Setting{Umask: new(0o027), Rlimits: map[string]unix.Rlimit{"nofile": {Cur: 77, Max: 99}}}
	if got := outputOf(t, Bounds{Setting: s}, show); got != "0027 77 99" {
		t.Errorf("got %s", got)
	}
	// No process may have that many files, so the hard limit stays.
	s.Rlimits["nofile"] = unix.Rlimit{Cur: 77, Max: unix.RLIM_INFINITY}
	if got, want := outputOf(t, Bounds{Setting: s}, show), "0027 77 "+strings.Fields(before)[2]; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if after := outputOf(t, Bounds{}, show); after != before {
		t.Errorf("another command had %s, and now has %s", before, after)
	}
}

func TestView_StaysPrivate(t *testing.T) {
	needs.Root(t)
	dir, secrets := t.TempDir(), t.TempDir()
	err := errors.Join(os.Chmod(filepath.Dir(dir), 0o755), os.Mkdir(dir+"/new", 0o755),
		os.WriteFile(dir+"/new/file", []byte("new\n"), 0o644), os.Symlink("old", dir+"/current"))
	if err != nil {
		t.Fatal(err)
	}
	view := View{
		{Dir: dir, Mode: 0o755, Keep: []string{"deleted", "new"}, Links: map[string]string{"current": "new"}},
		{Dir: secrets, Mode: 0o755, Secrets: map[string][]byte{"app/db": []byte("tiger\n")}, Reader: Owner{UID: 65534}},
	}
	b := Bounds{User: &syscall.Credential{Uid: 65534, Gid: 65534}, Setting: Setting{View: view}}
	script := "cat " + dir + "/current/file; cd " + secrets + "; cat app/db; stat -c %a app/db"
	if got := outputOf(t, b, script); got != "new tiger 400" {
		t.Errorf("the command sees %s", got)
	}
	if err := view.Do(func() error { _, err := os.Stat(dir + "/current/file"); return err }); err != nil {
		t.Error(err)
	}
	if got := outputOf(t, Bounds{}, "readlink "+dir+"/current; ls "+secrets); got != "old" {
		t.Errorf("the host has %s", got)
	}
}
