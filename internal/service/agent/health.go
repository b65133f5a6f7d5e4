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

// awaitHealth waits until this instance is a healthy one of an image, and returns why it is not.
func (t *turn) awaitHealth(ctx context.Context, image string) (failure string, err error) {
	wrong := false
	why, err := t.await(ctx, t.healthWait(), t.build.Name+" to become healthy", func() (string, bool, error) {
		r, err := t.probe(ctx, t.build.Name)
		wrong = r.Healthy && r.Mismatch != ""
		return r.fault(image), wrong, err
	})
	if why == "" || wrong {
		return why, err
	}
	return fmt.Sprintf("not healthy within %s: %s", rollout.Span(t.healthWait()), why), nil
}

// probation waits for good health, and then for the run's probation time, in which every probe
// must be good. With others set, that holds for the instances on other hosts too. own reports
// whether a failure is that of this instance.
func (t *turn) probation(ctx context.Context, image string, others bool) (failure string, own bool, err error) {
	look := func() (string, bool, error) {
		why, ofOwn, err := t.look(ctx, image, others)
		own = ofOwn
		return why, false, err
	}
	why, err := t.await(ctx, t.healthWait(), t.build.Name+" to become healthy", look)
	if why != "" || err != nil {
		return fmt.Sprintf("not healthy within %s: %s", rollout.Span(t.healthWait()), why), own, err
	}
	for end := time.Now().Add(t.Upgrade.Options.Probation); time.Now().Before(end); {
		if err := sleep(ctx, min(t.Poll, time.Until(end))); err != nil {
			return "", false, err
		}
		if why, _, err := look(); cmp.Or(err, ctx.Err()) != nil {
			return "", false, cmp.Or(err, ctx.Err())
		} else if why != "" {
			return "became unhealthy during its probation: " + why, own, nil
		}
	}
	return "", false, nil
}

// look is one probe of a probation. In a wave the other hosts are judged by their reports, because
// a survey by every holder would cost the square of the hosts.
func (t *turn) look(ctx context.Context, image string, others bool) (why string, own bool, err error) {
	if others && t.Upgrade.Turn.Wave == 0 {
		now := t.Agent.survey(ctx, t.Members, t.build.Name)
		if err := now.silent[t.Self.ID]; err != nil {
			return "", false, err
		}
		if why := now.of[t.Self.ID].fault(image); why != "" {
			return why, true, nil
		}
		return t.unhealthyOthers(t.Upgrade, now.Survey), false, nil
	}
	r, err := t.probe(ctx, t.build.Name)
	if why := r.fault(image); why != "" || err != nil || !others {
		return why, true, err
	}
	p, err := t.ledger.Look()
	if err != nil || p.ByID(t.Upgrade.ID) == nil {
		return "", false, err
	}
	reported := drive.Survey{Healthy: map[string]bool{}, Reasons: map[string]string{}}
	for id, m := range p.Members {
		if in := m.Instance(t.build.Name); in != nil {
			reported.Healthy[id], reported.Reasons[id] = in.Healthy, in.Reason
		}
	}
	return t.unhealthyOthers(p.ByID(t.Upgrade.ID), reported), false, nil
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
