package rollout

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// observedWithVersions is like observedBy, with the cluster and member versions set.
func observedWithVersions(me string) Observed {
	s := observedBy(me)
	s.Gate, s.Version = "1.0.0", s.Members[me].Version
	return s
}

// withLostBinary marks a member as having lost its previous binary.
func withLostBinary(s Observed, id string) Observed {
	m := s.Members[id]
	m.LostBinary = "it is missing"
	s.Members[id] = m
	return s
}

func (s Observed) withAnswers(ids ...string) Observed {
	s.Answered = map[string]bool{}
	for _, id := range ids {
		s.Answered[id] = true
	}
	return s
}

func (s Observed) after(d time.Duration) Observed { s.Waited = d; return s }

func (s Observed) onFloor(version, floor string) Observed {
	s.Version, s.Floor = version, floor
	return s
}

func TestNext_Safeguards(t *testing.T) {
	paused := func(u *model.Upgrade) { u.Paused = &model.Pause{By: "admin"} }
	back := func(u *model.Upgrade) { u.Rollback = "admin" }
	in := func(p model.Phase) func(*model.Upgrade) { return func(u *model.Upgrade) { u.Phase = p } }
	option := func(o model.Options) func(*model.Upgrade) {
		return func(u *model.Upgrade) { o.Deadline = u.Options.Deadline; u.Options = o }
	}
	n2New := func(s Observed) Observed { return s.onNew("n2", "n2-boot2") }
	allNew := func(s Observed) Observed { return n2New(s).onNew("n1", "n1-boot2").onNew("n3", "n3-boot2") }
	five := func(s Observed) Observed { s.Voters = []string{"n1", "n2", "n3", "n4", "n5"}; return s }
	lead := func() Observed { return observedWithVersions("n1").leading() }
	first := func() Observed { return n2New(lead()) } // n2 is upgraded
	turnBack := sample.Asking(sample.Turn(sample.Going(model.StepReverted, model.StepWaiting, model.StepReverting), "n2", model.StepReverting), func(u *model.Upgrade) { u.Turn.Back = true })

	for _, c := range []struct {
		name string
		u    *model.Upgrade
		s    Observed
		op   fsm.Op
		do   Effect
		to   string
	}{
		{"paused: no turn is granted", sample.Asking(sample.Rollout(), paused), lead().withAnswers("n2", "n3"), "", "", ""},
		{"paused, a granted turn is withdrawn", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepWaiting), paused), lead(), fsm.OpTurnWithdraw, "", ""},
		{"paused: the turn is not claimed", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepWaiting), paused), func() Observed { s := observedWithVersions("n2"); s.Armed = 1; return s }(), "", "", ""},
		{"paused: a restarted member starts probation", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepLeaving), paused), first(), fsm.OpTurnStep, "", ""},
		{"paused: no timeout", sample.Asking(sample.Rollout(), paused), lead().after(100 * time.Hour), "", "", ""},
		{"paused while checking: no timeout", sample.Asking(sample.Asking(sample.Rollout(), in(model.PhaseChecking)), func(u *model.Upgrade) { paused(u); u.Members[2].Checked = 0 }), lead().after(100 * time.Hour), "", "", ""},
		{"paused, leadership does not move", sample.Asking(sample.Proved(sample.Done(sample.Rollout(), "n2", "n3")), paused), first().onNew("n3", "x"), "", "", ""},

		{"the first upgraded member gets the canary test", sample.Done(sample.Rollout(), "n2"), first(), "", Prove, "n2"},
		{"canary passed: the next turn is granted", sample.Proved(sample.Done(sample.Rollout(), "n2")), first().withAnswers("n2", "n3"), fsm.OpTurnGrant, "", ""},
		{"a canary finding fails the upgrade", sample.Proved(sample.Done(sample.Rollout(), "n2"), "lost"), first(), fsm.OpUpgradeMove, "", ""},
		{"all passed, a backup is made", sample.Checked(sample.Rollout()), lead(), "", BackUp, ""},
		{"a follower makes no backup", sample.Checked(sample.Rollout()), observedWithVersions("n2"), "", "", ""},
		{"backup done: rolling starts", sample.Asking(sample.Checked(sample.Rollout()), func(u *model.Upgrade) { u.BackupRun = u.Runs }), lead(), fsm.OpUpgradeMove, "", ""},
		{"an earlier run's backup does not count", sample.Asking(sample.Checked(sample.Rollout()), func(u *model.Upgrade) { u.Runs, u.BackupRun = 2, 1; sample.Passed(u) }), lead(), "", BackUp, ""},
		{"backup disabled", sample.Asking(sample.Checked(sample.Rollout()), option(model.Options{Backup: model.BackupNone})), lead(), fsm.OpUpgradeMove, "", ""},
		{"no backup before a patch", sample.Asking(sample.Checked(sample.Rollout()), func(u *model.Upgrade) { u.Archive.Version = "1.0.1" }), lead(), fsm.OpUpgradeMove, "", ""},
		{"no backup while a trial run is pending", sample.Checked(sample.Rollout(), "n3"), lead(), "", "", ""},
		{"backup timeout", sample.Checked(sample.Rollout()), lead().after(time.Hour), fsm.OpUpgradeMove, "", ""},
		{"a broken build is recorded", sample.Useless(sample.Proved(sample.Done(sample.Rollout(), "n2"), "lost")), first(), fsm.OpUpgradeUnfit, "", ""},
		{"an earlier run's canary failure is ignored", sample.Asking(sample.Useless(sample.Proved(sample.Done(sample.Rollout(), "n2"))), func(u *model.Upgrade) { u.Proof.Run = 0 }), first(), "", Prove, "n2"},
		{"a broken canary is marked only once", sample.Useless(sample.Proved(sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Member("n2").Step = model.StepFailed }), "lost")), first(), fsm.OpUpgradeMove, "", ""},
		{"a canary finding starts an automatic rollback", sample.Asking(sample.Proved(sample.Done(sample.Rollout(), "n2"), "lost"), option(model.Options{OnFailure: model.OnFailureRollback})), first(), fsm.OpRollbackBegin, "", ""},
		{"no automatic rollback without a previous binary", sample.Asking(sample.Proved(sample.Done(sample.Rollout(), "n2"), "lost"), option(model.Options{OnFailure: model.OnFailureRollback})), withLostBinary(first(), "n2"), fsm.OpUpgradeMove, "", ""},
		{"canary test timeout", sample.Done(sample.Rollout(), "n2"), first().after(time.Hour), fsm.OpUpgradeMove, "", ""},
		{"an earlier run's canary test does not count", sample.Asking(sample.Proved(sample.Done(sample.Rollout(), "n2")), func(u *model.Upgrade) { u.Proof.Run = 0 }), first(), "", Prove, "n2"},

		{"hold-after pauses", sample.Asking(sample.Proved(sample.Went(sample.Rollout(), "n2")), option(model.Options{HoldAfter: 1})), first().withAnswers("n2"), fsm.OpUpgradePause, "", ""},
		{"hold-after pauses once per run", sample.Asking(sample.Proved(sample.Went(sample.Rollout(), "n2")), func(u *model.Upgrade) { u.Options.HoldAfter, u.Held = 1, 1 }), first().withAnswers("n2", "n3"), fsm.OpTurnGrant, "", ""},
		{"hold-after ignores skipped members", sample.Asking(sample.At(sample.Rollout(), model.StepSkipped, "n2"), option(model.Options{HoldAfter: 1})), first().withAnswers("n2", "n3"), fsm.OpTurnGrant, "", ""},
		{"hold-after ignores earlier runs", sample.Asking(sample.Proved(sample.Done(sample.Rollout(), "n2")), option(model.Options{HoldAfter: 1})), first().withAnswers("n2", "n3"), fsm.OpTurnGrant, "", ""},
		{"a hold prevents automatic completion", sample.Asking(sample.Done(sample.Rollout(), "n1", "n2", "n3"), func(u *model.Upgrade) { u.Phase, u.Options.Hold = model.PhaseFinished, true }), allNew(lead()), "", "", ""},

		{"diverged records fail the upgrade", sample.Proved(sample.Done(sample.Rollout(), "n2")), func() Observed { s := first().withAnswers("n2", "n3"); s.Apart = []string{"n2 and n3"}; return s }(), fsm.OpUpgradeMove, "", ""},
		{"a restart that costs the quorum is not granted", func() *model.Upgrade {
			u := sample.Proved(sample.Done(sample.Rollout(), "n3"))
			u.Members = append(u.Members, model.Progress{ID: "n4", Step: model.StepExcluded}, model.Progress{ID: "n5", Step: model.StepExcluded})
			return u
		}(), five(lead().onNew("n3", "x").withAnswers("n2", "n3")), "", Survey, "n2"},
		{"ignoring the quorum allows the restart", func() *model.Upgrade {
			u := sample.Proved(sample.Done(sample.Rollout(), "n3"))
			u.Options.Ignore = []string{model.IgnoreQuorum}
			u.Members = append(u.Members, model.Progress{ID: "n4", Step: model.StepExcluded}, model.Progress{ID: "n5", Step: model.StepExcluded})
			return u
		}(), five(lead().onNew("n3", "x").withAnswers("n2", "n3")), fsm.OpTurnGrant, "", ""},

		{"S5 a done member on the old image waits again", sample.Proved(sample.Done(sample.Rollout(), "n2")), lead(), fsm.OpUpgradeCorrect, "", ""},
		{"S5 a failed member on the new image triggers a survey", sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Phase = model.PhaseFailed; u.Member("n2").Step = model.StepFailed }), first(), "", Survey, "n2"},
		{"S5 a failed member is reverted when all answer", sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Phase = model.PhaseFailed; u.Member("n2").Step = model.StepFailed }), first().withAnswers("n2", "n3"), fsm.OpTurnBack, "", ""},
		{"S5 no revert while the member is down", sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Phase = model.PhaseFailed; u.Member("n2").Step = model.StepFailed }), first().withAnswers("n3"), "", Survey, "n2"},
		{"S5 revert attempts are limited", sample.Asking(sample.Rollout(), func(u *model.Upgrade) {
			u.Phase = model.PhaseFailed
			u.Member("n2").Step, u.Member("n2").Attempt = model.StepFailed, 2*Attempts
		}), first().withAnswers("n2", "n3"), "", "", ""},
		{"a failed member on the old image needs no revert", sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Phase = model.PhaseFailed; u.Member("n2").Step = model.StepFailed }), lead().withAnswers("n2", "n3"), "", "", ""},

		{"S8 a leader above the cluster version raises the floor", sample.Proved(sample.Done(sample.Rollout(), "n1", "n2")), allNew(lead()).onFloor("1.1.0", ""), fsm.OpClusterFloor, "", ""},
		{"S8 a leader below the floor hands over", sample.Proved(sample.Done(sample.Rollout(), "n2")), first().onFloor("1.0.0", "1.1.0"), "", StepAside, "n2"},
		{"S8 the handover happens while paused", sample.Asking(sample.Proved(sample.Done(sample.Rollout(), "n2")), paused), first().onFloor("1.0.0", "1.1.0"), "", StepAside, "n2"},
		{"S8 handover tries are limited", sample.Proved(sample.Done(sample.Rollout(), "n2")), func() Observed {
			s := first().onFloor("1.0.0", "1.1.0").withAnswers("n2", "n3")
			s.Tries = Attempts
			return s
		}(), fsm.OpTurnGrant, "", ""},
		{"S8 a rollback lowers the floor", sample.Going(model.StepReverting, model.StepReverted, model.StepReverting), lead().onFloor("1.0.0", "1.1.0"), fsm.OpClusterFloor, "", ""},
		{"S8 a newer leader hands over in a rollback", sample.Going(model.StepReverting, model.StepReverted, model.StepReverting), lead().onNew("n1", "x").onNew("n3", "x").onFloor("1.1.0", "1.0.0"), "", StepAside, "n2"},

		{"a rollback begins when no turn is open", sample.Asking(sample.Done(sample.Rollout(), "n2"), back), first(), fsm.OpRollbackBegin, "", ""},
		{"a rollback waits for the open turn", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepLeaving), back), lead(), "", "", ""},
		{"rollback of a finished upgrade", sample.Asking(sample.Done(sample.Rollout(), "n1", "n2", "n3"), func(u *model.Upgrade) { u.Phase, u.Rollback = model.PhaseFinished, "admin" }), allNew(lead()), fsm.OpRollbackBegin, "", ""},
		{"rollback while checking", sample.Asking(sample.Asking(sample.Rollout(), in(model.PhaseChecking)), back), lead(), fsm.OpRollbackBegin, "", ""},
		{"members are reverted one at a time", sample.Going(model.StepReverted, model.StepReverting, model.StepReverting), first().onNew("n3", "x").withAnswers("n2", "n3"), fsm.OpTurnBack, "", ""},
		{"the leader is reverted last", sample.Going(model.StepReverting, model.StepReverted, model.StepReverted), lead().onNew("n1", "n1-boot2"), "", HandOver, "n2"},
		{"a sole voter reverts itself", sample.Going(model.StepReverting, model.StepReverted, model.StepReverted), func() Observed { s := lead().onNew("n1", "n1-boot2"); s.Voters = []string{"n1"}; return s }(), fsm.OpTurnBack, "", ""},
		{"a member on the old image starts probation", sample.Asking(turnBack, func(u *model.Upgrade) { u.Member("n2").Step = model.StepLeaving; u.Turn.Claimed = true }), func() Observed {
			s := lead().onNew("n3", "x")
			m := s.Members["n2"]
			m.Boot = "n2-boot3"
			s.Members["n2"] = m
			return s
		}(), fsm.OpTurnStep, "", ""},
		{"a member on the old image is marked reverted", sample.Going(model.StepReverted, model.StepReverting, model.StepReverted), lead(), fsm.OpUpgradeCorrect, "", ""},
		{"a reverted member on the new image is corrected", sample.Going(model.StepReverted, model.StepReverted, model.StepReverted), first(), fsm.OpUpgradeCorrect, "", ""},
		{"a rollback ignores the window", sample.Going(model.StepReverted, model.StepReverting, model.StepReverted), func() Observed { s := first().withAnswers("n2", "n3"); s.Open = false; return s }(), fsm.OpTurnBack, "", ""},
		{"the rollback ends when all are reverted", sample.Going(model.StepReverted, model.StepReverted, model.StepReverted), lead(), fsm.OpUpgradeReverted, "", ""},
		{"a failed revert ends the rollback", sample.Going(model.StepReverted, model.StepFailed, model.StepReverting), first().onNew("n3", "x"), fsm.OpUpgradeReverted, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := Next(c.u, c.s)
			if a.Op != c.op || a.Do != c.do || a.To != c.to {
				t.Errorf("got op %q, effect %q to %q; want op %q, effect %q to %q", a.Op, a.Do, a.To, c.op, c.do, c.to)
			}
		})
	}
}

