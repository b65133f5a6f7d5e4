package service

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/rig"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/rollout"
)

func checkCases(t *testing.T, base rig.Edit, do func(*rig.Rig) string, each rig.Cases) {
	rig.CheckCases(t, rig.All(setUp, base), do, each)
}

func setUp(r *rig.Rig) {
	mon := agent.New(r.Config)
	r.Probe = func(service string) error {
		_, err := mon.Probe(r.Ctx, service)
		return err
	}
	a := New(r.Config, mon, func(context.Context, string) error { return nil })
	e := agent.NewExecutor(r.Config, mon, map[string]agent.Kind{kind.Of(r.Up).ID: a})
	t := a.newTurn(e.NewTask(r.Picture(), r.Up))
	r.Part = fixture{t, e}
	r.Build, r.Options, r.Outcome = &t.Build, &t.Options, &t.Outcome
}

func turnOf(r *rig.Rig) fixture { return r.Part.(fixture) }

type fixture struct {
	*turn
	executor *agent.Executor
}

func (t *turn) step(ctx context.Context, effect rollout.Effect) error {
	t.Effect = effect
	return t.Execute(ctx)
}

func TestTry_Obstacles(t *testing.T) {
	released := func(r *rig.Rig) { r.Services = nil }
	checkCases(t, rig.AsIs, func(r *rig.Rig) string {
		return r.Result(step.FailureOf(strings.Join(turnOf(r).agent.Try(r.Ctx, r.Up).Findings, "")))
	}, rig.Cases{
		"an upgrade":               {rig.AsIs, "package, check, ok"},
		"a restart has no package": {rig.Restarts, "check, ok"},
		"released after staging":   {released, "failure"},
		"never adopted":            {rig.All(released, func(r *rig.Rig) { r.Up.Members = r.Up.Members[1:] }), "ok"},
		"adopted after staging":    {func(r *rig.Rig) { r.Up.Members = nil }, "package, check, ok"},
	})
}

func TestTurnPrepare_Checks(t *testing.T) {
	drift := func(r *rig.Rig) { r.Services[0].Issues = []string{"changed"} }
	checkCases(t, rig.Has("safe-to-stop"), func(r *rig.Rig) string { return r.Result(turnOf(r).step(r.Ctx, rollout.Arm)) }, rig.Cases{
		"an upgrade":                  {rig.AsIs, "package, safe-to-stop, ok"},
		"an untrusted package":        {rig.Refuses("package"), "package, [failed]"},
		"a revert without its tree":   {rig.All(rig.GoesBack, func(r *rig.Rig) { r.Services[0].Installed = nil }), "[failed]"},
		"a revert with drift":         {rig.All(rig.GoesBack, drift), "[failed]"},
		"a revert of a dead instance": {rig.All(rig.GoesBack, drift, rig.Sick("db")), "ok"},
	})
}

func TestPrepared_OnlyForItsAttempt(t *testing.T) {
	checkCases(t, func(r *rig.Rig) { r.Must(turnOf(r).step(r.Ctx, rollout.Arm)) }, func(r *rig.Rig) string { return fmt.Sprint(turnOf(r).executor.Prepared(r.Up)) }, rig.Cases{
		"the same": {rig.AsIs, "1"},
		"the next": {func(r *rig.Rig) { r.Up.Turn.Attempt++ }, "0"},
	})
}

func TestTurnDrain_Decisions(t *testing.T) {
	checkCases(t, rig.AsIs, func(r *rig.Rig) string {
		return r.Result(turnOf(r).step(r.Ctx, rollout.Drain)) + turnOf(r).Journal.Undrain
	}, rig.Cases{
		"undrain without drain":       {rig.Has("undrain"), "[leaving]new"},
		"it reports the new version":  {rig.Probes(host.Probe{Version: "1.0.1"}), "[failed]"},
		"so does a stale process":     {rig.Probes(host.Probe{Version: "1.0.1", Stale: "pid 7"}), "[leaving]"},
		"it reports a third version":  {rig.Probes(host.Probe{Version: "0.9.0"}), "[leaving]"},
		"a leader without hand-over":  {rig.Leads, "[leaving]"},
		"the hand-over has no effect": {rig.All(rig.Leads, rig.Has("hand-over")), "hand-over 1/1, [failed]"},
	})
}

