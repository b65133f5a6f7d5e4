package rollout

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// careful is seenBy with the versions that are on record.
func careful(me string) Observed {
	s := seenBy(me)
	s.Gate, s.Version = "1.0.0", s.Members[me].Version
	return s
}

// unkeeping has a member that has lost its previous binary.
func unkeeping(s Observed, id string) Observed {
	m := s.Members[id]
	m.LostBinary = "it is missing"
	s.Members[id] = m
	return s
}

func (s Observed) heard(ids ...string) Observed {
	s.Answered = map[string]bool{}
	for _, id := range ids {
		s.Answered[id] = true
	}
	return s
}

func (s Observed) level(n int) Observed { s.Level = n; return s }

func (s Observed) after(d time.Duration) Observed { s.Waited = d; return s }

func (s Observed) onFloor(version, floor string) Observed {
	s.Version, s.Floor = version, floor
	return s
}

func TestNextWithCare(t *testing.T) {
	paused := func(u *model.Upgrade) { u.Paused = &model.Pause{By: "admin"} }
	back := func(u *model.Upgrade) { u.Rollback = "admin" }
	in := func(p model.Phase) func(*model.Upgrade) { return func(u *model.Upgrade) { u.Phase = p } }
	option := func(o model.Options) func(*model.Upgrade) {
		return func(u *model.Upgrade) { o.Deadline = u.Options.Deadline; u.Options = o }
	}
	n2New := func(s Observed) Observed { return s.onNew("n2", "n2-boot2") }
	allNew := func(s Observed) Observed { return n2New(s).onNew("n1", "n1-boot2").onNew("n3", "n3-boot2") }
	five := func(s Observed) Observed { s.Voters = []string{"n1", "n2", "n3", "n4", "n5"}; return s }
	lead := func() Observed { return careful("n1").leading() }
	first := func() Observed { return n2New(lead()) } // n2 is through
	turnBack := sample.Asking(sample.Turn(sample.Going(model.StepReverted, model.StepWaiting, model.StepReverting), "n2", model.StepReverting), func(u *model.Upgrade) { u.Turn.Back = true })

	for _, c := range []struct {
		name string
		u    *model.Upgrade
		s    Observed
		op   fsm.Op
		do   Effect
		to   string
	}{
		{"paused, nobody gets a turn", sample.Asking(sample.Rollout(), paused), lead().heard("n2", "n3"), "", "", ""},
		{"paused, a granted turn is withdrawn", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepWaiting), paused), lead(), fsm.OpTurnWithdraw, "", ""},
		{"paused, nobody claims", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepWaiting), paused), func() Observed { s := careful("n2"); s.Armed = 1; return s }(), "", "", ""},
		{"paused, a member that is out comes back", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepLeaving), paused), first(), fsm.OpTurnStep, "", ""},
		{"paused, time does not run out", sample.Asking(sample.Rollout(), paused), lead().after(100 * time.Hour), "", "", ""},
		{"paused in checking, time does not run out either", sample.Asking(sample.Asking(sample.Rollout(), in(model.PhaseChecking)), func(u *model.Upgrade) { paused(u); u.Members[2].Checked = 0 }), lead().after(100 * time.Hour), "", "", ""},
		{"paused, leadership does not move", sample.Asking(sample.Proved(sample.Done(sample.Rollout(), "n2", "n3")), paused), first().onNew("n3", "x"), "", "", ""},

		{"the first that is done proves its work", sample.Done(sample.Rollout(), "n2"), first(), "", Prove, "n2"},
		{"proven, the next may go", sample.Proved(sample.Done(sample.Rollout(), "n2")), first().heard("n2", "n3"), fsm.OpTurnGrant, "", ""},
		{"what is found ends it", sample.Proved(sample.Done(sample.Rollout(), "n2"), "lost"), first(), fsm.OpUpgradeMove, "", ""},
		{"all passed, a backup is made", sample.Checked(sample.Rollout()), lead(), "", BackUp, ""},
		{"nobody else makes it", sample.Checked(sample.Rollout()), careful("n2"), "", "", ""},
		{"made, they roll", sample.Asking(sample.Checked(sample.Rollout()), func(u *model.Upgrade) { u.BackupRun = u.Runs }), lead(), fsm.OpUpgradeMove, "", ""},
		{"one of an earlier run is none", sample.Asking(sample.Checked(sample.Rollout()), func(u *model.Upgrade) { u.Runs, u.BackupRun = 2, 1; sample.Passed(u) }), lead(), "", BackUp, ""},
		{"none is to be made", sample.Asking(sample.Checked(sample.Rollout()), option(model.Options{Backup: model.BackupNone})), lead(), fsm.OpUpgradeMove, "", ""},
		{"none before a patch", sample.Asking(sample.Checked(sample.Rollout()), func(u *model.Upgrade) { u.Archive.Version = "1.0.1" }), lead(), fsm.OpUpgradeMove, "", ""},
		{"none while one does not answer", sample.Checked(sample.Rollout(), "n3"), lead(), "", "", ""},
		{"it could not be made in time", sample.Checked(sample.Rollout()), lead().after(time.Hour), fsm.OpUpgradeMove, "", ""},
		{"a first that does not work has failed", sample.Useless(sample.Proved(sample.Done(sample.Rollout(), "n2"), "lost")), first(), fsm.OpUpgradeCorrect, "", ""},
		{"its build is remembered as soon as every member can read that", sample.Useless(sample.Proved(sample.Done(sample.Rollout(), "n2"), "lost")), first().level(fsm.Level), fsm.OpUpgradeUnfit, "", ""},
		{"in this run", sample.Asking(sample.Useless(sample.Proved(sample.Done(sample.Rollout(), "n2"))), func(u *model.Upgrade) { u.Proof.Run = 0 }), first(), "", Prove, "n2"},
		{"and once", sample.Useless(sample.Proved(sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Member("n2").Step = model.StepFailed }), "lost")), first(), fsm.OpUpgradeMove, "", ""},
		{"or takes it back", sample.Asking(sample.Proved(sample.Done(sample.Rollout(), "n2"), "lost"), option(model.Options{OnFailure: model.OnFailureRollback})), first(), fsm.OpUpgradeRevert, "", ""},
		{"but not where a member could not follow", sample.Asking(sample.Proved(sample.Done(sample.Rollout(), "n2"), "lost"), option(model.Options{OnFailure: model.OnFailureRollback})), unkeeping(first(), "n2"), fsm.OpUpgradeMove, "", ""},
		{"what cannot be found out in time ends it", sample.Done(sample.Rollout(), "n2"), first().after(time.Hour), fsm.OpUpgradeMove, "", ""},
		{"a proof of an earlier run is none", sample.Asking(sample.Proved(sample.Done(sample.Rollout(), "n2")), func(u *model.Upgrade) { u.Proof.Run = 0 }), first(), "", Prove, "n2"},

		{"held after so many", sample.Asking(sample.Proved(sample.Went(sample.Rollout(), "n2")), option(model.Options{HoldAfter: 1})), first().heard("n2"), fsm.OpUpgradePause, "", ""},
		{"held once a run", sample.Asking(sample.Proved(sample.Went(sample.Rollout(), "n2")), func(u *model.Upgrade) { u.Options.HoldAfter, u.Held = 1, 1 }), first().heard("n2", "n3"), fsm.OpTurnGrant, "", ""},
		{"not for who ran the version before", sample.Asking(sample.At(sample.Rollout(), model.StepSkipped, "n2"), option(model.Options{HoldAfter: 1})), first().heard("n2", "n3"), fsm.OpTurnGrant, "", ""},
		{"nor for who went in a run before", sample.Asking(sample.Proved(sample.Done(sample.Rollout(), "n2")), option(model.Options{HoldAfter: 1})), first().heard("n2", "n3"), fsm.OpTurnGrant, "", ""},
		{"on hold nothing completes by itself", sample.Asking(sample.Done(sample.Rollout(), "n1", "n2", "n3"), func(u *model.Upgrade) { u.Phase, u.Options.Hold = model.PhaseFinished, true }), allNew(lead()), "", "", ""},

		{"records that differ end it", sample.Proved(sample.Done(sample.Rollout(), "n2")), func() Observed { s := first().heard("n2", "n3"); s.Apart = []string{"n2 and n3"}; return s }(), fsm.OpUpgradeMove, "", ""},
		{"a restart that costs the quorum is not granted", func() *model.Upgrade {
			u := sample.Proved(sample.Done(sample.Rollout(), "n3"))
			u.Members = append(u.Members, model.Progress{ID: "n4", Step: model.StepExcluded}, model.Progress{ID: "n5", Step: model.StepExcluded})
			return u
		}(), five(lead().onNew("n3", "x").heard("n2", "n3")), "", Survey, "n2"},
		{"unless that is accepted", func() *model.Upgrade {
			u := sample.Proved(sample.Done(sample.Rollout(), "n3"))
			u.Options.Ignore = []string{model.IgnoreQuorum}
			u.Members = append(u.Members, model.Progress{ID: "n4", Step: model.StepExcluded}, model.Progress{ID: "n5", Step: model.StepExcluded})
			return u
		}(), five(lead().onNew("n3", "x").heard("n2", "n3")), fsm.OpTurnGrant, "", ""},

		{"S5 done with the old image goes again", sample.Proved(sample.Done(sample.Rollout(), "n2")), lead(), fsm.OpUpgradeCorrect, "", ""},
		{"S5 failed with the new image is looked after", sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Phase = model.PhaseFailed; u.Member("n2").Step = model.StepFailed }), first(), "", Survey, "n2"},
		{"S5 and goes back when all answer, itself too", sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Phase = model.PhaseFailed; u.Member("n2").Step = model.StepFailed }), first().heard("n2", "n3"), fsm.OpTurnBack, "", ""},
		{"S5 not while it is silent", sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Phase = model.PhaseFailed; u.Member("n2").Step = model.StepFailed }), first().heard("n3"), "", Survey, "n2"},
		{"S5 not for ever", sample.Asking(sample.Rollout(), func(u *model.Upgrade) {
			u.Phase = model.PhaseFailed
			u.Member("n2").Step, u.Member("n2").Attempt = model.StepFailed, 2*Attempts
		}), first().heard("n2", "n3"), "", "", ""},
		{"a member that failed on the old image stays so", sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Phase = model.PhaseFailed; u.Member("n2").Step = model.StepFailed }), lead().heard("n2", "n3"), "", "", ""},

		{"S8 a leader above the gate raises the floor", sample.Proved(sample.Done(sample.Rollout(), "n1", "n2")), allNew(lead()).onFloor("1.1.0", ""), fsm.OpClusterFloor, "", ""},
		{"S8 below it, it hands over to one that is done", sample.Proved(sample.Done(sample.Rollout(), "n2")), first().onFloor("1.0.0", "1.1.0"), "", StepAside, "n2"},
		{"S8 paused or not", sample.Asking(sample.Proved(sample.Done(sample.Rollout(), "n2")), paused), first().onFloor("1.0.0", "1.1.0"), "", StepAside, "n2"},
		{"S8 with bounded tries", sample.Proved(sample.Done(sample.Rollout(), "n2")), func() Observed {
			s := first().onFloor("1.0.0", "1.1.0").heard("n2", "n3")
			s.Tries = Attempts
			return s
		}(), fsm.OpTurnGrant, "", ""},
		{"S8 going back turns the floor round", sample.Going(model.StepReverting, model.StepReverted, model.StepReverting), lead().onFloor("1.0.0", "1.1.0"), fsm.OpClusterFloor, "", ""},
		{"S8 and a newer leader hands over", sample.Going(model.StepReverting, model.StepReverted, model.StepReverting), lead().onNew("n1", "x").onNew("n3", "x").onFloor("1.1.0", "1.0.0"), "", StepAside, "n2"},

		{"asked to go back, it does when nobody is out", sample.Asking(sample.Done(sample.Rollout(), "n2"), back), first(), fsm.OpUpgradeRevert, "", ""},
		{"not while somebody is", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepLeaving), back), lead(), "", "", ""},
		{"from the end too", sample.Asking(sample.Done(sample.Rollout(), "n1", "n2", "n3"), func(u *model.Upgrade) { u.Phase, u.Rollback = model.PhaseFinished, "admin" }), allNew(lead()), fsm.OpUpgradeRevert, "", ""},
		{"and from checking", sample.Asking(sample.Asking(sample.Rollout(), in(model.PhaseChecking)), back), lead(), fsm.OpUpgradeRevert, "", ""},
		{"members go back one by one", sample.Going(model.StepReverted, model.StepReverting, model.StepReverting), first().onNew("n3", "x").heard("n2", "n3"), fsm.OpTurnBack, "", ""},
		{"whoever leads last", sample.Going(model.StepReverting, model.StepReverted, model.StepReverted), lead().onNew("n1", "n1-boot2"), "", HandOver, "n2"},
		{"the only voter goes itself", sample.Going(model.StepReverting, model.StepReverted, model.StepReverted), func() Observed { s := lead().onNew("n1", "n1-boot2"); s.Voters = []string{"n1"}; return s }(), fsm.OpTurnBack, "", ""},
		{"back on the old image is arrived", sample.Asking(turnBack, func(u *model.Upgrade) { u.Member("n2").Step = model.StepLeaving; u.Turn.Claimed = true }), func() Observed {
			s := lead().onNew("n3", "x")
			m := s.Members["n2"]
			m.Boot = "n2-boot3"
			s.Members["n2"] = m
			return s
		}(), fsm.OpTurnStep, "", ""},
		{"who runs the old image has gone back", sample.Going(model.StepReverted, model.StepReverting, model.StepReverted), lead(), fsm.OpUpgradeCorrect, "", ""},
		{"who runs the new one has not", sample.Going(model.StepReverted, model.StepReverted, model.StepReverted), first(), fsm.OpUpgradeCorrect, "", ""},
		{"a closed window is no reason to stay", sample.Going(model.StepReverted, model.StepReverting, model.StepReverted), func() Observed { s := first().heard("n2", "n3"); s.Open = false; return s }(), fsm.OpTurnBack, "", ""},
		{"all back is the end", sample.Going(model.StepReverted, model.StepReverted, model.StepReverted), lead(), fsm.OpUpgradeReverted, "", ""},
		{"one that could not is the end too", sample.Going(model.StepReverted, model.StepFailed, model.StepReverting), first().onNew("n3", "x"), fsm.OpUpgradeReverted, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := Next(c.u, c.s)
			if a.Op != c.op || a.Do != c.do || a.To != c.to {
				t.Errorf("got op %q, effect %q to %q; want op %q, effect %q to %q", a.Op, a.Do, a.To, c.op, c.do, c.to)
			}
		})
	}
}

