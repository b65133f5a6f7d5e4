package lease

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

// sample has db in the clusters a and b, with u in an unknown one; web with a budget of 2; and x1 and x2 without a service.
func sample() Estate {
	e := Estate{Members: map[string]model.Member{}, Labels: map[string]model.Labels{"x1": {"role": "mail"}, "a1": {"role": "mail"}}}
	add := func(hosts string, services ...model.Instance) {
		for _, id := range strings.Fields(hosts) {
			e.Members[id] = model.Member{ID: id, Name: id, Services: services}
		}
	}
	add("a1 a2", model.Instance{Service: "db", Cluster: "a"})
	add("b1 b2", model.Instance{Service: "db", Cluster: "b"})
	add("moved", model.Instance{Service: "db", Cluster: "c", FormerCluster: "a"})
	add("u", model.Instance{Service: "db"})
	add("w1 w2 w3 w4", model.Instance{Service: "web", MaxUnavailable: "50%"})
	add("x1 x2")
	return e
}

// patch returns a patch with the option parallel, in which these hosts have their turns.
func patch(id, apart string, turns ...string) *model.Upgrade {
	up := &model.Upgrade{ID: id, Runs: 1, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}},
		Options: model.Options{More: map[string]string{model.OptionParallel: "9", model.OptionApart: apart}}}
	for _, host := range turns {
		up.MoreTurns = up.Turns()
		up.Turn = &model.Turn{Member: host}
	}
	return up
}

func TestRule_UndoBesideFailedBake(t *testing.T) {
	for name, c := range map[string]struct {
		failed, asks string
		edit         func(*Estate, *model.Blame, *Seen)
		held         bool
	}{
		"healthy service":   {"b1", "b2", func(*Estate, *model.Blame, *Seen) {}, false},
		"no known service":  {"x1", "x2", func(*Estate, *model.Blame, *Seen) {}, true},
		"unhealthy service": {"b1", "b2", func(_ *Estate, _ *model.Blame, s *Seen) { s.Unhealthy = map[string][]string{"b1": {"db"}} }, true},
		"failed turn":       {"b1", "b2", func(_ *Estate, b *model.Blame, _ *Seen) { b.InBake = false }, true},
		"level 10":          {"b1", "b2", func(e *Estate, _ *model.Blame, _ *Seen) { e.Level11 = false }, true},
	} {
		e, blame, seen := sample(), &model.Blame{InBake: true}, Seen{}
		other, undo := patch("other", ""), patch("own", "")
		other.Members = []model.Progress{{ID: c.failed, Step: model.StepFailed, Host: &model.HostWork{Blame: blame}}}
		undo.Options.Ignore = []string{model.IgnoreUnhealthy}
		e.Runs = []*model.Upgrade{other}
		e.Level11 = true
		c.edit(&e, blame, &seen)
		if e.Rule(Lease{Run: patch("plain", "")}, seen).Hold(c.asks, false).Why == "" {
			t.Errorf("%s: an ordinary patch may go", name)
		}
		if why := e.Rule(Lease{Run: undo}, seen).Hold(c.asks, false).Why; (why != "") != c.held {
			t.Errorf("%s: the hold is %q", name, why)
		}
	}
}

