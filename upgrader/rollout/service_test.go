package rollout

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// kvUpgrade returns an upgrade of kv on three healthy hosts at the given steps, and the observations of the
// cluster's leader, n1.
func kvUpgrade(rule model.RollbackRule, steps ...model.Step) (*model.Upgrade, Observed) {
	u := &model.Upgrade{ID: "u", From: "1.0.0", Phase: model.PhaseRolling, Runs: 1, Pass: "kv", Options: model.Options{Deadline: time.Hour},
		Archive: model.Archive{Service: "kv", Version: "1.1.0", Services: []model.ServiceBuild{{Name: "kv", Version: "1.1.0", Image: "new", Rollback: rule}}}}
	s := Observed{Me: "n1", Leading: true, Open: true, Members: map[string]model.Member{}, Answered: map[string]bool{}}
	for i, id := range []string{"n1", "n2", "n3"} {
		in := model.Instance{Service: "kv", Version: "1.0.0", Image: "old", Healthy: true}
		if steps[i] == model.StepDone || steps[i] == model.StepReverting {
			in.Version, in.Image = "1.1.0", "new"
		}
		u.Members = append(u.Members, model.Progress{ID: id, Service: "kv", Step: steps[i], From: "1.0.0", Image: "old", Claimed: id})
		s.Members[id], s.Answered[id] = model.Member{ID: id, Name: id, Services: []model.Instance{in}}, true
	}
	return u, s
}

