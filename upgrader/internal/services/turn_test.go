package services

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/internal/agent/executor"
	"github.com/theseusd/theseus/upgrader/internal/agent/journal"
	"github.com/theseusd/theseus/upgrader/internal/agent/monitor"
	. "github.com/theseusd/theseus/upgrader/internal/agent/rig"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
	"github.com/theseusd/theseus/upgrader/rollout"
)

func checkCases(t *testing.T, base Edit, do func(*Rig) string, each Cases) {
	CheckCases(t, All(setUp, base), do, each)
}

func setUp(r *Rig) {
	mon := monitor.New(r.Config)
	r.Probe = func(service string) error {
		_, err := mon.Probe(r.Ctx, service)
		return err
	}
	a := New(r.Config, mon, func(context.Context, string) error { return nil })
	e := executor.NewExecutor(r.Config, mon, map[string]executor.Kind{kind.Of(r.Up).ID: a})
	t := a.newTurn(e.NewTask(r.Picture()))
	r.Part = fixture{t, e}
	r.Build, r.Options, r.Outcome = &t.Build, &t.Options, &t.Outcome
}

func turnOf(r *Rig) fixture { return r.Part.(fixture) }

type fixture struct {
	*turn
	executor *executor.Executor
}

func (t *turn) step(ctx context.Context, effect rollout.Effect) error {
	t.Effect = effect
	return t.Execute(ctx)
}

func TestTry_Obstacles(t *testing.T) {
	released := func(r *Rig) { r.Services = nil }
	checkCases(t, AsIs, func(r *Rig) string {
		return r.Result(step.FailureOf(strings.Join(turnOf(r).agent.Try(r.Ctx, r.Up).Findings, "")))
	}, Cases{
		"an upgrade":               {AsIs, "package, check, ok"},
		"a restart has no package": {Restarts, "check, ok"},
		"released after staging":   {released, "failure"},
		"never adopted":            {All(released, func(r *Rig) { r.Up.Members = r.Up.Members[1:] }), "ok"},
		"adopted after staging":    {func(r *Rig) { r.Up.Members = nil }, "package, check, ok"},
	})
}

func TestTurnPrepare_Checks(t *testing.T) {
	drift := func(r *Rig) { r.Services[0].Issues = []string{"changed"} }
	checkCases(t, Has("safe-to-stop"), func(r *Rig) string { return r.Result(turnOf(r).step(r.Ctx, rollout.Arm)) }, Cases{
		"an upgrade":                  {AsIs, "package, safe-to-stop, ok"},
		"an untrusted package":        {Refuses("package"), "package, [failed]"},
		"a revert without its tree":   {All(GoesBack, func(r *Rig) { r.Services[0].Installed = nil }), "[failed]"},
		"a revert with drift":         {All(GoesBack, drift), "[failed]"},
		"a revert of a dead instance": {All(GoesBack, drift, Sick("db")), "ok"},
	})
}

func TestPrepared_OnlyForItsAttempt(t *testing.T) {
	checkCases(t, func(r *Rig) { r.Must(turnOf(r).step(r.Ctx, rollout.Arm)) }, func(r *Rig) string { return fmt.Sprint(turnOf(r).executor.Prepared(r.Up)) }, Cases{
		"the same": {AsIs, "1"},
		"the next": {func(r *Rig) { r.Up.Turn.Attempt++ }, "0"},
	})
}

func TestTurnDrain_Decisions(t *testing.T) {
	checkCases(t, AsIs, func(r *Rig) string { return r.Result(turnOf(r).step(r.Ctx, rollout.Drain)) + turnOf(r).Journal.Undrain }, Cases{
		"undrain without drain":       {Has("undrain"), "[leaving]new"},
		"it reports the new version":  {Probes(host.Probe{Version: "1.0.1"}), "[failed]"},
		"so does a stale process":     {Probes(host.Probe{Version: "1.0.1", Stale: "pid 7"}), "[leaving]"},
		"it reports a third version":  {Probes(host.Probe{Version: "0.9.0"}), "[leaving]"},
		"a leader without hand-over":  {Leads, "[leaving]"},
		"the hand-over has no effect": {All(Leads, Has("hand-over")), "hand-over 1/1, [failed]"},
	})
}

func TestTurnRecheck_OldSurvey(t *testing.T) {
	cleared := func(ago time.Duration) Edit {
		return func(r *Rig) {
			r.Peer.Healthy = true
			r.Must(turnOf(r).recheck(r.Ctx))
			time.Sleep(ago)
			PeerSick(r)
		}
	}
	alone := All(PeerLacksDB, func(r *Rig) { r.Up.Members = r.Up.Members[:1] })
	checkCases(t, PeerSick, func(r *Rig) string { return r.Result(turnOf(r).recheck(r.Ctx)) }, Cases{
		"fresh":                   {cleared(monitor.AnswerAge - 1), "ok"},
		"old":                     {cleared(monitor.AnswerAge), "failure"},
		"the switch runs":         {Switching, "ok"},
		"the link has moved":      {OnNewTree, "ok"},
		"a restart has not begun": {All(OnNewTree, Restarts), "failure"},
		"the only instance leads": {All(alone, Leads, Has("hand-over")), "ok"},
	})
}