func TestTurnRecheck_OldSurvey(t *testing.T) {
	cleared := func(ago time.Duration) rig.Edit {
		return func(r *rig.Rig) {
			r.Peer.Healthy = true
			r.Must(turnOf(r).recheck(r.Ctx))
			time.Sleep(ago)
			rig.PeerSick(r)
		}
	}
	alone := rig.All(rig.PeerLacksDB, func(r *rig.Rig) { r.Up.Members = r.Up.Members[:1] })
	checkCases(t, rig.PeerSick, func(r *rig.Rig) string { return r.Result(turnOf(r).recheck(r.Ctx)) }, rig.Cases{
		"fresh":                   {cleared(agent.AnswerAge - 1), "ok"},
		"old":                     {cleared(agent.AnswerAge), "failure"},
		"the switch runs":         {rig.Switching, "ok"},
		"the link has moved":      {rig.OnNewTree, "ok"},
		"a restart has not begun": {rig.All(rig.OnNewTree, rig.Restarts), "failure"},
		"the only instance leads": {rig.All(alone, rig.Leads, rig.Has("hand-over")), "ok"},
	})
}

func TestSwitchTo_AfterInterruption(t *testing.T) {
	failed := func(r *rig.Rig) { turnOf(r).Journal = journal.Service{Stage: journal.StageFailed, Failure: "died"} }
	begun := func(r *rig.Rig) { turnOf(r).Journal.Stage = journal.StageSwitching }
	lastFailed := rig.All(rig.OnNewTree, func(r *rig.Rig) { r.Services[0].Failure = "no start" })
	checkCases(t, rig.AsIs, func(r *rig.Rig) string { return r.Result(turnOf(r).switchTree(r.Ctx)) }, rig.Cases{
		"another switch is resumed first": {rig.Switching, "resume, switch, ok"},
		"it fails":                        {rig.All(rig.Switching, rig.Fails("resume")), "resume, failure"},
		"a revert ignores that failure":   {rig.All(rig.Switching, rig.Fails("resume"), failed), "resume, switch, ok"},
		"but waits for the helper":        {rig.All(rig.Switching, rig.Breaks("resume"), failed), "resume, retry"},
		"this turn's switch has failed":   {rig.All(lastFailed, begun), "failure"},
		"an earlier switch has failed":    {lastFailed, "ok"},
		"a rollback restarts":             {rig.All(rig.OnNewTree, rig.GoesBack), "switch, ok"},
		"but only once":                   {rig.All(rig.OnNewTree, rig.GoesBack, begun), "ok"},
		"a resumed restart is done":       {rig.All(rig.OnNewTree, rig.Restarts, rig.Switching, begun), "resume, ok"},
		"unless it was an earlier one":    {rig.All(rig.OnNewTree, rig.Restarts, rig.Switching), "resume, switch, ok"},
	})
}

func TestResume_AsksHostAgain(t *testing.T) {
	checkCases(t, rig.AsIs, func(r *rig.Rig) string {
		return r.Result(turnOf(r).agent.resume(r.Ctx, host.Service{Name: "db", Switching: true}))
	}, rig.Cases{
		"the switch is unfinished": {rig.Switching, "resume, ok"},
		"a turn has finished it":   {rig.AsIs, "ok"},
	})
}

func TestCleanStop_Exemptions(t *testing.T) {
	checkCases(t, rig.Killed, func(r *rig.Rig) string { return r.Result(turnOf(r).checkCleanStop(r.Ctx)) }, rig.Cases{
		"an upgrade":       {rig.AsIs, "failure"},
		"a rollback":       {rig.GoesBack, "ok"},
		"a late host":      {rig.InPhase(model.PhaseFinished), "ok"},
		"ignore unit":      {rig.Ignores("unit"), "ok"},
		"ignore unhealthy": {rig.Ignores("unhealthy"), "ok"},
	})
}

