package agent

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// worker is the agent together with one task. It has the methods that the turns of services and of hosts
// share.
type worker struct {
	*Agent
	*task
}

// announce sets the task's reason for waiting, and has the main loop record it.
func (t worker) announce(why string) {
	if old := t.why.Swap(&why); old == nil || *old != why {
		t.Wake()
	}
}

// await repeats try while it returns a failure that is not final, for at most limit, and returns its
// last error. A service is often ready within milliseconds, so the pause starts short and grows.
func (t worker) await(ctx context.Context, limit time.Duration, what string, try func() (final bool, err error)) error {
	began := time.Now()
	defer t.setWaiting("")
	for announced := false; ; {
		final, err := try()
		if retryable(err) {
			return err
		}
		waited := time.Since(began)
		if err == nil || final || waited >= limit || ctx.Err() != nil {
			return cmp.Or(ctx.Err(), err)
		}
		if waited >= 3*t.Poll && !announced {
			t.announce(fmt.Sprintf("%s waits up to %s for %s: %v", t.Self.Name, rollout.Span(limit), what, err))
			announced = true
		}
		if err := sleep(ctx, min(max(waited/4, t.Poll/50), t.Poll, limit-waited)); err != nil {
			return err
		}
	}
}

// stepTo returns the command that moves this host's turn to another step.
func (t worker) stepTo(row model.Progress, end ending) rollout.Action {
	note := strings.TrimSuffix(kind.StepWord(string(end.to), row.Host)+": "+end.reason, ": ")
	return rollout.Action{Op: fsm.OpTurnStep, Body: fsm.TurnStep{ID: t.Upgrade.ID, Member: t.Self.ID, Attempt: row.Attempt,
		From: row.Step, To: end.to, Boot: t.Self.Boot, Reason: end.reason, Note: t.Self.Name + ": " + note,
		Failed: end.blame, LeftUnhealthy: end.leftUnhealthy}}
}
