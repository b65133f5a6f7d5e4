package main

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/needs"
)

func owndebWrite(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
}

const settings = "Conffiles:\n /etc/theseus/config.yaml 0123456789abcdef0123456789abcdef"

func owndebEntry(status, version, more string) string {
	return fmt.Sprintf("Package: theseus\nStatus: %s\nArchitecture: all\nVersion: %s\n%s\n\n", status, version, more)
}

func TestWatch_ReportsWhenAptCouldReplaceTheseus(t *testing.T) {
	const installed, other = "install ok installed", "Package: zsh\nStatus: install ok installed\nVersion: 5.9-4\n\n"
	var log bytes.Buffer
	w := ownDebWatch{Root: t.TempDir(), Log: slog.New(slog.NewTextHandler(&log, nil))}
	if got := w.Issues(); got != nil {
		t.Errorf("without dpkg: %q", got)
	}
	for _, c := range []struct{ name, entry, want string }{
		{"no package", "", ""},
		{"without an epoch", owndebEntry(installed, "1.3.0-1", settings), debExposed},
		{"replaced", owndebEntry(installed, "3.3.0-14", settings+" obsolete"), debReplaced},
		{"with an epoch", owndebEntry(installed, "1:1.4.0-1", settings), ""},
		{"downgraded", owndebEntry(installed, "1.3.0-1", settings+"\n /etc/apt/preferences.d/theseus 0123 obsolete"), ""},
		{"held", owndebEntry("hold ok installed", "1.3.0-1", settings), ""},
		{"removed", owndebEntry("deinstall ok config-files", "1.3.0-1", settings), ""},
		{"only Debian's", owndebEntry(installed, "3.3.0-14", "Section: science"), ""},
	} {
		owndebWrite(t, w.Root+"/var/lib/dpkg/status", c.entry+other)
		w.Issues()
		if got := strings.Join(w.Issues(), ""); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
	if got := strings.Count(log.String(), "level=WARN"); got != 2 {
		t.Errorf("want each warning once in the log:\n%s", &log)
	}
}

// The test runs apt against a repository that offers another package named theseus. Either the epoch or the
// pin alone must keep ours installed.
func TestDeb_AptKeepsOurPackage(t *testing.T) {
	config, err := os.ReadFile("../../deploy/package/nfpm.yaml")
	pin, pinErr := os.ReadFile("../../deploy/package/deb/preferences")
	epoch := regexp.MustCompile(`(?m)^epoch: "(\d+)"$`).FindSubmatch(config)
	if err := errors.Join(err, pinErr); err != nil || epoch == nil {
		t.Fatalf("the deb needs an epoch and a pin: %v", err)
	}
	ours := owndebEntry("install ok installed", string(epoch[1])+":1.4.0-1", "Section: admin")
	for _, c := range []struct {
		name, status, pin, origin, offered string
		installs                           bool
	}{
		{"neither", owndebEntry("install ok installed", "1.3.0-1", "Section: admin"), "", "Debian", "3.3.0-14", true},
		{"epoch", ours, "", "Debian", "3.3.0-14", false},
		{"pin after a removal", "", string(pin), "mirror", "3.3.0-14", false},
		{"pin against an epoch", ours, string(pin), "Debian", "2:3.3.0-14", false},
		{"own repository", ours, string(pin), "mirror", "1:1.5.0-1", true},
	} {
		root := t.TempDir()
		owndebWrite(t, root+"/apt.conf", fmt.Sprintf("Dir %q; Dir::State::status %q; Dir::Cache \"\";\n", root, root+"/status"))
		owndebWrite(t, root+"/status", c.status)
		owndebWrite(t, root+"/etc/apt/preferences.d/theseus", c.pin)
		owndebWrite(t, root+"/etc/apt/sources.list", "deb [trusted=yes] file:/repo ./\n")
		owndebWrite(t, root+"/var/lib/apt/lists/_repo_._Release", "Origin: "+c.origin+"\n")
		owndebWrite(t, root+"/var/lib/apt/lists/_repo_._Packages", "Package: theseus\nArchitecture: all\nVersion: "+c.offered+"\nFilename: theseus.deb\nSize: 1\n\n")
		needs.Program(t, "apt-get")
		apt := exec.Command("apt-get", "--simulate", "install", "theseus")
		apt.Env = append(os.Environ(), "LC_ALL=C", "APT_CONFIG="+root+"/apt.conf")
		out, err := apt.CombinedOutput()
		kept := bytes.Contains(out, []byte("already the newest")) || bytes.Contains(out, []byte("no installation candidate"))
		if bytes.Contains(out, []byte("Inst theseus")) != c.installs || kept == c.installs {
			t.Errorf("%s: %v\n%s", c.name, err, out)
		}
	}
}
