package e2e

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// hopper upgrades Theseus or the example service through a catalog, in four consecutive upgrades (hops).
type hopper struct {
	c        *lab.Cluster
	name     string
	versions [5]string
	pack     func(hop int, bad bool) string // returns the package of versions[hop]
	runs     func(version string)           // fails unless every host is healthy on the version
	dir      string
}

func kvHopper(t *testing.T, change func(*lab.Plan)) *hopper {
	c, kv := newKV(t, change)
	h := &hopper{c: c, name: "kv", versions: [5]string{"1.0.0", "1.1.3", "1.2.2", "1.3.4", "1.4.1"}, dir: t.TempDir()}
	h.pack = func(hop int, bad bool) string {
		fault := map[bool]string{true: "exits"}[bad]
		return kvPackage(t, h.versions[hop], fault, `from: "`+h.versions[hop-1][:3]+`.x"`)
	}
	h.runs = func(version string) {
		t.Helper()
		runsKV(t, kv, slices.Repeat([]string{version}, len(c.Members))...)
	}
	return h
}

func (h *hopper) file(hop int) string { return filepath.Join(h.dir, h.name+"-"+h.versions[hop]+".zip") }

// publish builds the catalog. The hop whose number is bad gets a broken build; 0 means none.
func (h *hopper) publish(t *testing.T, bad int) {
	t.Helper()
	for hop := 1; hop < len(h.versions); hop++ {
		check(t, os.WriteFile(h.file(hop), must[[]byte](t)(os.ReadFile(h.pack(hop, hop == bad))), 0o644))
	}
	must[string](t)(lab.Output(testContext(t), "", nil, cli(t), "catalog", "build", h.dir, "--key", key(t, "release")))
}

// command returns `theseus system upgrade` with the catalog and any member as its endpoint.
func (h *hopper) command(t *testing.T, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(testContext(t), cli(t), slices.Concat([]string{"system", "upgrade"}, args, []string{"--catalog", h.dir, "--trusted-key", key(t, "release") + ".pub"})...)
	cmd.Env = h.c.Environment(h.c.Members[0])
	return cmd
}

func (h *hopper) to(hop int, more ...string) []string {
	return append([]string{"--to", h.versions[hop], "--service", h.name, "--yes", "--probation", "0s", "--soak", "0"}, more...)
}

// exits runs the command, and checks its exit code and that stderr contains words in the given order.
func (h *hopper) exits(t *testing.T, code int, args []string, words ...string) (stdout string) {
	t.Helper()
	cmd := h.command(t, args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if exit := new(exec.ExitError); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	if got := cmd.ProcessState.ExitCode(); got != code {
		t.Fatalf("%q: exit code %d, want %d\n%s%s", args, got, code, out, &stderr)
	}
	rest := stderr.String()
	for _, w := range words {
		var found bool
		if _, rest, found = strings.Cut(rest, w); !found {
			t.Fatalf("%q: stderr lacks %q, or has it too early:\n%s", args, w, &stderr)
		}
	}
	return string(out)
}

// fourHops checks that invalid commands are refused, and then runs all hops in one command.
func (h *hopper) fourHops(t *testing.T) {
	h.publish(t, 0)
	v := h.versions
	h.exits(t, 3, []string{"--to", "9.9.9", "--service", h.name, "--yes"}, "has no "+h.name+" 9.9.9")
	h.exits(t, 2, []string{"--to", v[4], "--service", h.name}, "in 4 hops", "cannot be rolled back", "--yes")
	h.exits(t, 6, []string{"catalog:" + h.name}, "theseus system upgrade --to "+v[4])
	check(t, os.Truncate(h.file(4), 100))
	h.exits(t, 6, h.to(4), "nothing was changed", "changed or damaged")
	if a := must[lab.Answer](t)(h.c.Do(testContext(t), h.c.Members[0], get(lab.StatusPath))); a.Status != 404 {
		t.Fatalf("a refused command left an upgrade: %s", a.Body)
	}

	h.publish(t, 0)
	out := h.exits(t, 0, h.to(4, "--format", "json", "--throttle", "5"), "4. "+v[3]+" -> "+v[4], "verified "+h.name+"-"+v[4],
		"verified the cluster before the first hop", "hop 1 of 4", "--throttle does not apply", "verified the cluster on "+v[1], "hop 2 of 4", "hop 3 of 4", "hop 4 of 4", "verified the cluster on "+v[4])
	var last struct{ Params lab.Status }
	if check(t, json.Unmarshal([]byte(out), &last)); last.Params.To != v[4] || last.Params.From != v[3] {
		t.Errorf("stdout is not the state of the last hop: %s", out)
	}
	h.runs(v[4])
	statusWhen(t, h.c, h.c.Members[0], "the completion", func(s lab.Status) bool { return s.Completed })
	h.exits(t, 0, h.to(4), "runs "+h.name+" "+v[4]+" already")
	h.exits(t, 6, h.to(2), "downgrade")
}

func TestHops_ServiceUpgradedThroughSeveralVersions(t *testing.T) {
	t.Parallel()
	kvHopper(t, single).fourHops(t)
}
