package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// stamps returns the times of the transcript lines that contain what.
func stamps(t *testing.T, s lab.Status, what string) (all []time.Time) {
	t.Helper()
	for _, line := range s.Transcript {
		if stamp, text, _ := strings.Cut(line, " "); strings.Contains(text, what) {
			all = append(all, must[time.Time](t)(time.Parse(time.RFC3339, stamp)))
		}
	}
	return all
}

func TestSchedule_WindowAndHistory(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	m := followers(t, c)[0]
	bad := upgraded(t, c, lab.Build{Version: "1.1.0", Fault: "badstate"}, quick)
	a, err := c.Unstage(ctx, m)
	answered(t, a, err, http.StatusOK)
	check(t, c.Staged(ctx, m, archive(t, v110)))
	now := time.Now().UTC().Truncate(time.Second) // windows have a resolution of one second
	closes, opens := now.Add(4*time.Second), now.Add(7*time.Second)
	window := between(now, closes) + ";" + between(opens, opens.Add(time.Hour))

	check(t, c.Run(ctx, m, fmt.Sprintf(`{"probation":"2s","window":%q}`, window))) // the first window is too short for three members
	end := followed(t, c)

	if end.Status != "finished" {
		t.Errorf("the upgrade ended %+v", end)
	}
	for _, n := range end.Nodes {
		if n.Step != "done" || n.Attempt != 1 {
			t.Errorf("%s is %s after %d attempts", n.Name, n.Step, n.Attempt)
		}
	}
	turns := stamps(t, end, ": turn granted")
	const stampLag = time.Second // between reading the clock and writing the timestamp
	if slices.ContainsFunc(turns, func(at time.Time) bool { return at.After(closes.Add(stampLag)) && at.Before(opens) }) {
		t.Errorf("closed from %s to %s, and turns were given at %v", closes, opens, turns)
	}
	if len(turns) != 3 || turns[2].Before(opens) {
		t.Errorf("the window opens again at %s, turns were given at %v", opens, turns)
	}
	history(t, c, bad, end)
}

func between(from, to time.Time) string {
	return from.Format(time.TimeOnly) + "-" + to.Format(time.TimeOnly)
}

// history checks that the API and the CLI list both upgrades in full, newest first.
func history(t *testing.T, c *lab.Cluster, first, second lab.Status) {
	t.Helper()
	type past struct {
		ID         string   `json:"id"`
		Status     string   `json:"status"`
		Final      string   `json:"final-state"`
		Took       string   `json:"took"`
		Completed  bool     `json:"completed"`
		Transcript []string `json:"transcript"`
		Members    []struct {
			Name string `json:"name"`
			Out  string `json:"out"`
		} `json:"members"`
	}
	ctx := testContext(t)
	const path = "/api/v3/system/upgrade/history"
	var all []past
	check(t, c.Get(ctx, c.Members[1], path+"?consistent=true", &all))
	if len(all) != 2 || all[0].Status != "finished" || !all[0].Completed || all[1].Status != "failed" || all[1].Final != first.Final {
		t.Fatalf("the history is %+v", all)
	}
	var one past
	check(t, c.Get(ctx, c.Members[2], path+"/"+all[0].ID+"?consistent=true", &one))
	if !slices.Equal(one.Transcript, second.Transcript) || len(one.Members) != 3 || one.Took != all[0].Took {
		t.Errorf("last history entry: %+v", one)
	}
	for _, m := range one.Members {
		if out, err := time.ParseDuration(m.Out); err != nil || out < 2*time.Second {
			t.Errorf("%s was out for %q, which is less than its probation", m.Name, m.Out)
		}
	}
	refused(t, must[lab.Answer](t)(c.Do(ctx, c.Members[0], get(path+"/nosuch"))), http.StatusNotFound, "nosuch")
	shown := must[string](t)(c.CLI(ctx, c.Members[0], "system", "upgrade", "history", all[1].ID, "-o", "table"))
	if !strings.Contains(shown, first.Final) {
		t.Errorf("history shows\n%s", shown)
	}
	checkUpgradeData(t, c, path+"/"+all[0].ID+"/transcript")
}

// checkUpgradeData checks the machine-readable results of a successful upgrade: the members' final states and the
// estimate for the next one.
func checkUpgradeData(t *testing.T, c *lab.Cluster, path string) {
	t.Helper()
	var lines []struct{ Kind, Member, Step, Phase, Leader string }
	check(t, c.Get(testContext(t), c.Members[1], path, &lines))
	steps := map[string]string{}
	for _, l := range lines {
		steps[l.Member] = l.Step
	}
	if last := lines[len(lines)-1]; len(steps) != 4 || last.Phase != "finished" || last.Leader == "" {
		t.Errorf("the last line is %+v, with members at %v", last, steps)
	}
	for name, step := range steps {
		if name != "" && step != "done" {
			t.Errorf("%s is %q at the end", name, step)
		}
	}
	var plan model.Plan
	check(t, c.Get(testContext(t), c.Members[1], "/api/v3/system/upgrade/plan?to=1.2.0&known=1.2.0", &plan))
	for _, s := range plan.Steps {
		if took, err := time.ParseDuration(s.Takes); err != nil || took <= 0 || took > time.Hour {
			t.Errorf("%s is expected to take %q", s.Step, s.Takes)
		}
	}
	if t.Logf("%+v", plan.Steps); len(plan.Steps) != 4 {
		t.Errorf("the plan is %+v", plan)
	}
}
