package binary

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/needs"
)

// bind bind-mounts from at to with these options until the test ends.
func bind(t *testing.T, from, to string, options ...string) {
	t.Helper()
	needs.Root(t)
	for _, o := range append([]string{"bind"}, options...) {
		if out, err := exec.Command("mount", "-o", o, from, to).CombinedOutput(); err != nil {
			t.Fatalf("this test needs root and mount: %v: %s", err, out)
		}
		if o == "bind" {
			t.Cleanup(func() { exec.Command("umount", to).Run() })
		}
	}
}

// findings returns the running daemon's prerequisite findings.
func (m *member) findings() (found []Finding) {
	m.t.Helper()
	if err := json.Unmarshal([]byte(m.must("prerequisites")), &found); err != nil {
		m.t.Fatal(err)
	}
	return found
}

func TestPrerequisites_ReadOnlyMount(t *testing.T) {
	p := newTestDirs(t, nobody)
	path := p.put(t, "theseusd", "good 1", "")
	bind(t, p.bin, p.bin, "remount,bind,ro")
	found := p.prerequisites(t, path)
	if len(found) != 2 || found[0].Name != "binary writable" || found[1].Name != "directory writable" {
		t.Fatalf("found %v", found)
	}
	for _, f := range found {
		if !strings.Contains(f.What, "read-only") || !strings.Contains(f.Remedy, "mount the file system writable") {
			t.Errorf("finding = %v", f)
		}
	}
}

func TestIssues_BinaryDeleted(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	if found, issues := m.findings(), m.must("issues"); len(found) != 0 || issues != "null" {
		t.Fatalf("healthy member has findings %v, issues %s", found, issues)
	}
	if err := os.Remove(m.path); err != nil {
		t.Fatal(err)
	}
	if found := m.findings(); len(found) != 1 || found[0].Name != "own binary found" || found[0].Remedy == "" {
		t.Errorf("found %v", found)
	}
	if issues := m.must("issues"); !strings.Contains(issues, m.path+" was deleted") {
		t.Errorf("issues = %s", issues)
	}
}

// A package manager replaces the file without its capabilities.
func TestIssues_BinaryReplaced(t *testing.T) {
	m := newMember(t, os.Geteuid(), bothCaps)
	replace := func(variant, caps string) string {
		t.Helper()
		other := m.put(t, "other", variant, caps)
		if err := os.Rename(other, m.path); err != nil {
			t.Fatal(err)
		}
		return image(t, m.path)
	}
	wantIssues := func(want ...string) {
		t.Helper()
		issues := m.must("issues")
		for _, w := range want {
			if !strings.Contains(issues, w) {
				t.Errorf("issues = %s, want %q", issues, w)
			}
		}
	}
	wantIssues("null")

	other := replace("good 2", bothCaps)
	wantIssues("was replaced while it runs", other, m.own.Image)
	if found := m.findings(); len(found) != 0 {
		t.Errorf("with the same capabilities it found %v", found)
	}

	replace("good 3", "")
	found := m.findings()
	if len(found) != 1 || found[0].Name != "binary as it runs" || !strings.Contains(found[0].What, `capabilities ""`) {
		t.Errorf("without capabilities it found %v", found)
	}

	replace("good 1", bothCaps)
	wantIssues("null")
}

func TestPrerequisites_Symlink(t *testing.T) {
	p := newTestDirs(t, nobody)
	p.put(t, "theseusd-1.0.0", "good 1", bothCaps)
	link := filepath.Join(p.bin, "theseusd")
	if err := os.Symlink("theseusd-1.0.0", link); err != nil {
		t.Fatal(err)
	}
	if found := p.prerequisites(t, link); len(found) != 0 {
		t.Errorf("found %v", found)
	}
}

func TestPrerequisites_PID1(t *testing.T) {
	found := checkPID1("/theseusd", 1)
	if len(found) != 1 || !strings.Contains(found[0].Remedy, "one member at a time") {
		t.Errorf("found %v", found)
	}
	if found := checkPID1("/theseusd", 2); len(found) != 0 {
		t.Errorf("found %v", found)
	}
}