// A rollback turn ends in the steps of a rollback, not in those of an upgrade.
func TestNext_RollbackTurnSteps(t *testing.T) {
	out := func(step model.Step) *model.Upgrade {
		u := sample.Turn(sample.Going(model.StepReverted, model.StepReverting, model.StepReverted), "n2", step)
		u.Turn.Back = true
		return u
	}
	passed := observedWithVersions("n1").leading().after(time.Minute)
	passed.Healthy = &Healthy{Member: "n2", Boot: "n2-boot1"}
	healed := observedWithVersions("n2").onNew("n2", "n2-boot3")
	healed.Boot, healed.Verdict = "n2-boot3", &model.Verdict{Upgrade: "u1", Attempt: 1, Reason: "died three times"}
	elected := observedWithVersions("n2").onNew("n2", "n2-boot1").leading()
	for _, c := range []struct {
		name   string
		u      *model.Upgrade
		s      Observed
		to     model.Step
		failed bool
		reason string
	}{
		{"settled", out(model.StepProbation), passed, model.StepReverted, false, ""},
		{"watcher restored the new image", out(model.StepLeaving), healed, model.StepFailed, false, "could not be reverted"},
		{"elected meanwhile", out(model.StepClaimed), elected, model.StepReverting, false, "elected"},
		{"overdue", out(model.StepLeaving), observedWithVersions("n1").leading().onNew("n2", "n2-boot1").after(time.Hour), model.StepFailed, false, "not back within"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, ok := Next(c.u, c.s).Body.(fsm.TurnStep)
			if !ok || s.To != c.to || s.Failed != c.failed || !strings.Contains(s.Reason, c.reason) {
				t.Errorf("got %+v", s)
			}
		})
	}
}

