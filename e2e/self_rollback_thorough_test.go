//go:build thorough

package e2e

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

func TestRollback_OnFailure(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	leader := leaderOf(t, c, c.Members[0])
	check(t, c.Staged(ctx, leader, archive(t, v110)))
	check(t, c.Run(ctx, leader, `{"probation":"1s","deadline":"30s","onFailure":"rollback"}`))
	order := until(t, c, leader, "the first to be done", func(s lab.Status) bool { return len(turns(s.Transcript)) == 1 && s.InStep("done") == 1 })
	second := others(c, leader, order)
	p, _ := second.Daemon()
	check(t, syscall.Kill(p.PID, syscall.SIGSTOP))
	until(t, c, leader, "the second to fail and the first to go back", func(s lab.Status) bool {
		return s.Working == "" && len(turns(s.Transcript)) >= 1 && s.Mentions("rolling back to 1.0.0")
	})
	check(t, syscall.Kill(p.PID, syscall.SIGCONT))

	end := until(t, c, leader, "all to be back", func(s lab.Status) bool { return s.Status == "failed" })

	if end.Back != model.BackDone {
		t.Errorf("upgrade ended as %+v", end)
	}
	runs(t, c, before, v100, anyPID)
}

// others returns a member other than m that s does not show as done.
func others(c *lab.Cluster, m *lab.Member, s lab.Status) *lab.Member {
	for _, n := range s.Nodes {
		if n.Name != m.Name && n.Step != "done" {
			return c.Named(n.Name)
		}
	}
	return nil
}

// Clusters of one or two voters lose quorum at each restart, which rule S16 allows.
func TestRollback_WorksWithoutSpareVoter(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 2} {
		t.Run(strconv.Itoa(size), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, func(p *lab.Plan) { p.Size = size })
			ctx := testContext(t)
			before := must[lab.Snapshot](t)(c.Look(ctx))
			m := c.Members[0]
			check(t, c.CreateProfile(ctx, m, "kept"))
			check(t, c.Staged(ctx, m, archive(t, v110)))
			check(t, c.Run(ctx, m, `{"probation":"0s","soak":"1h"}`))
			s := until(t, c, m, "the upgrade to soak", func(s lab.Status) bool { return s.Status == "finished" })
			if s.Completed || s.WaitingFor == nil || !strings.Contains(s.WaitingFor.What, "the soak of 1h") || s.WaitingFor.Until == "" {
				t.Errorf("soak status: %+v", s)
			}

			printed := must[string](t)(c.CLI(ctx, m, "system", "upgrade", "rollback", "-o", "table"))
			back := must[lab.Status](t)(c.Status(ctx, m))

			if back.Status != "failed" || back.Back != model.BackDone || back.Outcome != model.OutcomeRolledBack ||
				!strings.Contains(printed, "rolled back to 1.0.0, as admin requested") || strings.Contains(printed, "staged 1.1.0") {
				t.Errorf("upgrade ended as %+v, with transcript %s", back, printed)
			}
			runs(t, c, before, v100, samePID)
			a, err := c.Do(ctx, m, get("/api/v3/profiles/kept?consistent=true"))
			answered(t, a, err, http.StatusOK)
		})
	}
}

func TestDeadMember_NeedsOperatorDecision(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	dead := followers(t, c)[1]
	m := allBut(c, dead)[0]
	check(t, c.Staged(ctx, m, archive(t, v110)))
	theseus := loggedIn(t, c, dead)
	check(t, dead.Stop(ctx))
	theseus("info", "get") // the CLI falls back to the other members that it remembers

	run := func(body string) lab.Answer {
		return must[lab.Answer](t)(c.Do(ctx, m, lab.Text("POST", lab.RunPath, "", body)))
	}
	refused(t, run(""), http.StatusConflict, dead.Name, "--exclude "+dead.Name, "ha remove "+dead.Name, "--await")
	refused(t, run(`{"exclude":["`+dead.Name+`"]}`), http.StatusConflict, "1 of 3 voters would be left, and a quorum is 2", dead.Name+" is down", "--ignore quorum")
	if s := must[lab.Status](t)(c.Status(ctx, m)); s.Status != "staged" {
		t.Errorf("a refused start changed the status to %s", s.Status)
	}
	check(t, c.Run(ctx, m, `{"probation":"0s","await":"1h"}`))
	s := until(t, c, m, "the others to be checked", func(s lab.Status) bool {
		return strings.Count(strings.Join(s.Transcript, "\n"), "passed its trial run") == 2
	})
	if s.WaitingFor == nil || !strings.Contains(s.WaitingFor.What, dead.Name) || s.WaitingFor.Until == "" {
		t.Errorf("waiting for %+v", s.WaitingFor)
	}
	check(t, dead.Start())
	end := followed(t, c)

	if end.Status != "finished" || !end.Completed {
		t.Errorf("upgrade ended as %+v", end)
	}
	runs(t, c, before, v110, anyPID)
}

func TestPause_ResumeSkipsDone(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	m := followers(t, c)[0]
	hook := withWebhook(t, c)
	check(t, c.Staged(ctx, m, archive(t, v110)))

	check(t, c.Run(ctx, m, `{"probation":"0s","holdAfter":1}`))
	held := until(t, c, m, "the upgrade to pause", func(s lab.Status) bool { return s.Paused != nil })
	if held.InStep("done") != 1 || held.WaitingFor == nil || !slices.Contains(held.WaitingFor.Choices, "theseus system upgrade resume") {
		t.Errorf("paused status: %+v", held)
	}
	hook.called(t)
	asked(t, c, m, resumePath)
	asked(t, c, m, pausePath)
	paused := until(t, c, m, "nobody to be out", func(s lab.Status) bool { return s.Paused != nil && s.Working == "" })
	asked(t, c, m, resumePath)
	end := followed(t, c)

	if end.Status != "finished" || !end.Completed {
		t.Errorf("upgrade ended as %+v", end)
	}
	for _, n := range paused.Nodes {
		for _, later := range end.Nodes {
			if n.ID == later.ID && n.Step == "done" && n.Attempt != later.Attempt {
				t.Errorf("%s was done, and went again", n.Name)
			}
		}
	}
	runs(t, c, before, v110, samePID)
	hook.receives(t, c, model.NoticeWaiting, model.NoticeFinished) // from the current leader
	a := must[lab.Answer](t)(c.Do(ctx, m, lab.Request{Method: "POST", Path: pausePath}))
	refused(t, a, http.StatusConflict, "only one in progress can be paused")
}
