package binary

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestSwap_KeepsCapabilities(t *testing.T) {
	m := newMember(t, nobody, bothCaps)
	pid, _, before := m.identity()
	next := m.extract("good 2")
	m.arm(1, next)
	m.swap("swap")
	got, after := m.awaitImage(next)
	if got != pid || after != before {
		t.Errorf("pid %d, CapEff %s; before %d, %s", got, after, pid, before)
	}
	if caps := getcap(t, m.path); caps != bothCaps {
		t.Errorf("capabilities are %q, want %q", caps, bothCaps)
	}
}

// The fake sudo has CAP_SETFCAP and passes it on to setcap.
func TestExtract_SetcapThroughSudo(t *testing.T) {
	const caps = "cap_net_bind_service=ep"
	p := newTestDirs(t, nobody)
	path := p.put(t, "theseusd", "good 1", caps)
	from := p.put(t, "from", "good 2", "")
	p.put(t, "sudo", "", "cap_setfcap=ep")
	cmd := p.command(path, "extract", from)
	cmd.Env = []string{"PATH=" + p.bin + ":/usr/sbin:/sbin:/usr/bin:/bin"}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	next := (&Own{Path: path}).Next(image(t, from))
	if got := getcap(t, next); got != caps {
		t.Errorf("capabilities are %q, want %q", got, caps)
	}
}

func TestPrerequisites_CannotSetcap(t *testing.T) {
	p := newTestDirs(t, nobody)
	path := p.put(t, "theseusd", "good 1", "cap_net_bind_service=ep")
	found := p.prerequisites(t, path)
	if len(found) != 1 || found[0].Name != "capabilities restorable" {
		t.Fatalf("found %v", found)
	}
	for _, want := range []string{"setcap cap_net_bind_service,cap_setfcap=ep " + path, "sudo -n setcap", "by hand"} {
		if !strings.Contains(found[0].Remedy, want) {
			t.Errorf("the remedy does not say %q: %s", want, found[0].Remedy)
		}
	}
	if left := listing(t, p.bin); len(left) != 2 { // the binary and its owner record
		t.Errorf("leftover files: %v", left)
	}
}

// Each advised line is pasted into a shell, for a path that needs quotes.
func TestPrerequisites_SetcapAdviceRuns(t *testing.T) {
	for _, caps := range []string{"cap_net_bind_service,cap_net_raw=+eip", "cap_net_raw=ep cap_net_bind_service=eip"} {
		p := newTestDirs(t, nobody)
		path := p.put(t, "theseusd's $copy", "good 1", caps)
		before := getcap(t, path)
		found := p.prerequisites(t, path)
		if len(found) != 1 {
			t.Fatalf("found %v", found)
		}
		var results []string
		for _, line := range regexp.MustCompile("`(setcap [^`]*)`").FindAllStringSubmatch(found[0].Remedy, -1) {
			if out, err := exec.Command("sh", "-c", line[1]).CombinedOutput(); err != nil {
				t.Fatalf("%s: %v: %s", line[1], err, out)
			}
			results = append(results, getcap(t, path))
		}
		if len(results) != 3 {
			t.Fatalf("want three lines: %s", found[0].Remedy)
		}
		if results[0] != "" || results[1] != before || !strings.Contains(results[2], "cap_setfcap") {
			t.Errorf("the lines give %q, want none, then %q, and cap_setfcap last", results, before)
		}
		if left := p.prerequisites(t, path); len(left) > 0 {
			t.Errorf("after the last line: %v", left)
		}
	}
}

// The manual's sudoers rule must cover each file that gets the binary's capabilities.
func TestSudoersRule_CoversSidecars(t *testing.T) {
	page, err := os.ReadFile("../../../docs/manual-upgrade.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(page), "NOPASSWD: /usr/sbin/setcap ")
	if !found {
		t.Fatal("the manual has no rule")
	}
	pattern, _, _ := strings.Cut(rest, "\n")
	rule := regexp.MustCompilePOSIX(pattern)
	files := Sidecars{Executable: filepath.Join(t.TempDir(), "theseusd")}
	part, err := files.Temp(nil)
	if err != nil {
		t.Fatal(err)
	}
	for path, allowed := range map[string]bool{
		part: true, files.Next("sha256:0123456789abcdef"): true, files.Path("part-previous"): true,
		files.Path("part-restore"): true, files.Executable: false, part + " cap_net_raw=ep other": false,
	} {
		if args := "cap_net_bind_service=ep /opt/theseus/bin/" + filepath.Base(path); rule.MatchString(args) != allowed {
			t.Errorf("%s: allowed is not %t", args, allowed)
		}
	}
}

func (p testDirs) prerequisites(t *testing.T, path string) (found []Finding) {
	t.Helper()
	if err := json.Unmarshal([]byte(p.output(t, path, "prerequisites", p.data)), &found); err != nil {
		t.Fatal(err)
	}
	return found
}

// By default, Go prints no traceback in a program with file capabilities.
func TestTraceback_WithCapabilities(t *testing.T) {
	p := newTestDirs(t, nobody)
	path := p.put(t, "theseusd", "", "cap_net_bind_service=ep")
	for _, one := range []struct {
		arg   string
		shown bool
	}{{"panic", true}, {"panic-quietly", false}} {
		out, err := p.command(path, one.arg).CombinedOutput()
		if err == nil || strings.Contains(string(out), "goroutine 1") != one.shown {
			t.Errorf("%s: %v: %s", one.arg, err, out)
		}
	}
}
