package rollout

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestIdle_HandsOverToMinimumLeaderVersion(t *testing.T) {
	tries := func(n int) edit { return func(c *scene) { c.s.Tries = n } }
	checkCases(t, func(c *scene) { c.s.Floor = "1.1.0" }, func(c *scene) string { return Idle(c.s).To }, cases[string]{
		"no voter meets it":        {asIs, ""},
		"one voter meets it":       {runsNew("n3"), "n3"},
		"a voter has not reported": {with(runsNew("n3"), released("n2")), "n3"},
		"its own report is stale":  {runsNew("n1"), ""},
		"the leader meets it":      {with(runsNew("n3"), func(c *scene) { c.s.Version = "1.1.0" }), ""},
		"the second try":           {with(runsNew("n2", "n3"), tries(1)), "n3"},
		"too many tries":           {with(runsNew("n3"), tries(Attempts)), ""},
	})
}

func TestTooFew_NamesRemedy(t *testing.T) {
	checkCases(t, asIs, func(c *scene) string { return TooFew(c.u, c.s) }, cases[string]{
		"all answer":      {answering("n2", "n3"), ""},
		"a voter is down": {answering("n2"), "while n2 restarts, 1 of 3 voters would be left, and a quorum is 2: n3 is down: start n3, or remove it, or unstage the upgrade and start again with --ignore quorum"},
		"a host is down":  {with(ofKV, answering("n1", "n2")), "n3 does not answer, so the health of its kv is unknown: start theseusd there, or remove it with `theseus system ha remove n3`"},
	})
}

func TestCompares_NotInRevert(t *testing.T) {
	checkCases(t, asIs, func(c *scene) bool { return Compares(c.u, true) }, cases[bool]{
		"rolling":   {asIs, true},
		"reverting": {inPhase(model.PhaseReverting), false},
	})
}

func TestProving_UntilProof(t *testing.T) {
	checkCases(t, areDone("n2"), func(c *scene) string { return Proving(c.u) }, cases[string]{"pending": {asIs, "n2"}, "passed": {isProved, ""}})
}

func TestAwaited_ByPhase(t *testing.T) {
	checkCases(t, asIs, func(c *scene) string { return strings.Join(slices.Sorted(maps.Keys(Awaited(c.u))), " ") }, cases[string]{
		"checking":  {with(isChecking, unchecked("n2")), "n2"},
		"rolling":   {inTurn("n3", model.StepLeaving), "n3"},
		"verifying": {with(areVerified("n2"), atStep(model.StepExcluded, "n3")), "n1"},
	})
}

func TestLostBinary_FromIssues(t *testing.T) {
	lost := func(issue string) bool { return LostBinary(model.Member{Issues: []string{issue}}) != "" }
	if !lost(Unkept(errors.New("missing"))) || lost("the disk is full") {
		t.Error("LostBinary does not match exactly the issues of Unkept")
	}
}