func TestNext_Service(t *testing.T) {
	const waiting, done, reverting = model.StepWaiting, model.StepDone, model.StepReverting
	all, last := []model.Step{waiting, waiting, waiting}, []model.Step{done, done, waiting}
	back := []model.Step{reverting, reverting, reverting}
	for _, c := range []struct {
		name   string
		rule   model.RollbackRule
		steps  []model.Step
		change func(*model.Upgrade, *Observed)
		want   string // the command and its member, or the effect
	}{
		{"the cluster's leader may go first", model.RollbackAlways, all, func(*model.Upgrade, *Observed) {}, "turn.grant n1"},
		{"the service's leader goes last", model.RollbackAlways, all, func(_ *model.Upgrade, s *Observed) { s.Leaders = []string{"n1"} }, "turn.grant n2"},
		{"two leaders", model.RollbackAlways, all, func(_ *model.Upgrade, s *Observed) { s.Leaders = []string{"n2", "n3"} }, string(Survey)},
		{"an unhealthy instance", model.RollbackAlways, all, func(_ *model.Upgrade, s *Observed) { s.Answered["n3"] = false }, string(Survey)},
		{"a silent member", model.RollbackAlways, all, func(_ *model.Upgrade, s *Observed) { delete(s.Answered, "n3") }, string(Survey)},
		{"an accepted unhealthy instance goes first", model.RollbackAlways, all, func(u *model.Upgrade, s *Observed) {
			s.Answered["n3"], u.Options.Ignore = false, []string{model.IgnoreUnhealthy}
		}, "turn.grant n3"},
		{"the soak comes before the point", "", last, func(u *model.Upgrade, _ *Observed) { u.Options.Soak = time.Hour }, ""},
		{"the soak before the point has no deadline", "", last, func(u *model.Upgrade, s *Observed) { u.Options.Soak, s.Waited = 9*time.Hour, 2*time.Hour }, ""},
		{"an approval ends the soak", "", last, func(u *model.Upgrade, _ *Observed) { u.Options.Soak, u.Approved = time.Hour, "admin" }, "turn.grant n3"},
		{"never: a hold before the first host", model.RollbackNever, all, func(u *model.Upgrade, _ *Observed) { u.Options.Hold = true }, ""},
		{"never: nothing to soak", model.RollbackNever, all, func(u *model.Upgrade, _ *Observed) { u.Options.Soak = time.Hour }, "turn.grant n1"},
		{"unhealthy in the soak", "", last, func(u *model.Upgrade, s *Observed) {
			u.Options.Soak, s.Members["n2"].Services[0].Healthy = time.Hour, false
		}, string(Recheck)},
		{"unhealthy in a hold", model.RollbackAlways, []model.Step{done, done, done}, func(u *model.Upgrade, s *Observed) {
			u.Phase, u.Options.Hold, s.Members["n2"].Services[0].Healthy = model.PhaseFinished, true, false
		}, string(Recheck)},
		{"unhealthy in a hold before the point", "", last, func(u *model.Upgrade, s *Observed) {
			u.Options.Hold, s.Members["n2"].Services[0].Healthy = true, false
		}, string(Recheck)},
		{"a host adopts the old version after the completion", model.RollbackAlways, []model.Step{done, done, done}, func(u *model.Upgrade, s *Observed) {
			u.Phase, u.Completed, s.Members["n2"].Services[0].Image = model.PhaseFinished, true, "old"
		}, ""},
		{"completion needs fresh answers", model.RollbackAlways, []model.Step{done, done, done}, func(u *model.Upgrade, _ *Observed) {
			u.Phase = model.PhaseFinished
		}, string(Confirm)},
		{"an unplanned failover passes the point", model.RollbackUntilLeader, last, func(_ *model.Upgrade, s *Observed) {
			s.Members["n2"].Services[0].Leader = true
		}, string(fsm.OpUpgradePoint)},
		{"an old instance that cannot follow the new leader", model.RollbackUntilLeader, last, func(u *model.Upgrade, s *Observed) {
			u.NoReturn, s.Leaders, s.Answered["n3"] = &model.NoReturn{}, []string{"n2"}, false
		}, "turn.grant n3"},
		{"a rollback goes in reverse", model.RollbackAlways, back, func(u *model.Upgrade, _ *Observed) { u.Phase = model.PhaseReverting }, "turn.back n3"},
		{"a stale process behind the old link still gets a turn", model.RollbackAlways, back, func(u *model.Upgrade, s *Observed) {
			u.Phase, s.Members["n3"].Services[0].Image, s.Members["n3"].Services[0].Issues = model.PhaseReverting, "old", []string{"restart it"}
		}, "turn.back n3"},
		{"dead instances do not block their revert", model.RollbackAlways, back, func(u *model.Upgrade, s *Observed) {
			u.Phase, s.Answered["n1"], s.Answered["n2"] = model.PhaseReverting, false, false
		}, "turn.back n2"},
		{"a rollback ends at the point", model.RollbackUntilLeader, back, func(u *model.Upgrade, _ *Observed) {
			u.Phase, u.NoReturn = model.PhaseReverting, &model.NoReturn{}
		}, string(fsm.OpUpgradeReverted)},
		{"a failed host is not reverted after the point", "", last, func(u *model.Upgrade, _ *Observed) {
			u.Phase, u.NoReturn, u.Members[1].Step = model.PhaseFailed, &model.NoReturn{}, model.StepFailed
		}, ""},
	} {
		u, s := kvUpgrade(c.rule, c.steps...)
		c.change(u, &s)
		a := Next(u, s)
		got := string(a.Op) + string(a.Do)
		if turn, is := a.Body.(fsm.TurnRef); is {
			got += " " + turn.Member
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestObjection_HostBecomesLeaderAfterClaim(t *testing.T) {
	u, s := kvUpgrade(model.RollbackAlways, model.StepDraining, model.StepDone, model.StepWaiting)
	u.Turn, s.Leaders = &model.Turn{Member: "n1", Claimed: true}, []string{"n1"}
	if why := Objection(u, s); !strings.Contains(why, "goes last") {
		t.Errorf("while n3 waits: %q", why)
	}
	u.Members = slices.Delete(u.Members, 2, 3)
	if why := Objection(u, s); why != "" {
		t.Errorf("as the last host: %q", why)
	}
}

func TestObjection_ServiceReleased(t *testing.T) {
	u, s := kvUpgrade(model.RollbackAlways, model.StepClaimed, model.StepWaiting, model.StepWaiting)
	released := s.Members["n3"]
	released.Services = nil
	s.Members["n3"], s.Leaders, s.Answered = released, nil, map[string]bool{"n1": true, "n2": true}
	if why := Objection(u, s); !strings.HasPrefix(why, "kv was released on n3") {
		t.Errorf("got %q", why)
	}
}

func TestRollbackTurn_RecoveredHost(t *testing.T) {
	u, s := kvUpgrade(model.RollbackAlways, model.StepReverting, model.StepFailed, model.StepFailed)
	u.Phase, u.Back, u.Rollback, s.Members["n3"].Services[0].Healthy = model.PhaseFailed, model.BackFailed, "admin", false
	if going := Next(u, s).Body.(fsm.UpgradeRevert).Going; !slices.Equal(going, []string{"kv/n1", "kv/n2", "kv/n3"}) {
		t.Fatalf("the second rollback is for %q", going)
	}
	u.Phase, u.Back, u.Rollback, u.Members[1].Step, u.Members[2].Step = model.PhaseReverting, "", "", model.StepReverted, model.StepReverting
	if a := Next(u, s); a.Op == fsm.OpUpgradeCorrect {
		t.Errorf("the unhealthy n3 is reverted without a turn: %+v", a)
	}
	u.Members[1].Step = model.StepReverting
	if c, _ := Next(u, s).Body.(fsm.UpgradeCorrect); c.Member != "n2" || c.To != model.StepReverted || c.Reason != "" {
		t.Errorf("got %+v, want n2 reverted without a turn", Next(u, s))
	}
}
