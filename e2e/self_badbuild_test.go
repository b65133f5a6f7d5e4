package e2e

import (
	"maps"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
)

// caps are the file capabilities that tests set on binaries.
const caps = "cap_net_bind_service,cap_setfcap=ep"

// setcap gives a member's binary the capabilities in text.
func setcap(text string) func(*lab.Member) error {
	return func(m *lab.Member) error {
		if out, err := exec.Command("setcap", text, m.Binary()).CombinedOutput(); err != nil {
			return &lab.CommandError{Command: "setcap " + text, Err: err, Stderr: string(out)}
		}
		return nil
	}
}

// faults maps each fault to its expected failure reason. Builds with these faults pass their self-check, and
// fail later.
var faults = map[string]string{
	"exit":       "died 3 times",
	"exit-early": "died 3 times",
	"segv":       "died 3 times",
	"panic":      "died 3 times",
	"hang-early": "it sent no heartbeat after its start",
	"hang-late":  "stopped sending heartbeats while serving",
}

func TestBadBuild_Reverted(t *testing.T) {
	t.Parallel()
	kinds := slices.Sorted(maps.Keys(faults))
	seed(t).Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
	for _, fault := range kinds[:badBuilds] {
		reason := faults[fault]
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, func(p *lab.Plan) { p.Prepare = setcap(caps) })
			ctx := testContext(t)
			before := must[lab.Snapshot](t)(c.Look(ctx))
			had := capabilities(t, c)
			bad := lab.Build{Version: "1.1.0", Fault: fault}
			archive(t, bad) // build it before the load starts
			load := must[*lab.Load](t)(c.StartLoad(ctx, loadPace))

			end := upgraded(t, c, bad, endless)

			checkReverted(t, c, end, reason)
			tallies := load.Stop()
			if fault == "exit-early" && tallies.Failed() > 0 {
				t.Errorf("requests failed, though the reverted build served none: %v", tallies.Failures())
			}
			if err := load.Lost(ctx, c.Members[0]); err != nil {
				t.Error(err)
			}
			runs(t, c, before, v100, anyPID)
			if diff := cmp.Diff(had, capabilities(t, c)); diff != "" {
				t.Errorf("capabilities are not as before: %s", diff)
			}
			a := must[lab.Answer](t)(c.Do(ctx, c.Members[0], lab.Request{Method: "POST", Path: lab.RunPath}))
			refused(t, a, http.StatusConflict, "failed before")
		})
	}
}

// checkReverted checks that the upgrade failed with one member reverted for reason, that the failure names
// the member, and that all members accept writes again.
func checkReverted(t *testing.T, c *lab.Cluster, end lab.Status, reason string) {
	t.Helper()
	ctx := testContext(t)
	if end.Status != "failed" || end.InStep("reverted") != 1 {
		t.Errorf("the upgrade ended %+v", end)
	}
	for _, n := range end.Nodes {
		if n.Step == "reverted" && !(strings.Contains(end.Final, n.Name) && strings.Contains(end.Final, reason)) {
			t.Errorf("the final message %q lacks %s and %q", end.Final, n.Name, reason)
		}
	}
	t.Logf("%s after it left, that is put back", moment(t, end, ": reverted").Sub(moment(t, end, ": restarting (")))
	for _, m := range c.Members {
		check(t, m.AwaitReady(ctx))
		check(t, c.CreateProfile(ctx, m, "after-"+m.Name))
	}
	checkMetrics(t, c, end, c.Members...)
}

// moment returns the time of the first transcript line that contains what.
func moment(t *testing.T, s lab.Status, what string) time.Time {
	t.Helper()
	for _, line := range s.Transcript {
		if strings.Contains(line, what) {
			stamp, _, _ := strings.Cut(line, " ")
			return must[time.Time](t)(time.Parse(time.RFC3339Nano, stamp))
		}
	}
	t.Fatalf("the transcript lacks %q", what)
	return time.Time{}
}

func capabilities(t *testing.T, c *lab.Cluster) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, m := range c.Members {
		all[m.Name] = must[string](t)(m.Capabilities(t.Context()))
		if all[m.Name] == "" {
			t.Fatalf("the binary of %s has no capabilities", m.Name)
		}
	}
	return all
}
