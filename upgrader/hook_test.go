package upgrader

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/self"
)

// script writes an executable shell script.
func script(t *testing.T, text string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "hook")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

// recordingHook returns a hook that appends its environment to a file, and that file.
func recordingHook(t *testing.T) (hook, file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "told")
	return script(t, fmt.Sprintf(`env | grep -v '^PWD=\|^SHLVL=\|^_=\|^OLDPWD=' | sort | tr '\n' ' ' >>%s; echo >>%s`, file, file)), file
}

func linesOf(t *testing.T, file string) []string {
	t.Helper()
	raw, err := os.ReadFile(file)
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(raw)), "\n")
}

// endTurn moves n1's turn through the intermediate steps, and then to the final step.
func endTurn(c *fleet, to model.Step, steps ...model.Step) {
	for i, step := range append(steps, to) {
		if i > 0 {
			c.done(fsm.OpTurnStep, fsm.TurnStep{ID: stagedID, Member: "n1", Attempt: 1, From: steps[i-1], To: step})
		}
	}
}

func TestHooks_RunOncePerTurn(t *testing.T) {
	c, process := draining(t, model.Options{}, "n1", "n2", "n3")
	u := c.members["n1"].up
	recorder, file := recordingHook(t)
	t.Setenv("LEAKED", "a secret of the daemon's")
	u.Daemon.Hooks.HookPaths = self.HookPaths{Drain: recorder, Post: recorder}
	turn := "PATH=" + os.Getenv("PATH") + " THESEUS_FROM=1.0.0 THESEUS_HOOK=%s THESEUS_MEMBER=name-of-n1 THESEUS_TO=1.1.0"
	u.Daemon.Hooks.Self.Name, u.Daemon.Hooks.Self.Version = "name-of-n1", "1.0.0"

	if err := u.Daemon.Turn.Drain(t.Context(), c.look("n1"), c.look("n1").Default()); err != nil {
		t.Fatal(err)
	}
	if step := c.look("n1").Default().Member("n1").Step; step != model.StepDraining || process.lame {
		t.Errorf("after the drain hook: step %s, lame duck: %t", step, process.lame)
	}
	if acted, err := u.Daemon.Hooks.AfterTurn(t.Context(), c.look("n1")); acted || err != nil {
		t.Errorf("the post hook ran during the drain: %v", err)
	}
	if err := checkHealth(t, u); err != nil {
		t.Errorf("unhealthy during the drain: %v", err)
	}
	if err := u.Daemon.Turn.Drain(t.Context(), c.look("n1"), c.look("n1").Default()); err != nil {
		t.Fatal(err)
	}
	endTurn(c, model.StepDone, model.StepLeaving, model.StepProbation)
	if err := checkHealth(t, u); model.KindOf(err) != model.Unavailable {
		t.Errorf("health before the post hook: %v, want Unavailable", err)
	}
	u.Daemon.Hooks = &self.Hooks{Node: u.Node, HookPaths: u.Daemon.Hooks.HookPaths} // as after a restart
	u.Daemon.Hooks.Self.Version = "1.1.0"
	for range 3 {
		if _, err := u.Daemon.Hooks.AfterTurn(t.Context(), c.look("n1")); err != nil {
			t.Fatal(err)
		}
	}
	if err := checkHealth(t, u); err != nil {
		t.Errorf("unhealthy after the post hook: %v", err)
	}
	want := []string{fmt.Sprintf(turn, "drain"), fmt.Sprintf(turn, "post")}
	if diff := cmp.Diff(want, trimmed(linesOf(t, file))); diff != "" {
		t.Errorf("hook environments: %s", diff)
	}
}

// checkHealth checks a member's health while its loop keeps running.
func checkHealth(t *testing.T, u *Upgrader) error {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-u.loop.Woken():
				u.loop.Pass()
			}
		}
	}()
	_, err := u.health(ctx)
	return err
}

func trimmed(lines []string) (all []string) {
	for _, l := range lines {
		all = append(all, strings.TrimSpace(l))
	}
	return all
}

func TestDrainHook_Failure(t *testing.T) {
	c, process := draining(t, model.Options{}, "n1", "n2", "n3")
	u := c.members["n1"].up
	recorder, file := recordingHook(t)
	var rested []int
	u.Daemon.Hooks.HookPaths = self.HookPaths{Drain: script(t, `echo "the balancer says"; echo no >&2; exit 3`), Post: recorder}
	u.Daemon.Hooks.Rest = func(failures int) time.Duration { rested = append(rested, failures); return 0 }

	for attempt := 1; attempt <= rollout.Attempts; attempt++ {
		if attempt > 1 {
			c.done(fsm.OpTurnGrant, fsm.TurnRef{ID: stagedID, Member: "n1", Attempt: attempt})
			c.done(fsm.OpTurnClaim, fsm.TurnClaim{ID: stagedID, Member: "n1", Attempt: attempt})
			c.done(fsm.OpTurnStep, fsm.TurnStep{ID: stagedID, Member: "n1", Attempt: attempt, From: model.StepClaimed, To: model.StepDraining})
		}
		if err := u.Daemon.Turn.Drain(t.Context(), c.look("n1"), c.look("n1").Default()); err != nil {
			t.Fatal(err)
		}
		want := model.StepWaiting
		if attempt == rollout.Attempts {
			want = model.StepFailed
		}
		row := c.look("n1").Default().Member("n1")
		reason := "drain hook " + u.Daemon.Hooks.Drain + ": exit status 3: the balancer says no"
		if row.Step != want || row.Reason != reason || process.lame {
			t.Errorf("attempt %d: step %s, reason %q, lame duck: %t", attempt, row.Step, row.Reason, process.lame)
		}
		if _, err := u.Daemon.Hooks.AfterTurn(t.Context(), c.look("n1")); err != nil {
			t.Fatal(err)
		}
	}
	if got := linesOf(t, file); len(got) != rollout.Attempts {
		t.Errorf("post hook runs: %q", got)
	}
	if diff := cmp.Diff([]int{1, 2}, rested); diff != "" {
		t.Errorf("retry delays: %s", diff)
	}
}

func TestPostHook_FailureIsOnlyLogged(t *testing.T) {
	c, _ := draining(t, model.Options{}, "n1", "n2", "n3")
	u := c.members["n1"].up
	u.Daemon.Hooks.HookPaths = self.HookPaths{Post: script(t, `echo no >&2; exit 1`)}
	for range 2 {
		if _, err := u.Daemon.Hooks.BeforeDrain(t.Context(), c.look("n1").Default()); err != nil {
			t.Fatal(err)
		}
	}
	endTurn(c, model.StepDone, model.StepDraining, model.StepLeaving, model.StepProbation)
	for range 2 {
		if _, err := u.Daemon.Hooks.AfterTurn(t.Context(), c.look("n1")); err != nil {
			t.Fatal(err)
		}
	}
	up := c.look("n1").Default()
	got := lists.Without(up.Transcript, func(l string) bool { return !strings.Contains(l, "post hook") })
	if len(got) != 1 || !strings.Contains(got[0], ": exit status 1: no") || up.Member("n1").Step != model.StepDone {
		t.Errorf("step %s, transcript %q", up.Member("n1").Step, got)
	}
}
