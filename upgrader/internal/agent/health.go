package agent

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// await calls ask until it has no objection, ask calls its objection final, or limit has passed,
// and returns the last objection. A service is often ready within milliseconds, so the pause
// between two calls starts short and grows.
func (t *turn) await(ctx context.Context, limit time.Duration, what string, ask func() (why string, final bool, err error)) (string, error) {
	began := time.Now()
	defer t.say("")
	for told := false; ; {
		why, final, err := ask()
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return "", err
		}
		waited := time.Since(began)
		if why == "" || final || waited >= limit {
			return why, nil
		}
		if waited >= 3*t.Poll && !told {
			t.say(fmt.Sprintf("%s waits up to %s for %s: %s", t.Self.Name, rollout.Span(limit), what, why))
			told = true
			t.Wake()
		}
		if err := sleep(ctx, min(max(waited/4, t.Poll/50), t.Poll, limit-waited)); err != nil {
			return "", err
		}
	}
}

// healthWait is how long an instance may take to become healthy. The run option does not
// shorten that for a version that the host is reverted to.
func (t *turn) healthWait() time.Duration {
	reverts := t.Upgrade.Turn.Back || t.journal.Failure != ""
	if d, err := time.ParseDuration(t.Upgrade.Options.More[model.OptionHealthWait]); err == nil && !reverts {
		return d
	}
	return t.build.Timeout
}

// look is the result of one probe in a turn.
type look struct {
	reading        // of this instance
	why     string // the objection, or ""
	own     bool   // the objection is to this instance
}

// hopeless reports whether an instance that was started by a switch will not get well by waiting.
func (r reading) hopeless() bool { return r.Healthy && r.Mismatch != "" || r.Crashed || r.Down }

// awaitGood waits for a look without an objection. With others set, that includes the instances on
// other hosts.
func (t *turn) awaitGood(ctx context.Context, image string, others bool) (l look, err error) {
	_, err = t.await(ctx, t.healthWait(), t.build.Name+" to become healthy", func() (_ string, _ bool, err error) {
		l, err = t.look(ctx, image, others)
		return l.why, l.hopeless(), err
	})
	if l.why != "" && !l.hopeless() {
		l.why = fmt.Sprintf("not healthy within %s: %s", rollout.Span(t.healthWait()), l.why)
	}
	return l, err
}

const sickInProbation = "became unhealthy during its probation: "

// probation waits for good health, and then for the run's probation time, in which the instance
// must stay healthy and be the same process. It begins again if the host starts to shut down.
func (t *turn) probation(ctx context.Context, image string, others bool) (look, error) {
	first, err := t.awaitGood(ctx, image, others)
	if first.Crashed {
		first.why = sickInProbation + first.why
	}
	if first.why != "" || err != nil {
		return first, err
	}
	for end := time.Now().Add(t.Upgrade.Options.Probation); time.Now().Before(end); {
		if err := sleep(ctx, min(t.Poll, time.Until(end))); err != nil {
			return look{}, err
		}
		switch l, err := t.look(ctx, image, others); {
		case cmp.Or(err, ctx.Err()) != nil:
			return look{}, cmp.Or(err, ctx.Err())
		case !l.Crashed && l.Process != "" && first.Process != "" && l.Process != first.Process:
			return look{why: "was restarted during its probation", own: true}, nil
		case l.Starting:
			return t.probation(ctx, image, others)
		case l.why != "":
			l.why = sickInProbation + l.why
			return l, nil
		}
	}
	return look{}, nil
}

// look probes once. With others set, that includes the other instances and the neighbours.
func (t *turn) look(ctx context.Context, image string, others bool) (look, error) {
	l, err := t.lookAtService(ctx, image, others)
	if others && l.why == "" && err == nil {
		l.why, l.Starting = t.brokenNeighbour(ctx)
		l.own = true
	}
	return l, err
}

// lookAtService judges the other hosts of a wave by their reports, because a survey by every holder
// would cost the square of the hosts.
func (t *turn) lookAtService(ctx context.Context, image string, others bool) (look, error) {
	if others && t.Upgrade.Turn.Wave == 0 {
		now := t.surveyHosts(ctx)
		r := now.of[t.Self.ID].reading
		if err := now.silent[t.Self.ID]; err != nil || r.fault(image) != "" {
			return look{r, r.fault(image), true}, err
		}
		return look{r, t.unhealthyOthers(t.Upgrade, now.Survey), false}, nil
	}
	r, err := t.probe(ctx, t.build.Name)
	if why := r.fault(image); why != "" || err != nil || !others {
		return look{r, why, true}, err
	}
	p, err := t.ledger.Look()
	if err != nil || p.ByID(t.Upgrade.ID) == nil {
		return look{reading: r}, err
	}
	reported := drive.Survey{Healthy: map[string]bool{}, Reasons: map[string]string{}}
	for id, m := range p.Members {
		if in := m.Instance(t.build.Name); in != nil {
			reported.Healthy[id], reported.Reasons[id] = in.Healthy, in.Reason
		}
	}
	return look{r, t.unhealthyOthers(p.ByID(t.Upgrade.ID), reported), false}, nil
}

// unhealthyOthers names an unhealthy instance on a host without a turn, if such instances use up
// max-unavailable and the run has not accepted them. A member that does not answer says nothing about
// its instance; the next turn waits for it.
func (t *turn) unhealthyOthers(up *model.Upgrade, now drive.Survey) string {
	accepted := pass.AcceptsUnhealthy(up) || up.Phase == model.PhaseFinished
	spare := pass.MaxUnavailable(up, t.build.Name)
	for _, row := range up.Members {
		healthy, answered := now.Healthy[row.ID]
		exempt := !rollout.Included(row) || accepted && !rollout.Finished(row)
		if row.Service != t.build.Name || !answered || healthy || exempt || up.TurnOf(row.ID) != nil {
			continue
		}
		if spare--; spare == 0 {
			return fmt.Sprintf("%s is not healthy on %s: %s", t.build.Name, t.Members[row.ID].Name, now.Reasons[row.ID])
		}
	}
	return ""
}
