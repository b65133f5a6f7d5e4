package upgrader

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestFinalState_AfterCatchUp(t *testing.T) {
	up := sample.Asking(sample.Done(sample.Rollout(), "n1", "n2"), func(u *model.Upgrade) {
		u.Phase, u.Final, u.Member("n3").Step = model.PhaseFinished, "every member but n3 runs 1.1.0", model.StepExcluded
	})
	for _, want := range []string{"every member but n3 runs 1.1.0", "every member runs 1.1.0"} {
		now := report.Profile(ledger.Picture{Runs: []*model.Upgrade{up}, Members: sample.Members()}, up).Params["final-state"]
		if before := report.Summary(*up, sample.Members()).Final; now != want || before != want {
			t.Errorf("%q, in the history %q, want %q", now, before, want)
		}
		sample.Done(up, "n3")
	}
}

// params returns the tracking profile's params and the upgrade's history entry.
func (l *soloCluster) params(t *testing.T, u *Upgrader) (now map[string]any, before report.PastUpgrade) {
	t.Helper()
	p, err := u.Look()
	if err == nil && p.Default() != nil {
		now = report.Profile(p, p.Default()).Params
	}
	if err == nil {
		err = u.Store.View(func(v *fsm.View) error {
			if before, err = report.HistoryItem(v, "u"); model.KindOf(err) == model.NotFound {
				return nil
			}
			return err
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return now, before
}

func TestRollback_RequesterAndProgress(t *testing.T) {
	u, l := finishedUpgrade(t, model.Options{Soak: time.Hour})
	if now, _ := l.params(t, u); now["outcome"] != model.OutcomeSoaking || now["progress"] != 100 || now["asked-by"] != nil {
		t.Errorf("params during the soak: %v", now)
	}
	if err := u.Control.Rollback(t.Context(), "eve"); err != nil {
		t.Fatal(err)
	}
	l.done(t, fsm.OpUpgradeRevert, fsm.UpgradeRevert{ID: "u", From: model.PhaseFinished, Going: []string{"n1"}})
	now, _ := l.params(t, u)
	if state, _ := now["working-state"].(string); now["progress"] != 0 || now["asked-by"] != "eve" || !strings.HasPrefix(state, "rolling back to 1.0.0, asked by eve: ") {
		t.Errorf("params during the rollback: %v", now)
	}

	l.done(t, fsm.OpTurnBack, fsm.TurnRef{ID: "u", Member: "n1", Attempt: 1})
	l.done(t, fsm.OpTurnClaim, fsm.TurnClaim{ID: "u", Member: "n1", Attempt: 1, Boot: "b"})
	l.done(t, fsm.OpTurnStep, fsm.TurnStep{ID: "u", Member: "n1", Attempt: 1, From: model.StepClaimed, To: model.StepReverted})
	l.runs(t, "n1", "1.0.0", sample.OldImage)
	l.done(t, fsm.OpUpgradeReverted, fsm.UpgradeReverted{ID: "u", Back: model.BackDone, Floor: "1.0.0", Final: "rolled back to 1.0.0"})

	now, past := l.params(t, u)
	if now["status"] != "failed" || now["outcome"] != model.OutcomeRolledBack || now["asked-by"] != "eve" || now["progress"] != 100 {
		t.Errorf("params after the rollback: %v", now)
	}
	if past.Outcome != model.OutcomeRolledBack || past.AskedBy != "eve" || len(past.Members) != 1 || past.Members[0].Runs != "1.0.0" {
		t.Errorf("the history says %+v", past)
	}
}

func TestHistory_StoppedBy(t *testing.T) {
	u, l := finishedUpgrade(t, model.Options{})
	l.done(t, fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: "u", By: "admin"})
	l.done(t, fsm.OpUpgradeRevert, fsm.UpgradeRevert{ID: "u", From: model.PhaseFinished, Going: []string{"n1"}})
	if came, err := u.Control.Unstage(t.Context(), "eve"); err != nil || !came.Pending {
		t.Fatalf("%+v, %v", came, err)
	}
	l.done(t, fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u"})
	if _, past := l.params(t, u); past.Outcome != model.OutcomeStopped || past.AskedBy != "eve" || past.Members[0].Runs != "1.1.0" {
		t.Errorf("the history says %+v", past)
	}
}