// What a turn back ends in, by its steps.
func TestATurnBackEndsInItsDirection(t *testing.T) {
	out := func(step model.Step) *model.Upgrade {
		u := sample.Turn(sample.Going(model.StepReverted, model.StepReverting, model.StepReverted), "n2", step)
		u.Turn.Back = true
		return u
	}
	settled := careful("n1").leading().after(time.Minute)
	settled.Healthy = &Healthy{Member: "n2", Boot: "n2-boot1"}
	healed := careful("n2").onNew("n2", "n2-boot3")
	healed.Boot, healed.Verdict = "n2-boot3", &model.Verdict{Upgrade: "u1", Attempt: 1, Reason: "died three times"}
	elected := careful("n2").onNew("n2", "n2-boot1").leading()
	for _, c := range []struct {
		name   string
		u      *model.Upgrade
		s      Observed
		to     model.Step
		failed bool
		reason string
	}{
		{"settled", out(model.StepProbation), settled, model.StepReverted, false, ""},
		{"put back to the new image", out(model.StepLeaving), healed, model.StepFailed, false, "could not be reverted"},
		{"elected meanwhile", out(model.StepClaimed), elected, model.StepReverting, false, "elected"},
		{"overdue", out(model.StepLeaving), careful("n1").leading().onNew("n2", "n2-boot1").after(time.Hour), model.StepFailed, false, "not back within"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, ok := Next(c.u, c.s).Body.(fsm.TurnStep)
			if !ok || s.To != c.to || s.Failed != c.failed || !strings.Contains(s.Reason, c.reason) {
				t.Errorf("got %+v", s)
			}
		})
	}
}

func TestTheQuorumIsCountedWithItsNumbers(t *testing.T) {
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