func TestTurn_TargetVersionAndHealthWait(t *testing.T) {
	option := func(r *rig.Rig) { r.Up.Options.More = map[string]string{model.OptionHealthWait: "9s"} }
	checkCases(t, option, func(r *rig.Rig) string {
		wait, _ := turnOf(r).HealthWait(r.Ctx)
		return fmt.Sprint(turnOf(r).version(), " ", wait)
	}, rig.Cases{
		"an upgrade": {rig.AsIs, "1.0.1 9s"},
		"a restart":  {rig.Restarts, "1.0.0 9s"},
		"a rollback": {rig.GoesBack, "1.0.0 5s"},
	})
}

func TestAfterStart_RepeatedWhileStarting(t *testing.T) {
	works := rig.After(2*time.Second, func(r *rig.Rig) { clear(r.Errs) })
	owed := func(r *rig.Rig) { turnOf(r).Journal.AfterStart = true }
	checkCases(t, rig.All(rig.Has("after-start"), rig.Fails("after-start"), works, owed), func(r *rig.Rig) string {
		result := r.Result(turnOf(r).afterStart(r.Ctx))
		return fmt.Sprint(result, ", owed=", turnOf(r).Journal.AfterStart)
	}, rig.Cases{
		"starting":  {rig.Sick("db"), "after-start, ok, owed=false"},
		"down":      {rig.Probes(host.Probe{Reason: "stopped", Down: true}), "after-start, failure, owed=false"},
		"no helper": {rig.Breaks("after-start"), "after-start, retry, owed=true"},
	})
}

func TestProbation_Verdicts(t *testing.T) {
	const passed = "<nil>"
	checkCases(t, rig.OnNewTree, func(r *rig.Rig) string {
		err := turnOf(r).BringBack(r.Ctx, true)
		return fmt.Sprint(err)
	}, rig.Cases{
		"never healthy":                 {rig.Sick("db"), "not healthy within 5s: refused"},
		"restarted":                     {rig.Process("1", "2"), "db was restarted during its probation"},
		"its process becomes unknown":   {rig.Process("1", ""), passed},
		"its process becomes known":     {rig.Process("", "1"), passed},
		"an unhealthy peer":             {rig.PeerSick, "not healthy within 5s: db is not healthy on n2: "},
		"a silent peer":                 {rig.Breaks("n2"), passed},
		"an excluded peer":              {rig.All(rig.PeerSick, rig.PeerAt(model.StepExcluded)), passed},
		"another late peer":             {rig.All(rig.PeerSick, rig.PeerAt(model.StepWaiting), rig.InPhase(model.PhaseFinished)), passed},
		"a wave whose run was unstaged": {func(r *rig.Rig) { r.Up.Turn.Wave = 1 }, passed},
	})
}

func TestNeighbours_MustStayHealthy(t *testing.T) {
	dies := rig.After(time.Second, rig.Sick("web"))
	checkCases(t, rig.WithWeb, func(r *rig.Rig) string {
		r.Must(turnOf(r).noteNeighbours(r.Ctx))
		time.Sleep(time.Second)
		var err error
		turnOf(r).Journal, err = r.Journals().ReadService("db")
		r.Must(err)
		_, err = turnOf(r).checkNeighbours(r.Ctx)
		return r.Result(err)
	}, rig.Cases{
		"healthy":                {rig.AsIs, "ok"},
		"dies":                   {dies, "failure"},
		"dies, and serves again": {rig.After(time.Second, func(r *rig.Rig) { r.Probes["web"] = host.Probe{Restarts: 1} }), "ok"},
		"unhealthy before":       {rig.Sick("web"), "ok"},
		"a rollback":             {rig.All(dies, rig.GoesBack), "ok"},
		"ignore unhealthy":       {rig.All(dies, rig.Ignores("unhealthy")), "ok"},
	})
}