func TestRule_Hold(t *testing.T) {
	const everyone = "a1 a2 b1 b2 moved u w1 w2 w3 w4 x1 x2"
	voters := []string{"b1", "w1", "x1"}
	failed := patch("other", "")
	failed.Members = []model.Progress{{ID: "b1", Step: model.StepFailed}}
	undone := patch("other", "")
	undone.Members = []model.Progress{{ID: "b1", Step: model.StepFailed, Host: &model.HostWork{Undo: &model.HostUndo{Result: model.Undone}}}}
	soak := &model.Upgrade{Runs: 1, Phase: model.PhaseFinished, Archive: model.Archive{Services: []model.ServiceBuild{{Name: "db"}}},
		Members: []model.Progress{{ID: "a1"}, {ID: "a2"}}}
	for name, c := range map[string]struct {
		other *model.Upgrade
		seen  Seen
		edit  func(own *model.Upgrade)
		held  string
	}{
		"nothing is out":           {},
		"an undone turn":           {other: undone},
		"one cluster":              {other: patch("other", "", "b1"), held: "b1 b2 u"},
		"a former cluster":         {other: patch("other", "", "a1"), held: "a1 a2 moved u"},
		"an unknown cluster":       {other: patch("other", "", "u"), held: "a1 a2 b1 b2 moved u"},
		"a budget with room":       {other: patch("other", "", "w1"), held: "w1"},
		"a budget that is used":    {other: patch("other", "", "w1"), seen: Seen{Silent: []string{"w2"}}, held: "w1 w3 w4"},
		"two unhealthy instances":  {seen: Seen{Unhealthy: map[string][]string{"b1": {"db"}, "b2": {"db"}}}, held: "u"},
		"a failed voter":           {other: failed, seen: Seen{Voters: voters}, held: "b2 u"},
		"a voter's turn":           {other: patch("other", "", "w1"), seen: Seen{Voters: voters}, held: "b1 w1 x1"},
		"a silent voter":           {seen: Seen{Voters: voters, Silent: []string{"w1"}}, held: "b1 x1"},
		"a silent voter of five":   {seen: Seen{Voters: append(voters, "a1", "a2"), Silent: []string{"w1"}}},
		"no known service":         {other: patch("other", "", "x1"), held: "x1 x2"},
		"the other run's apart":    {other: patch("other", "role", "x1"), held: "a1 x1 x2"},
		"a soak":                   {other: soak, held: "a1 a2"},
		"an upgrade of theseusd":   {other: &model.Upgrade{Runs: 1}, held: everyone},
		"a staged one":             {other: &model.Upgrade{}},
		"apart":                    {other: patch("other", "", "x1"), edit: func(own *model.Upgrade) { *own = *patch("own", "role") }, held: "a1 x1"},
		"no option":                {other: patch("other", "", "w1"), edit: func(own *model.Upgrade) { own.Options.More = nil }, held: everyone},
		"an excluded host is down": {seen: Seen{Silent: []string{"b1"}}, edit: func(own *model.Upgrade) { own.Options.Exclude = []string{"b1"} }},
		"no reboot": {other: patch("other", "", "w1"), seen: Seen{Voters: voters}, held: "w1",
			edit: func(own *model.Upgrade) { own.Archive.Hosts.Reboot = model.RebootNever }},
	} {
		e, own := sample(), patch("own", "")
		if c.other != nil {
			e.Runs = append(e.Runs, c.other)
		}
		if c.edit != nil {
			c.edit(own)
		}
		rule := e.Rule(Lease{Run: own}, c.seen)
		held := slices.DeleteFunc(strings.Fields(everyone), func(id string) bool { return rule.Hold(id, true).Why == "" })
		if got := strings.Join(held, " "); got != c.held {
			t.Errorf("%s: held %q, want %q", name, got, c.held)
		}
	}
}

func TestRule_UpgradeReservesFromFirstTurn(t *testing.T) {
	for _, c := range []struct {
		level11 bool
		turns   int
		held    bool
	}{{true, 0, false}, {true, 1, true}, {false, 0, true}} {
		e := sample()
		e.Level11 = c.level11
		e.Runs = []*model.Upgrade{{ID: "self", Runs: 1, Phase: model.PhaseRolling, Members: []model.Progress{{ID: "x2", Attempt: c.turns}}}}
		if got := e.Rule(Lease{Run: patch("fix", "")}, Seen{}).Hold("x1", false); (got.Why != "") != c.held {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestRule_RevertedUpgradeReservesNothing(t *testing.T) {
	for _, c := range []struct {
		level12 bool
		attempt int
		held    bool
	}{{true, 1, false}, {true, 2, true}, {false, 1, true}} {
		e := sample()
		e.Level11 = true
		e.Level12 = c.level12
		e.Runs = []*model.Upgrade{{ID: "self", Runs: 2, Phase: model.PhaseRolling,
			Archive: model.Archive{Images: map[string]string{"": "new"}},
			Members: []model.Progress{{ID: "x2", Attempt: c.attempt, Before: 1}}}}
		if got := e.Rule(Lease{Run: patch("fix", "")}, Seen{}).Hold("x1", false); (got.Why != "") != c.held {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