func TestSwitchTo_AfterInterruption(t *testing.T) {
	failed := func(r *Rig) { turnOf(r).Journal = journal.Service{Stage: journal.StageFailed, Failure: "died"} }
	begun := func(r *Rig) { turnOf(r).Journal.Stage = journal.StageSwitching }
	lastFailed := All(OnNewTree, func(r *Rig) { r.Services[0].Failure = "no start" })
	checkCases(t, AsIs, func(r *Rig) string { return r.Result(turnOf(r).switchTree(r.Ctx)) }, Cases{
		"another switch is resumed first": {Switching, "resume, switch, ok"},
		"it fails":                        {All(Switching, Fails("resume")), "resume, failure"},
		"a revert ignores that failure":   {All(Switching, Fails("resume"), failed), "resume, switch, ok"},
		"but waits for the helper":        {All(Switching, Breaks("resume"), failed), "resume, retry"},
		"this turn's switch has failed":   {All(lastFailed, begun), "failure"},
		"an earlier switch has failed":    {lastFailed, "ok"},
		"a rollback restarts":             {All(OnNewTree, GoesBack), "switch, ok"},
		"but only once":                   {All(OnNewTree, GoesBack, begun), "ok"},
		"a resumed restart is done":       {All(OnNewTree, Restarts, Switching, begun), "resume, ok"},
		"unless it was an earlier one":    {All(OnNewTree, Restarts, Switching), "resume, switch, ok"},
	})
}

func TestResume_AsksHostAgain(t *testing.T) {
	checkCases(t, AsIs, func(r *Rig) string {
		return r.Result(turnOf(r).agent.resume(r.Ctx, host.Service{Name: "db", Switching: true}))
	}, Cases{
		"the switch is unfinished": {Switching, "resume, ok"},
		"a turn has finished it":   {AsIs, "ok"},
	})
}

func TestCleanStop_Exemptions(t *testing.T) {
	checkCases(t, Killed, func(r *Rig) string { return r.Result(turnOf(r).checkCleanStop(r.Ctx)) }, Cases{
		"an upgrade":       {AsIs, "failure"},
		"a rollback":       {GoesBack, "ok"},
		"a late host":      {InPhase(model.PhaseFinished), "ok"},
		"ignore unit":      {Ignores("unit"), "ok"},
		"ignore unhealthy": {Ignores("unhealthy"), "ok"},
	})
}

func TestTurn_TargetVersionAndHealthWait(t *testing.T) {
	option := func(r *Rig) { r.Up.Options.More = map[string]string{model.OptionHealthWait: "9s"} }
	checkCases(t, option, func(r *Rig) string {
		wait, _ := turnOf(r).HealthWait(r.Ctx)
		return fmt.Sprint(turnOf(r).version(), " ", wait)
	}, Cases{
		"an upgrade": {AsIs, "1.0.1 9s"},
		"a restart":  {Restarts, "1.0.0 9s"},
		"a rollback": {GoesBack, "1.0.0 5s"},
	})
}

func TestAfterStart_RepeatedWhileStarting(t *testing.T) {
	works := After(2*time.Second, func(r *Rig) { clear(r.Errs) })
	owed := func(r *Rig) { turnOf(r).Journal.AfterStart = true }
	checkCases(t, All(Has("after-start"), Fails("after-start"), works, owed), func(r *Rig) string {
		result := r.Result(turnOf(r).afterStart(r.Ctx))
		return fmt.Sprint(result, ", owed=", turnOf(r).Journal.AfterStart)
	}, Cases{
		"starting":  {Sick("db"), "after-start, ok, owed=false"},
		"down":      {Probes(host.Probe{Reason: "stopped", Down: true}), "after-start, failure, owed=false"},
		"no helper": {Breaks("after-start"), "after-start, retry, owed=true"},
	})
}

func TestProbation_Verdicts(t *testing.T) {
	const passed = "<nil>"
	checkCases(t, OnNewTree, func(r *Rig) string {
		err := turnOf(r).BringBack(r.Ctx, true)
		return fmt.Sprint(err)
	}, Cases{
		"never healthy":                 {Sick("db"), "not healthy within 5s: refused"},
		"restarted":                     {Process("1", "2"), "db was restarted during its probation"},
		"its process becomes unknown":   {Process("1", ""), passed},
		"its process becomes known":     {Process("", "1"), passed},
		"an unhealthy peer":             {PeerSick, "not healthy within 5s: db is not healthy on n2: "},
		"a silent peer":                 {Breaks("n2"), passed},
		"an excluded peer":              {All(PeerSick, PeerAt(model.StepExcluded)), passed},
		"another late peer":             {All(PeerSick, PeerAt(model.StepWaiting), InPhase(model.PhaseFinished)), passed},
		"a wave whose run was unstaged": {func(r *Rig) { r.Up.Turn.Wave = 1 }, passed},
	})
}

