package agent

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
)

func TestTry_Obstacles(t *testing.T) {
	released := func(r *rig) { r.services = nil }
	checkCases(t, asIs, func(r *rig) string { return r.result(failureOf(strings.Join(r.Try(r.ctx, r.up), ""))) }, cases{
		"an upgrade":               {asIs, "package, check, ok"},
		"a restart has no package": {restarts, "check, ok"},
		"released after staging":   {released, "failure"},
		"never adopted":            {all(released, func(r *rig) { r.up.Members = r.up.Members[1:] }), "ok"},
		"adopted after staging":    {func(r *rig) { r.up.Members = nil }, "package, check, ok"},
	})
}

func TestTurnPrepare_Checks(t *testing.T) {
	drift := func(r *rig) { r.services[0].Issues = []string{"changed"} }
	checkCases(t, has("safe-to-stop"), func(r *rig) string { return r.result(r.turn.step(r.ctx, rollout.Arm)) }, cases{
		"an upgrade":                  {asIs, "package, safe-to-stop, ok"},
		"an untrusted package":        {refuses("package"), "package, [failed]"},
		"a revert without its tree":   {all(goesBack, func(r *rig) { r.services[0].Installed = nil }), "[failed]"},
		"a revert with drift":         {all(goesBack, drift), "[failed]"},
		"a revert of a dead instance": {all(goesBack, drift, sick("db")), "ok"},
	})
}

func TestPrepared_OnlyForItsAttempt(t *testing.T) {
	checkCases(t, func(r *rig) { r.must(r.turn.step(r.ctx, rollout.Arm)) }, func(r *rig) string { return fmt.Sprint(r.Prepared(r.up)) }, cases{
		"the same": {asIs, "1"},
		"the next": {func(r *rig) { r.up.Turn.Attempt++ }, "0"},
	})
}

var leads = probes(host.Probe{Leader: true})

func TestTurnDrain_Decisions(t *testing.T) {
	checkCases(t, asIs, func(r *rig) string { return r.result(r.turn.step(r.ctx, rollout.Drain)) + r.turn.journal.Undrain }, cases{
		"undrain without drain":       {has("undrain"), "[leaving]new"},
		"it reports the new version":  {probes(host.Probe{Version: "1.0.1"}), "[failed]"},
		"so does a stale process":     {probes(host.Probe{Version: "1.0.1", Stale: "pid 7"}), "[leaving]"},
		"it reports a third version":  {probes(host.Probe{Version: "0.9.0"}), "[leaving]"},
		"a leader without hand-over":  {leads, "[leaving]"},
		"the hand-over has no effect": {all(leads, has("hand-over")), "hand-over 1/1, [failed]"},
	})
}

func TestTurnRecheck_OldSurvey(t *testing.T) {
	cleared := func(ago time.Duration) edit {
		return func(r *rig) {
			r.peer.Healthy = true
			r.must(r.turn.recheck(r.ctx))
			time.Sleep(ago)
			peerSick(r)
		}
	}
	alone := all(peerLacksDB, func(r *rig) { r.up.Members = r.up.Members[:1] })
	checkCases(t, peerSick, func(r *rig) string { return r.result(r.turn.recheck(r.ctx)) }, cases{
		"fresh":                   {cleared(answerAge - 1), "ok"},
		"old":                     {cleared(answerAge), "failure"},
		"the switch runs":         {switching, "ok"},
		"the link has moved":      {onNewTree, "ok"},
		"a restart has not begun": {all(onNewTree, restarts), "failure"},
		"the only instance leads": {all(alone, leads, has("hand-over")), "ok"},
	})
}

func TestSwitchTo_AfterInterruption(t *testing.T) {
	failed := func(r *rig) { r.turn.journal = journal{Stage: stageFailed, Failure: "died"} }
	begun := func(r *rig) { r.turn.journal.Stage = stageSwitching }
	lastFailed := all(onNewTree, func(r *rig) { r.services[0].Failure = "no start" })
	checkCases(t, asIs, func(r *rig) string { return r.result(r.turn.switchTree(r.ctx)) }, cases{
		"another switch is resumed first": {switching, "resume, switch, ok"},
		"it fails":                        {all(switching, fails("resume")), "resume, failure"},
		"a revert ignores that failure":   {all(switching, fails("resume"), failed), "resume, switch, ok"},
		"but waits for the helper":        {all(switching, breaks("resume"), failed), "resume, retry"},
		"this turn's switch has failed":   {all(lastFailed, begun), "failure"},
		"an earlier switch has failed":    {lastFailed, "ok"},
		"a rollback restarts":             {all(onNewTree, goesBack), "switch, ok"},
		"but only once":                   {all(onNewTree, goesBack, begun), "ok"},
		"a resumed restart is done":       {all(onNewTree, restarts, switching, begun), "resume, ok"},
		"unless it was an earlier one":    {all(onNewTree, restarts, switching), "resume, switch, ok"},
	})
}

