package rollout

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// note returns the line that the result of Next adds to the transcript.
func note(c *scene) string {
	var body struct{ Note string }
	a := Next(c.u, c.s)
	if err := json.Unmarshal(fsm.New(a.Op, a.Body).Body, &body); err != nil {
		return err.Error()
	}
	return body.Note
}

func TestTranscript_NamesCauseOfFailure(t *testing.T) {
	failed := with(areDone("n3"), atStep(model.StepFailed, "n2"), func(c *scene) { c.u.Member("n2").Reason = "died" })
	auto := func(c *scene) { c.u.Options.OnFailure = model.OnFailureRollback }
	lost := func(c *scene) { c.s = withLostBinary(c.s, "n3") }
	backup := func(c *scene) { c.u.ServiceBackups = []model.ServiceBackup{{Service: "kv", Path: "/b", Member: "n1"}} }
	ill := func(c *scene) {
		m := c.s.Members["n3"]
		m.Services = []model.Instance{{Service: "kv"}}
		c.s.Members["n3"] = m
	}
	const point = "the point of no return was passed at noon (new format); "
	checkCases(t, asIs, note, cases[string]{
		"a finding":                      {with(isChecking, func(c *scene) { c.u.Members[1].Findings = []string{"disk full"} }), "failed: n2: disk full; nothing was changed"},
		"the leader's own check hangs":   {with(isChecking, unchecked("n1"), isOverdue), "failed: n1: no answer from its trial run within 2m; nothing was changed"},
		"no verification":                {with(areVerified("n1", "n2"), areDone("n3"), isOverdue), "failed: n3: not verified within 2m"},
		"no verification of an ill host": {with(areVerified("n1", "n2"), areDone("n3"), isOverdue, ill), "failed: n3: not verified within 2m, and kv is not healthy there"},
		"no canary test":                 {with(areDone("n2"), isOverdue), "failed: the check that n2 works did not end within 1h"},
		"no hand-over":                   {with(areDone("n2", "n3"), isProved, isOverdue), "failed: leadership could not be handed over to an upgraded member within 1h"},
		"the reason of an earlier wait":  {with(isOverdue, func(c *scene) { c.u.Wait = model.Wait{For: "earlier", Why: "stale"} }), "failed: no member could get the turn within 1h"},
		"a silent member":                {with(answering("n3"), isOverdue), "failed: n2: did not answer for 1h, so no member could restart"},
		"no quorum":                      {with(answering("n2"), isOverdue), "failed: while n2 restarts, 1 of 3 voters would be left, and a quorum is 2: n3 is down"},
		"a failed member":                {with(failed, lost, answering("n1")), "failed: n2: died"},
		"automatic rollback":             {with(failed, auto), "rolling back to 1.0.0: n2: died"},
		"a lost binary":                  {with(failed, auto, lost), "failed: n2: died; not rolled back, because the previous binary is missing on n3"},
		"past the point":                 {with(ofKV, failed, isPastPoint), "failed: n2: died; nothing was reverted: " + point + "no backup was made for this upgrade"},
		"past the point, with a backup":  {with(ofKV, failed, isPastPoint, backup), "failed: n2: died; nothing was reverted: " + point + "the backup of kv is /b on n1"},
		"another member's last attempt":  {with(inTurn("n2", model.StepLeaving), attempted("n2", Attempts), isOverdue), "n2: failed: not back within 1h"},
		"the leader's own turn":          {with(ofKV, inTurn("n1", model.StepDraining), isOverdue), "n1: failed: its step draining did not end within 1h"},
		"the leader's last attempt":      {with(ofKV, inTurn("n1", model.StepDraining), attempted("n1", Attempts), isOverdue), "n1: failed: its step draining did not end within 1h"},
	})
}

func TestTranscript_Progress(t *testing.T) {
	reverted := with(inPhase(model.PhaseReverting), atStep(model.StepReverted, "n1", "n2", "n3"))
	named := func(name string) edit { return func(c *scene) { c.s.Members["n2"] = model.Member{Name: name} } }
	kvVerified := with(ofKV, areVerified("n1", "n2", "n3"))
	checkCases(t, asIs, note, cases[string]{
		"attempts count from the run's start": {with(answering("n2", "n3"), attempted("n2", 1), named("beta")), "beta: turn granted, attempt 2"},
		"a member without a name":             {with(answering("n2", "n3"), named("")), "n2: turn granted, attempt 1"},
		"an excluded member":                  {with(areVerified("n1", "n2", "n3"), atStep(model.StepExcluded, "n3")), "finished: every member but n3 runs 1.1.0"},
		"all hosts":                           {kvVerified, "finished: every host runs kv 1.1.0"},
		"unadopted hosts":                     {with(kvVerified, ignoring("unadopted")), "finished: every host but those that have not adopted it runs kv 1.1.0"},
		"the next pass":                       {with(ofKV, andWeb, areDone("n1", "n2", "n3")), "pass of web"},
		"the only pass":                       {with(ofKV, func(c *scene) { c.u.Pass = "" }), ""},
		"a rollback begins":                   {rollbackAsked, "rolling back to 1.0.0, asked by admin"},
		"an automatic rollback ends":          {reverted, "failed: rolled back to 1.0.0"},
		"a requested rollback ends":           {with(reverted, func(c *scene) { c.u.Asked = "admin" }), "rolled back to 1.0.0, as admin requested"},
	})
}

func TestNames_CountsBeyondTen(t *testing.T) {
	const ten = "a, b, c, d, e, f, g, h, i, j"
	for all, want := range map[string]string{ten: ten, ten + ", k, l": ten + " and 2 more"} {
		if got := Names(strings.Split(all, ", "), nil); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