func TestNeighbours_MustStayHealthy(t *testing.T) {
	dies := After(time.Second, Sick("web"))
	checkCases(t, WithWeb, func(r *Rig) string {
		r.Must(turnOf(r).noteNeighbours(r.Ctx))
		time.Sleep(time.Second)
		var err error
		turnOf(r).Journal, err = r.Journals().ReadService("db")
		r.Must(err)
		_, err = turnOf(r).checkNeighbours(r.Ctx)
		return r.Result(err)
	}, Cases{
		"healthy":                {AsIs, "ok"},
		"dies":                   {dies, "failure"},
		"dies, and serves again": {After(time.Second, func(r *Rig) { r.Probes["web"] = host.Probe{Restarts: 1} }), "ok"},
		"unhealthy before":       {Sick("web"), "ok"},
		"a rollback":             {All(dies, GoesBack), "ok"},
		"ignore unhealthy":       {All(dies, Ignores("unhealthy")), "ok"},
	})
}

func TestFailRevert_ContinuesOnlyForWaitingHost(t *testing.T) {
	checkCases(t, All(GoesBack, PeerSick, func(r *Rig) { turnOf(r).Journal.Stage = journal.StageFailed }), func(r *Rig) string { return r.Result(turnOf(r).failRevert(r.Ctx, "died")) }, Cases{
		"it waits":                 {PeerAt(model.StepReverting), "[reverted]"},
		"it is reverted":           {PeerAt(model.StepReverted), "[failed]"},
		"it waits in another pass": {All(PeerAt(model.StepReverting), func(r *Rig) { r.Up.Members[1].Service = "web" }), "[failed]"},
	})
}

func TestPastPoint_WithoutRecord(t *testing.T) {
	untilLeader := func(r *Rig) { r.Up.Archive.Services[0].Rollback, r.Peer.Image = model.RollbackUntilLeader, "new" }
	checkCases(t, untilLeader, func(r *Rig) string { return fmt.Sprint(turnOf(r).pastPoint(r.Ctx)) }, Cases{
		"before it":                 {AsIs, "false <nil>"},
		"known at the task's start": {func(r *Rig) { r.Up.NoReturn = &model.NoReturn{} }, "true <nil>"},
		"the new version leads":     {PeerLeads, "true <nil>"},
	})
}

func TestPassPoint_NeedsQuorum(t *testing.T) {
	checkCases(t, AsIs, func(r *Rig) string {
		return r.Result(turnOf(r).passPoint(r.Ctx, "new format"))
	}, Cases{"recorded": {AsIs, "ok"}, "no quorum": {Breaks("propose"), "retry"}})
}

func TestTurnDrain_DependentSinceTheChecks(t *testing.T) {
	dependent := func(r *Rig) {
		r.Inspection.Companions = []string{"web.service"}
		r.Inspection.Add("unit", model.Soft, "stopping it also stops the service web", "")
	}
	checkCases(t, All(WithWeb, Has("drain"), dependent), func(r *Rig) string { return r.Result(turnOf(r).step(r.Ctx, rollout.Drain)) }, Cases{
		"an upgrade": {AsIs, "[failed]"},
		"a restart":  {Restarts, "[failed]"},
		"accepted":   {Ignores("unit"), "drain, [leaving]"},
		"a rollback": {GoesBack, "drain, [leaving]"},
	})
}

// The flags are those that releases up to protocol level 8 have written.
func TestJournal_OfEarlierRelease(t *testing.T) {
	wrote := func(flags string) Edit {
		return func(r *Rig) {
			r.Must(os.WriteFile(r.Journals().ServicePath("db"), []byte(`{"turn":"u/db/1","undrain":"new"`+flags+"}"), 0o600))
		}
	}
	checkCases(t, All(Restarts, OnNewTree), func(r *Rig) string {
		j, err := r.Journals().ReadService("db")
		r.Must(err)
		turnOf(r).Effect = rollout.Swap
		return fmt.Sprintf("%s %s: %s", j.Undrain, j.Stage, r.Result(turnOf(r).take(r.Ctx)))
	}, Cases{
		"drained":     {wrote(""), "new : switch, [probation]"},
		"begun":       {wrote(`,"begun":true,"after-start":true`), "new switching: switch, [probation]"},
		"resumed":     {wrote(`,"begun":true,"resumed":true`), "new resumed: [probation]"},
		"switched":    {wrote(`,"begun":true,"switched":true,"resumed":true`), "new switched: [probation]"},
		"failed stop": {wrote(`,"begun":true,"failure":"x"`), "new failed-early: [failed]"},
		"failed":      {wrote(`,"begun":true,"switched":true,"failure":"x"`), "new failed: [failed]"},
		"blamed":      {wrote(`,"begun":true,"switched":true,"failure":"x","blame":true`), "new failed-build: [failed]"},
	})
}
