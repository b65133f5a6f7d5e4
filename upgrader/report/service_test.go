package report

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// rollingKV returns an upgrade of kv with n1 at the given step.
func rollingKV(step model.Step, since string) *model.Upgrade {
	return &model.Upgrade{ID: "u", From: "1.0", Phase: model.PhaseRolling, Pass: "kv", Since: since,
		Archive: model.Archive{Service: "kv", Version: "1.0", Services: []model.ServiceBuild{{Name: "kv", Version: "1.0", Image: "new"}}},
		Members: []model.Progress{{ID: "n1", Service: "kv", Step: step, Since: since, From: "1.0", Image: "old"}}}
}

func TestEstimates_UseHistoryOfSameService(t *testing.T) {
	now := at("2026-11-21T10:00:00Z")
	took := func(service string, d time.Duration) model.Upgrade {
		return model.Upgrade{Members: []model.Progress{{ID: "n1", Service: service, Step: model.StepDone, Claimed: stampOf(now), Settled: stampOf(now.Add(d))}}}
	}
	past := []model.Upgrade{took("other", time.Hour), took("", time.Second), took("kv", time.Minute)}
	if got := RolloutTime(past, []string{"n1"}, 0); got != time.Second {
		t.Errorf("theseusd is expected to take %s", got)
	}
	up := rollingKV(model.StepWaiting, stampOf(now))
	if got := EndOfTurns(ledger.Picture{Runs: []*model.Upgrade{up}}, up, past, now); got != "2026-11-21T10:01:00Z" {
		t.Errorf("kv is expected to end at %q", got)
	}
	if got := EndOfTurns(ledger.Picture{Runs: []*model.Upgrade{up}}, up, past[:2], now); got != "" {
		t.Errorf("without a history of its own, kv is expected to end at %s", got)
	}
	up.Archive.Services[0].Rollback, up.Options.Hold = model.RollbackUntilLast, true
	if got := EndOfTurns(ledger.Picture{Runs: []*model.Upgrade{up}}, up, past, now); got != "" {
		t.Errorf("with a hold before its point of no return, kv is expected to end at %s", got)
	}
}

func TestFigures_ServiceRestartNotAnOutage(t *testing.T) {
	f := FiguresOf(ledger.Picture{Members: map[string]model.Member{"n1": {ID: "n1", Name: "n1"}}, Runs: []*model.Upgrade{rollingKV(model.StepLeaving, "2026-11-21T10:00:00Z")}})
	if since, left := f.Left("n1"); left {
		t.Errorf("theseusd is said to be out of service since %s", since)
	}
}

func TestWaiting_ServiceTurn(t *testing.T) {
	for step, want := range map[model.Step]string{
		model.StepDraining: "kv to be drained on n1, and to hand over if it leads, 5m at most for each command",
		model.StepLeaving:  "kv to stop on n1, and 1.0 to start and be healthy, 5m at most for each command",
	} {
		up := rollingKV(step, "2026-11-21T10:00:00Z")
		up.Turn, up.Archive.Services[0].Timeout = &model.Turn{Member: "n1", Claimed: true}, 5*time.Minute
		if got := Waiting(ledger.Picture{Members: map[string]model.Member{"n1": {ID: "n1", Name: "n1"}}, Runs: []*model.Upgrade{up}}, up).What; got != want {
			t.Errorf("%s waits for %q, want %q", step, got, want)
		}
	}
}

func TestStatus_AfterFailedRollback(t *testing.T) {
	const why = "could not be reverted: not healthy"
	well, sick := model.Instance{Image: "old", Healthy: true}, model.Instance{Image: "old"}
	for _, c := range []struct {
		name       string
		step       model.Step
		reason     string
		in         model.Instance
		wantStep   model.Step
		wantReason string
		issues     int
	}{
		{"still unhealthy", model.StepFailed, why, sick, model.StepFailed, why, 1},
		{"healthy on the new tree", model.StepFailed, why, model.Instance{Image: "new", Healthy: true}, model.StepFailed, why, 1},
		{"a stale process", model.StepFailed, why, model.Instance{Image: "old", Healthy: true, Issues: []string{"restart it"}}, model.StepFailed, why, 2},
		{"recovered", model.StepFailed, why, well, model.StepReverted, "", 0},
		{"waits for its quorum", model.StepReverted, rollout.RevertedUnhealthy, sick, model.StepReverted, rollout.RevertedUnhealthy, 1},
		{"has its quorum", model.StepReverted, rollout.RevertedUnhealthy, well, model.StepReverted, "", 0},
		{"the upgrade failed there", model.StepReverted, "crashed", well, model.StepReverted, "crashed", 1},
		{"had no turn", model.StepReverting, "", model.Instance{Image: "new", Healthy: true}, model.StepDone, "not reverted: the rollback failed before its turn", 0},
		{"had no turn, unhealthy", model.StepReverting, "", model.Instance{Image: "new"}, model.StepFailed, "not reverted: the rollback failed before its turn", 1},
	} {
		up := rollingKV(c.step, "2026-11-21T10:00:00Z")
		up.Phase, up.Back, up.Members[0].Reason, c.in.Service = model.PhaseFailed, model.BackFailed, c.reason, "kv"
		p := ledger.Picture{Members: map[string]model.Member{"n1": {ID: "n1", Name: "n1", Services: []model.Instance{c.in}}}, Runs: []*model.Upgrade{up}}
		if n, issues := nodes(p, p.Default())[0], Issues(p, p.Default()); n.Step != string(c.wantStep) || n.Reason != c.wantReason || len(issues) != c.issues {
			t.Errorf("%s: step %s, reason %q, issues %q", c.name, n.Step, n.Reason, issues)
		}
	}
}