func TestFailRevert_ContinuesOnlyForWaitingHost(t *testing.T) {
	checkCases(t, rig.All(rig.GoesBack, rig.PeerSick, func(r *rig.Rig) { turnOf(r).Journal.Stage = journal.StageFailed }), func(r *rig.Rig) string { return r.Result(turnOf(r).failRevert(r.Ctx, "died")) }, rig.Cases{
		"it waits":                 {rig.PeerAt(model.StepReverting), "[reverted]"},
		"it is reverted":           {rig.PeerAt(model.StepReverted), "[failed]"},
		"it waits in another pass": {rig.All(rig.PeerAt(model.StepReverting), func(r *rig.Rig) { r.Up.Members[1].Service = "web" }), "[failed]"},
	})
}

func TestPastPoint_WithoutRecord(t *testing.T) {
	untilLeader := func(r *rig.Rig) { r.Up.Archive.Services[0].Rollback, r.Peer.Image = model.RollbackUntilLeader, "new" }
	checkCases(t, untilLeader, func(r *rig.Rig) string { return fmt.Sprint(turnOf(r).pastPoint(r.Ctx)) }, rig.Cases{
		"before it":                 {rig.AsIs, "false <nil>"},
		"known at the task's start": {func(r *rig.Rig) { r.Up.NoReturn = &model.NoReturn{} }, "true <nil>"},
		"the new version leads":     {rig.PeerLeads, "true <nil>"},
	})
}

func TestPassPoint_NeedsQuorum(t *testing.T) {
	checkCases(t, rig.AsIs, func(r *rig.Rig) string {
		return r.Result(turnOf(r).passPoint(r.Ctx, "new format"))
	}, rig.Cases{"recorded": {rig.AsIs, "ok"}, "no quorum": {rig.Breaks("propose"), "retry"}})
}

func TestTurnDrain_DependentSinceTheChecks(t *testing.T) {
	dependent := func(r *rig.Rig) {
		r.Inspection.Companions = []string{"web.service"}
		r.Inspection.Add("unit", model.Soft, "stopping it also stops the service web", "")
	}
	checkCases(t, rig.All(rig.WithWeb, rig.Has("drain"), dependent), func(r *rig.Rig) string { return r.Result(turnOf(r).step(r.Ctx, rollout.Drain)) }, rig.Cases{
		"an upgrade": {rig.AsIs, "[failed]"},
		"a restart":  {rig.Restarts, "[failed]"},
		"accepted":   {rig.Ignores("unit"), "drain, [leaving]"},
		"a rollback": {rig.GoesBack, "drain, [leaving]"},
	})
}

// The flags are those that releases up to protocol level 8 have written.
func TestJournal_OfEarlierRelease(t *testing.T) {
	wrote := func(flags string) rig.Edit {
		return func(r *rig.Rig) {
			r.Must(os.WriteFile(r.Journals().ServicePath("db"), []byte(`{"turn":"u/db/1","undrain":"new"`+flags+"}"), 0o600))
		}
	}
	checkCases(t, rig.All(rig.Restarts, rig.OnNewTree), func(r *rig.Rig) string {
		j, err := r.Journals().ReadService("db")
		r.Must(err)
		turnOf(r).Effect = rollout.Swap
		return fmt.Sprintf("%s %s: %s", j.Undrain, j.Stage, r.Result(turnOf(r).take(r.Ctx)))
	}, rig.Cases{
		"drained":     {wrote(""), "new : switch, [probation]"},
		"begun":       {wrote(`,"begun":true,"after-start":true`), "new switching: switch, [probation]"},
		"resumed":     {wrote(`,"begun":true,"resumed":true`), "new resumed: [probation]"},
		"switched":    {wrote(`,"begun":true,"switched":true,"resumed":true`), "new switched: [probation]"},
		"failed stop": {wrote(`,"begun":true,"failure":"x"`), "new failed-early: [failed]"},
		"failed":      {wrote(`,"begun":true,"switched":true,"failure":"x"`), "new failed: [failed]"},
		"blamed":      {wrote(`,"begun":true,"switched":true,"failure":"x","blame":true`), "new failed-build: [failed]"},
	})
}