func TestQuorumShortfall_Messages(t *testing.T) {
	for _, c := range []struct {
		voters     int
		out        Lacking
		want, help string
	}{
		{1, Lacking{}, "", ""}, {2, Lacking{}, "", ""}, {2, Lacking{Down: []string{"n2"}}, "", "start n2"}, {3, Lacking{}, "", ""},
		{3, Lacking{Down: []string{"n3"}}, "while n1 restarts, 1 of 3 voters would be left, and a quorum is 2: n3 is down", "start n3"},
		{3, Lacking{Unready: []string{"n3"}}, "while n1 restarts, 1 of 3 voters would be left, and a quorum is 2: n3 is up, but not ready yet", "wait until n3 is ready"},
		{5, Lacking{Down: []string{"n4"}}, "", "start n4"},
		{5, Lacking{Down: []string{"n4", "n5"}}, "while n1 restarts, 2 of 5 voters would be left, and a quorum is 3: n4, n5 are down", "start n4, n5"},
		{5, Lacking{Down: []string{"n4"}, Unready: []string{"n5"}}, "while n1 restarts, 2 of 5 voters would be left, and a quorum is 3: n4 is down; n5 is up, but not ready yet",
			"start n4, and wait until n5 is ready"},
	} {
		if got := c.out.Short(c.voters, "n1"); got != c.want || c.out.Help() != c.help {
			t.Errorf("%d voters, without %v: got %q and %q, want %q and %q", c.voters, c.out, got, c.out.Help(), c.want, c.help)
		}
	}
}
