//go:build thorough

package e2e

import (
	"bufio"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/model"
)

func theseusHopper(t *testing.T, change func(*lab.Plan)) *hopper {
	h := &hopper{name: "theseus", versions: [5]string{"3.0.5", "3.1.3", "3.2.2", "3.3.4", "3.4.1"}, dir: t.TempDir()}
	h.c = newCluster(t, func(p *lab.Plan) {
		if p.Bin = binaries(t, lab.Build{Version: h.versions[0]}); change != nil {
			change(p)
		}
	})
	h.pack = func(hop int, bad bool) string {
		return archive(t, lab.Build{Version: h.versions[hop], Fault: map[bool]string{true: "panic"}[bad]})
	}
	h.runs = func(version string) {
		t.Helper()
		for _, m := range h.c.Members {
			check(t, m.AwaitReady(testContext(t)))
			var info model.Info
			if check(t, h.c.Get(testContext(t), m, "/api/v3/info", &info)); info.Version != version {
				t.Fatalf("%s runs %s, want %s", m.Name, info.Version, version)
			}
		}
	}
	return h
}

func forEachHopper(t *testing.T, change func(*lab.Plan), test func(*hopper, *testing.T)) {
	t.Parallel()
	t.Run("theseus", func(t *testing.T) { test(theseusHopper(t, change), t) })
	t.Run("kv", func(t *testing.T) { test(kvHopper(t, change), t) })
}

func TestHops_ClusterOfThreeMembers(t *testing.T) { forEachHopper(t, nil, (*hopper).fourHops) }

func TestHops_CLIKilledThenHopFails(t *testing.T) {
	forEachHopper(t, nil, func(h *hopper, t *testing.T) {
		ctx, v, m := testContext(t), h.versions, h.c.Members[0]
		h.publish(t, 3)
		args := h.to(4, "--probation", "3s")
		cmd := h.command(t, args...)
		out, err := cmd.StdoutPipe()
		check(t, err)
		cmd.Stderr = cmd.Stdout
		check(t, cmd.Start())
		second := false
		for lines := bufio.NewScanner(out); lines.Scan() && !(second && strings.HasSuffix(lines.Text(), ": draining")); {
			t.Log(lines.Text())
			second = second || strings.HasPrefix(lines.Text(), "hop 2 of 4")
		}
		check(t, cmd.Process.Kill())
		cmd.Wait() // the error only says that the command was killed
		leader := must[*lab.Member](t)(h.c.Leader(ctx, m))
		if s := must[lab.Status](t)(h.c.UpToDate(ctx, leader)); s.To != v[2] || s.Status != "working" {
			t.Fatalf("the command was not killed in the second hop: %+v", s)
		}
		check(t, leader.Kill(ctx))
		check(t, leader.Start())
		endsAs(t, statusWhen(t, h.c, m, "the end of the second hop", func(s lab.Status) bool { return s.Completed || s.Status == "failed" }), model.OutcomeCompleted)

		h.exits(t, 7, args, "in 2 hops", "verified the cluster before the first hop", "stopped in hop 1 of 2", "--force")
		h.runs(v[2])
		h.exits(t, 6, args, "(failed; it will be resumed)", "--force")

		h.publish(t, 0)
		h.exits(t, 6, args, "unstage")
		unstageNow(t, h.c) // the checks report the failed upgrade until it is unstaged
		must[string](t)(h.c.CLI(ctx, m, "system", "upgrade", "verify"))
		h.exits(t, 0, h.to(4), "hop 2 of 2")
		h.runs(v[4])
	})
}

// The command resumes from a hop that is staged, held, soaking or running.
func TestHops_Resume(t *testing.T) {
	forEachHopper(t, single, func(h *hopper, t *testing.T) {
		ctx, v, m := testContext(t), h.versions, h.c.Members[0]
		h.publish(t, 0)
		to := func(hop int, more ...string) []string {
			return append([]string{"--to", v[hop], "--service", h.name, "--yes", "--probation", "0s"}, more...)
		}
		check(t, h.c.Staged(ctx, m, h.file(1)))
		h.exits(t, 6, to(4, "--hold"), "(staged; it will be resumed)", "verified the cluster on "+v[1], "theseus system upgrade complete")
		h.exits(t, 0, to(2, "--soak", "1h"), "(finished; it will be resumed)", "completed "+v[1], "hop 2 of 2",
			"you can roll it back")
		h.exits(t, 124, to(4, "--soak", "1h", "--max-wait", "3s"))
		if s := must[lab.Status](t)(h.c.UpToDate(ctx, m)); s.To != v[2] || s.Outcome != model.OutcomeSoaking {
			t.Fatalf("the soak was cut short: %+v", s)
		}
		answered(t, steer(t, h.c, "complete", ""), nil, 200)
		check(t, h.c.Staged(ctx, m, h.file(3)))
		check(t, h.c.Run(ctx, m, `{"probation":"5s","soak":"8s"}`))
		check(t, m.AwaitReady(ctx))
		h.exits(t, 0, to(4, "--soak", "1s"), "hop 2 of 2")
		h.runs(v[4])
	})
}

// If --hold stopped the last hop, the same command without --hold completes it.
func TestHops_RerunCompletesHeldLastHop(t *testing.T) {
	t.Parallel()
	h := kvHopper(t, single)
	h.publish(t, 0)
	to := []string{"--to", h.versions[1], "--service", h.name, "--yes", "--probation", "0s"}
	for range 2 {
		h.exits(t, 0, append(to, "--hold"), "completion is on hold")
	}
	h.exits(t, 0, to, "--hold keeps it on hold", "completed "+h.versions[1]+": it cannot be rolled back")
}

// A released CLI reads an index of Theseus packages, and one that also lists a service.
func TestRelease_Catalog(t *testing.T) {
	t.Parallel()
	r := released.Newest()
	dir, old := newCatalog(t), filepath.Join(binaries(t, buildOf(r, "1.0.0")), "theseus")
	show := []string{"catalog", "item", "show", "theseus", "--catalog", dir, "--trusted-key", key(t, "release") + ".pub"}
	must[string](t)(lab.Output(testContext(t), "", nil, old, show...))
	check(t, lab.CopyFile(kvPackage(t, "1.1.0", ""), filepath.Join(dir, "kv.zip")))
	must[string](t)(lab.Output(testContext(t), "", nil, cli(t), "catalog", "build", dir, "--key", key(t, "release")))
	must[string](t)(lab.Output(testContext(t), "", nil, old, show...))
}
