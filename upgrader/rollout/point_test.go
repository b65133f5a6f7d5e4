package rollout

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestHeldAtPoint_OnlyBeforeThatTurn(t *testing.T) {
	last := with(ruled(model.RollbackUntilLast), areDone("n1", "n2"))
	checkCases(t, with(ofKV, isHeld), func(c *scene) bool { return HeldAtPoint(c.u) }, cases[bool]{
		"the last host":  {last, true},
		"two hosts wait": {with(last, atStep(model.StepWaiting, "n2")), false},
		"approved":       {with(last, func(c *scene) { c.u.Approved = "admin" }), false},
		"a turn is open": {with(last, inTurn("n2", model.StepProbation)), false},
		"failed":         {with(last, inPhase(model.PhaseFailed)), false},
		"passed":         {with(last, isPastPoint), false},
		"no point":       {areDone("n1", "n2"), false},
		"no host waits":  {with(ruled(model.RollbackNever), areDone("n1", "n2", "n3")), false},
	})
}

func TestCrossing_ByRule(t *testing.T) {
	last, never := areDone("n2", "n3"), ruled(model.RollbackNever)
	type crosses struct{ follower, leader bool }
	ask := func(c *scene) crosses { return crosses{Crossing(c.u, false) != "", Crossing(c.u, true) != ""} }
	checkCases(t, with(ofKV, inTurn("n1", model.StepDraining)), ask, cases[crosses]{
		"always":                 {last, crosses{}},
		"never":                  {never, crosses{true, true}},
		"until-last, first host": {ruled(model.RollbackUntilLast), crosses{}},
		"until-last, last host":  {with(ruled(model.RollbackUntilLast), last), crosses{true, true}},
		"until-leader":           {ruled(model.RollbackUntilLeader), crosses{leader: true}},
		"passed":                 {with(never, isPastPoint), crosses{}},
		"a revert":               {with(never, func(c *scene) { c.u.Turn.Back = true }), crosses{}},
	})
}

func TestLedEarly_NewVersionLeads(t *testing.T) {
	leads := func(id string) edit { return func(c *scene) { c.s.Members[id].Services[0].Leader = true } }
	checkCases(t, with(ofKV, ruled(model.RollbackUntilLeader), areDone("n1")), func(c *scene) bool { return LedEarly(c.u, c.s.Members) != "" }, cases[bool]{
		"the new version": {leads("n1"), true},
		"the old version": {leads("n2"), false},
		"another rule":    {with(leads("n1"), ruled(model.RollbackUntilLast)), false},
		"completed":       {with(leads("n1"), isCompleted), false},
	})
}