func TestResume_AsksHostAgain(t *testing.T) {
	checkCases(t, asIs, func(r *rig) string { return r.result(r.resume(r.ctx, host.Service{Name: "db", Switching: true})) }, cases{
		"the switch is unfinished": {switching, "resume, ok"},
		"a turn has finished it":   {asIs, "ok"},
	})
}

func killed(r *rig) { r.services[0].Killed = "SIGKILL" }

func TestCleanStop_Exemptions(t *testing.T) {
	checkCases(t, killed, func(r *rig) string { return r.result(r.turn.checkCleanStop(r.ctx)) }, cases{
		"an upgrade":       {asIs, "failure"},
		"a rollback":       {goesBack, "ok"},
		"a late host":      {inPhase(model.PhaseFinished), "ok"},
		"ignore unit":      {ignores("unit"), "ok"},
		"ignore unhealthy": {ignores("unhealthy"), "ok"},
	})
}

func TestTurn_TargetVersionAndHealthWait(t *testing.T) {
	option := func(r *rig) { r.up.Options.More = map[string]string{model.OptionHealthWait: "9s"} }
	checkCases(t, option, func(r *rig) string {
		wait, _ := r.turn.healthWait(r.ctx)
		return fmt.Sprint(r.turn.version(), " ", wait)
	}, cases{
		"an upgrade": {asIs, "1.0.1 9s"},
		"a restart":  {restarts, "1.0.0 9s"},
		"a rollback": {goesBack, "1.0.0 5s"},
	})
}

func TestAfterStart_RepeatedWhileStarting(t *testing.T) {
	works := after(2*time.Second, func(r *rig) { clear(r.errs) })
	owed := func(r *rig) { r.turn.journal.AfterStart = true }
	checkCases(t, all(has("after-start"), fails("after-start"), works, owed), func(r *rig) string {
		result := r.result(r.turn.afterStart(r.ctx))
		return fmt.Sprint(result, ", owed=", r.turn.journal.AfterStart)
	}, cases{
		"starting":  {sick("db"), "after-start, ok, owed=false"},
		"down":      {probes(host.Probe{Reason: "stopped", Down: true}), "after-start, failure, owed=false"},
		"no helper": {breaks("after-start"), "after-start, retry, owed=true"},
	})
}

// process changes the process of db during a probation.
func process(from, to string) edit {
	return all(probes(host.Probe{Process: from}), after(time.Second, probes(host.Probe{Process: to})))
}

func TestProbation_Verdicts(t *testing.T) {
	const passed = "<nil>"
	checkCases(t, onNewTree, func(r *rig) string {
		err := r.turn.probation(r.ctx, true)
		return fmt.Sprint(err)
	}, cases{
		"never healthy":                 {sick("db"), "not healthy within 5s: refused"},
		"restarted":                     {process("1", "2"), "db was restarted during its probation"},
		"its process becomes unknown":   {process("1", ""), passed},
		"its process becomes known":     {process("", "1"), passed},
		"an unhealthy peer":             {peerSick, "not healthy within 5s: db is not healthy on n2: "},
		"a silent peer":                 {breaks("n2"), passed},
		"an excluded peer":              {all(peerSick, peerAt(model.StepExcluded)), passed},
		"another late peer":             {all(peerSick, peerAt(model.StepWaiting), inPhase(model.PhaseFinished)), passed},
		"a wave whose run was unstaged": {func(r *rig) { r.up.Turn.Wave = 1 }, passed},
	})
}

func TestNeighbours_MustStayHealthy(t *testing.T) {
	dies := after(time.Second, sick("web"))
	checkCases(t, withWeb, func(r *rig) string {
		r.must(r.turn.noteNeighbours(r.ctx))
		time.Sleep(time.Second)
		var err error
		r.turn.journal, err = r.readJournal("db")
		r.must(err)
		_, err = r.turn.checkNeighbours(r.ctx)
		return r.result(err)
	}, cases{
		"healthy":                {asIs, "ok"},
		"dies":                   {dies, "failure"},
		"dies, and serves again": {after(time.Second, func(r *rig) { r.probes["web"] = host.Probe{Restarts: 1} }), "ok"},
		"unhealthy before":       {sick("web"), "ok"},
		"a rollback":             {all(dies, goesBack), "ok"},
		"ignore unhealthy":       {all(dies, ignores("unhealthy")), "ok"},
	})
}

func TestFailRevert_ContinuesOnlyForWaitingHost(t *testing.T) {
	checkCases(t, all(goesBack, peerSick, func(r *rig) { r.turn.journal.Stage = stageFailed }), func(r *rig) string { return r.result(r.turn.failRevert(r.ctx, "died")) }, cases{
		"it waits":                 {peerAt(model.StepReverting), "[reverted]"},
		"it is reverted":           {peerAt(model.StepReverted), "[failed]"},
		"it waits in another pass": {all(peerAt(model.StepReverting), func(r *rig) { r.up.Members[1].Service = "web" }), "[failed]"},
	})
}

func TestPastPoint_WithoutRecord(t *testing.T) {
	untilLeader := func(r *rig) { r.up.Archive.Services[0].Rollback, r.peer.Image = model.RollbackUntilLeader, "new" }
	checkCases(t, untilLeader, func(r *rig) string { return fmt.Sprint(r.turn.pastPoint(r.ctx)) }, cases{
		"before it":                 {asIs, "false <nil>"},
		"known at the task's start": {func(r *rig) { r.up.NoReturn = &model.NoReturn{} }, "true <nil>"},
		"the new version leads":     {peerLeads, "true <nil>"},
	})
}

func TestHandOver_PrefersHostsThatHadTheirTurn(t *testing.T) {
	checkCases(t, asIs, func(r *rig) string { return r.result(r.turn.runHandOver(r.ctx, "db", "new")) }, cases{
		"done":                 {asIs, "hand-over 1/1, ok"},
		"waiting":              {peerAt(model.StepWaiting), "hand-over 0/1, ok"},
		"done in another pass": {func(r *rig) { r.up.Members[1].Service = "web" }, "hand-over 0/1, ok"},
		"without the service":  {peerLacksDB, "hand-over 0/0, ok"},
	})
}

func TestPassPoint_NeedsQuorum(t *testing.T) {
	checkCases(t, asIs, func(r *rig) string {
		return r.result(r.turn.passPoint(r.ctx, "new format"))
	}, cases{"recorded": {asIs, "ok"}, "no quorum": {breaks("propose"), "retry"}})
}

func TestTurnDrain_DependentSinceTheChecks(t *testing.T) {
	dependent := func(r *rig) {
		r.inspection.Companions = []string{"web.service"}
		r.inspection.Add("unit", model.Soft, "stopping it also stops the service web", "")
	}
	checkCases(t, all(withWeb, has("drain"), dependent), func(r *rig) string { return r.result(r.turn.step(r.ctx, rollout.Drain)) }, cases{
		"an upgrade": {asIs, "[failed]"},
		"a restart":  {restarts, "[failed]"},
		"accepted":   {ignores("unit"), "drain, [leaving]"},
		"a rollback": {goesBack, "drain, [leaving]"},
	})
}

// The flags are those that releases up to protocol level 8 have written.
func TestJournal_OfEarlierRelease(t *testing.T) {
	wrote := func(flags string) edit {
		return func(r *rig) {
			r.must(os.WriteFile(r.journalPath("db"), []byte(`{"turn":"u/db/1","undrain":"new"`+flags+"}"), 0o600))
		}
	}
	checkCases(t, all(restarts, onNewTree), func(r *rig) string {
		j, err := r.readJournal("db")
		r.must(err)
		r.turn.effect = rollout.Swap
		return fmt.Sprintf("%s %s: %s", j.Undrain, j.Stage, r.result(r.turn.take(r.ctx)))
	}, cases{
		"drained":     {wrote(""), "new : switch, [probation]"},
		"begun":       {wrote(`,"begun":true,"after-start":true`), "new switching: switch, [probation]"},
		"resumed":     {wrote(`,"begun":true,"resumed":true`), "new resumed: [probation]"},
		"switched":    {wrote(`,"begun":true,"switched":true,"resumed":true`), "new switched: [probation]"},
		"failed stop": {wrote(`,"begun":true,"failure":"x"`), "new failed-early: [failed]"},
		"failed":      {wrote(`,"begun":true,"switched":true,"failure":"x"`), "new failed: [failed]"},
		"blamed":      {wrote(`,"begun":true,"switched":true,"failure":"x","blame":true`), "new failed-build: [failed]"},
	})
}
