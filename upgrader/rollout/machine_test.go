package rollout

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// observedBy returns a member's observations while all three run the old image.
func observedBy(me string) Observed {
	return Observed{Me: me, Boot: me + "-boot1", Voters: []string{"n1", "n2", "n3"}, Members: sample.Members(), Open: true}
}

func (s Observed) leading() Observed { s.Leading = true; return s }

func (s Observed) onNew(id, boot string) Observed { sample.OnNewImage(s.Members, id, boot); return s }

// exampleSituation returns a situation in which every row can build its action, for the generated docs.
func exampleSituation(back bool) Situation {
	u := sample.Turn(sample.Rollout(), "n2", model.StepWaiting)
	u.Turn.Back = back
	u.Archive.Migrations = []model.Migration{{}} // matches the empty name that due returns
	u.Members[2].Step, u.Proof = model.StepDone, &model.Proof{Member: "n3"}
	u.Members[0].Host = &model.HostWork{}
	s := observedBy("n1").onNew("n1", "n1-boot2")
	s.Verdict = &model.Verdict{Upgrade: "u1", Attempt: 1, Reason: "died three times"}
	s.Job = &model.Job{Migration: &model.JobMigration{}}
	return Look(u, s)
}

func TestNext(t *testing.T) {
	restarted := func(s Observed, boot string) Observed { s.Boot = boot; return s }
	verdict := func(s Observed) Observed {
		s.Verdict = &model.Verdict{Upgrade: "u1", Attempt: 1, Reason: "died three times"}
		return s
	}
	waited := func(s Observed, d time.Duration) Observed { s.Waited = d; return s }
	armed := func(s Observed) Observed { s.Armed = 1; return s }
	answered := func(s Observed, ids ...string) Observed {
		s.Answered = map[string]bool{}
		for _, id := range ids {
			s.Answered[id] = true
		}
		return s
	}
	healthy := func(s Observed, boot string) Observed { s.Healthy = &Healthy{Member: "n2", Boot: boot}; return s }
	stopping := func(u *model.Upgrade) *model.Upgrade { u.Stop = true; return u }
	voters := func(s Observed, ids ...string) Observed { s.Voters = ids; return s }
	closed := func(s Observed) Observed { s.Open = false; return s }
	excluded := func(u *model.Upgrade, id string) *model.Upgrade { u.Member(id).Step = model.StepExcluded; return u }
	in := func(p model.Phase, u *model.Upgrade) *model.Upgrade { u.Phase = p; return u }
	leftOut := func(boot string) *model.Upgrade {
		u := excluded(sample.Done(sample.Rollout(), "n1", "n2"), "n3")
		u.Member("n3").Boot = boot
		return u
	}
	late := func() *model.Upgrade {
		return in(model.PhaseFinished, sample.Turn(sample.Done(sample.Rollout(), "n1", "n3"), "n2", model.StepWaiting))
	}
	phase := func(p model.Phase) *model.Upgrade { u := sample.Rollout(); u.Phase = p; return u }
	probation := sample.Turn(sample.Rollout(), "n2", model.StepProbation)
	probation.Member("n2").Boot = "n2-boot2"

	for _, c := range []struct {
		name string
		u    *model.Upgrade
		s    Observed
		op   fsm.Op
		do   Effect
		to   string
	}{
		{"a staged upgrade waits", phase(model.PhaseStaged), observedBy("n1").leading(), "", "", ""},
		{"a survey precedes each turn", sample.Rollout(), observedBy("n1").leading(), "", Survey, "n2"},
		{"the leader grants the turn to another when all answer", sample.Rollout(), answered(observedBy("n1").leading(), "n2", "n3"), fsm.OpTurnGrant, "", ""},
		{"a member that is down is not given its turn", sample.Rollout(), answered(observedBy("n1").leading(), "n3"), "", Survey, "n2"},
		{"no turn while another member is down", sample.Rollout(), answered(observedBy("n1").leading(), "n2"), "", Survey, "n2"},
		{"a member that stays down fails the upgrade", sample.Rollout(), waited(answered(observedBy("n1").leading(), "n2"), time.Hour), fsm.OpUpgradeMove, "", ""},
		{"a follower waits for a turn", sample.Rollout(), observedBy("n2"), "", "", ""},
		{"the holder arms before it claims", sample.Turn(sample.Rollout(), "n2", model.StepWaiting), observedBy("n2"), "", Arm, ""},
		{"armed, it claims", sample.Turn(sample.Rollout(), "n2", model.StepWaiting), armed(observedBy("n2")), fsm.OpTurnClaim, "", ""},
		{"other members ignore the turn", sample.Turn(sample.Rollout(), "n2", model.StepWaiting), armed(observedBy("n3")), "", "", ""},
		{"claimed, it drains", sample.Turn(sample.Rollout(), "n2", model.StepClaimed), observedBy("n2"), fsm.OpTurnStep, "", ""},
		{"draining, it waits for open requests", sample.Turn(sample.Rollout(), "n2", model.StepDraining), observedBy("n2"), "", Drain, ""},
		{"leaving, it swaps", sample.Turn(sample.Rollout(), "n2", model.StepLeaving), observedBy("n2"), "", Swap, ""},
		{"elected after its claim, it releases", sample.Turn(sample.Rollout(), "n2", model.StepClaimed), observedBy("n2").leading(), fsm.OpTurnStep, "", ""},
		{"elected while it drains, it releases too", sample.Turn(sample.Rollout(), "n2", model.StepDraining), observedBy("n2").leading(), fsm.OpTurnStep, "", ""},
		{"elected before it swaps, it releases too", sample.Turn(sample.Rollout(), "n2", model.StepLeaving), observedBy("n2").leading(), fsm.OpTurnStep, "", ""},
		{"restarted on the old image, it releases", sample.Turn(sample.Rollout(), "n2", model.StepLeaving), restarted(observedBy("n2"), "n2-boot9"), fsm.OpTurnStep, "", ""},
		{"a revert by the watcher is recorded", sample.Turn(sample.Rollout(), "n2", model.StepLeaving), verdict(restarted(observedBy("n2"), "n2-boot9")), fsm.OpTurnStep, "", ""},
		{"the new image starts probation", sample.Turn(sample.Rollout(), "n2", model.StepLeaving), observedBy("n1").leading().onNew("n2", "n2-boot2"), fsm.OpTurnStep, "", ""},
		{"the leader waits for a restarting member", sample.Turn(sample.Rollout(), "n2", model.StepLeaving), observedBy("n1").leading(), "", "", ""},
		{"the leader fails a member after its deadline", sample.Turn(sample.Rollout(), "n2", model.StepLeaving), waited(observedBy("n1").leading(), time.Hour), fsm.OpTurnStep, "", ""},
		{"probation is not over", probation, waited(observedBy("n1").leading().onNew("n2", "n2-boot2"), 9*time.Second), "", "", ""},
		{"health check after probation", probation, waited(observedBy("n1").leading().onNew("n2", "n2-boot2"), 10*time.Second), "", AskHealth, "n2"},
		{"an answer of another process does not count", probation, healthy(waited(observedBy("n1").leading().onNew("n2", "n2-boot2"), 10*time.Second), "n2-boot3"), "", AskHealth, "n2"},
		{"a passed health check ends the turn", probation, healthy(waited(observedBy("n1").leading().onNew("n2", "n2-boot2"), 10*time.Second), "n2-boot2"), fsm.OpTurnStep, "", ""},
		{"a restart repeats the probation", probation, waited(observedBy("n1").leading().onNew("n2", "n2-boot3"), 10*time.Second), fsm.OpTurnStep, "", ""},
		{"the leader hands over when only it is left", sample.Proved(sample.Done(sample.Rollout(), "n2", "n3")), observedBy("n1").leading().onNew("n2", "n2-boot1").onNew("n3", "x"), "", HandOver, "n2"},
		{"the new leader gives the old one its turn", sample.Proved(sample.Done(sample.Rollout(), "n2", "n3")), answered(observedBy("n2").leading().onNew("n2", "n2-boot1").onNew("n3", "x"), "n1", "n3"), fsm.OpTurnGrant, "", ""},
		{"a member on the target is skipped", sample.Rollout(), observedBy("n1").leading().onNew("n2", "n2-boot1"), fsm.OpUpgradeSkip, "", ""},
		{"stop lets a claimed turn end", stopping(sample.Turn(sample.Rollout(), "n2", model.StepLeaving)), observedBy("n1").leading(), "", "", ""},
		{"stop withdraws an unclaimed turn", stopping(sample.Turn(sample.Rollout(), "n2", model.StepWaiting)), observedBy("n1").leading(), fsm.OpTurnWithdraw, "", ""},
		{"stop prevents arming and claiming", stopping(sample.Turn(sample.Rollout(), "n2", model.StepWaiting)), armed(observedBy("n2")), "", "", ""},
		{"stop without an open turn deletes the upgrade", stopping(sample.Rollout()), observedBy("n1").leading(), fsm.OpUpgradeClear, "", ""},
		{"all done: verification starts", sample.Proved(sample.Done(sample.Rollout(), "n1", "n2", "n3")), observedBy("n1").leading().onNew("n1", "x").onNew("n2", "n2-boot1").onNew("n3", "x"), fsm.OpUpgradeMove, "", ""},
		{"a member verifies itself", phase(model.PhaseVerifying), observedBy("n3").onNew("n3", "x"), "", Verify, ""},
		{"a member on the old image verifies nothing", phase(model.PhaseVerifying), observedBy("n3"), "", "", ""},
		{"a finished upgrade is not completed while a member is behind", in(model.PhaseFinished, excluded(sample.Done(sample.Rollout(), "n1", "n2"), "n3")), observedBy("n1").leading().onNew("n1", "x").onNew("n2", "x"), "", "", ""},
		{"it is completed when all run the target", phase(model.PhaseFinished), observedBy("n1").leading().onNew("n1", "x").onNew("n2", "x").onNew("n3", "x"), fsm.OpUpgradeComplete, "", ""},

		{"an observer goes before the voters", sample.Rollout(), voters(observedBy("n1").leading(), "n1", "n2"), "", Survey, "n3"},
		{"closed window: no turn", sample.Rollout(), closed(answered(observedBy("n1").leading(), "n3")), "", "", ""},
		{"closed window: no timeout", sample.Rollout(), waited(closed(observedBy("n1").leading()), 100*time.Hour), "", "", ""},
		{"closed window: no handover", sample.Proved(sample.Done(sample.Rollout(), "n2", "n3")), closed(observedBy("n1").leading().onNew("n2", "n2-boot1").onNew("n3", "x")), "", "", ""},
		{"closed window: an open turn continues", sample.Turn(sample.Rollout(), "n2", model.StepClaimed), closed(observedBy("n2")), fsm.OpTurnStep, "", ""},
		{"an excluded member is not waited for", sample.Proved(sample.Done(excluded(sample.Rollout(), "n3"), "n1", "n2")), observedBy("n1").leading().onNew("n1", "x").onNew("n2", "n2-boot1"), fsm.OpUpgradeMove, "", ""},
		{"an excluded member need not answer", excluded(sample.Rollout(), "n3"), voters(answered(observedBy("n1").leading(), "n2"), "n1", "n2"), fsm.OpTurnGrant, "", ""},
		{"an excluded member has no trial run", in(model.PhaseChecking, excluded(phase(model.PhaseChecking), "n3")), observedBy("n3"), "", "", ""},
		{"an excluded member catches up after the end", in(model.PhaseFinished, excluded(sample.Done(sample.Rollout(), "n1", "n2"), "n3")), observedBy("n3"), fsm.OpUpgradeBack, "", ""},
		{"an excluded member that stayed up does not catch up", in(model.PhaseFinished, leftOut("n3-boot1")), observedBy("n3"), "", "", ""},
		{"an excluded member catches up after a restart", in(model.PhaseFinished, leftOut("n3-boot0")), observedBy("n3"), fsm.OpUpgradeBack, "", ""},
		{"an excluded member catches up after completion", func() *model.Upgrade { u := in(model.PhaseFinished, leftOut("n3-boot1")); u.Completed = true; return u }(), observedBy("n3"), fsm.OpUpgradeBack, "", ""},
		{"a member that joined later catches up", in(model.PhaseFinished, &model.Upgrade{Archive: sample.Rollout().Archive}), observedBy("n3"), fsm.OpUpgradeBack, "", ""},
		{"another build of the version does not catch up", in(model.PhaseFinished, excluded(sample.Rollout(), "n3")),
			func() Observed {
				s := observedBy("n3")
				s.Members["n3"] = model.Member{ID: "n3", Version: "1.1.0", Image: "sha256:own", Platform: "linux/amd64"}
				return s
			}(), "", "", ""},
		{"a late sole voter grants itself the turn", in(model.PhaseFinished, sample.Done(sample.Rollout(), "n2", "n3")), observedBy("n1").leading().onNew("n2", "x").onNew("n3", "x").voting("n1"), fsm.OpTurnGrant, "", ""},
		{"a late member gets its turn when all answer", in(model.PhaseFinished, sample.Done(sample.Rollout(), "n1", "n3")), answered(observedBy("n1").leading().onNew("n1", "x").onNew("n3", "x"), "n2", "n3"), fsm.OpTurnGrant, "", ""},
		{"a late member has its trial run first", func() *model.Upgrade { u := late(); u.Member("n2").Checked = 0; return u }(), observedBy("n2"), "", Check, ""},
		{"a late member fails on a trial run finding", func() *model.Upgrade { u := late(); u.Member("n2").Findings = []string{"x"}; return u }(), observedBy("n2"), fsm.OpTurnStep, "", ""},
		{"a late member arms after its trial run", late(), observedBy("n2"), "", Arm, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := Next(c.u, c.s)
			if a.Op != c.op || a.Do != c.do || a.To != c.to {
				t.Errorf("got op %q, effect %q to %q; want op %q, effect %q to %q", a.Op, a.Do, a.To, c.op, c.do, c.to)
			}
		})
	}
}

// Builders for the observations in the cases below.

func (s Observed) floor(version string) Observed { s.Floor = version; return s }
func (s Observed) tried(n int) Observed          { s.Tries = n; return s }
func (s Observed) boot(id string) Observed       { s.Boot = id; return s }
func (s Observed) armed() Observed               { s.Armed = 1; return s }
func (s Observed) differing() Observed           { s.Apart = []string{"the records differ"}; return s }
func (s Observed) putBack() Observed {
	s.Verdict = &model.Verdict{Upgrade: "u1", Attempt: 1, Reason: "died three times"}
	return s
}
func (s Observed) voting(ids ...string) Observed { s.Voters = ids; return s }

// upgraded is like observedWithVersions, with the given members on the new version.
func upgraded(me string, ids ...string) Observed {
	s := observedWithVersions(me)
	for _, id := range ids {
		s = s.onNew(id, id+"-boot2")
	}
	if m := s.Members[me]; m.Image == sample.NewImage {
		s.Version, s.Boot = m.Version, m.Boot
	}
	return s
}

// target summarizes the part of an action that its row decides.
func target(a Action) string {
	switch b := a.Body.(type) {
	case fsm.UpgradeMove:
		return string(b.To)
	case fsm.UpgradeRevert:
		return strings.Join(b.Going, " ")
	case fsm.UpgradeReverted:
		return b.Back
	case fsm.UpgradeCorrect:
		return b.Member + " " + string(b.To)
	case fsm.TurnRef:
		return b.Member
	case fsm.TurnStep:
		return b.Member + " " + string(b.To)
	case fsm.ClusterFloor:
		return b.Version
	}
	return a.To
}

func TestNext_Targets(t *testing.T) {
	paused := func(u *model.Upgrade) { u.Paused = &model.Pause{By: "admin"} }
	asked := func(u *model.Upgrade) { u.Rollback = "admin" }
	stop := func(u *model.Upgrade) { u.Stop = true }
	orBack := func(u *model.Upgrade) { u.Options.OnFailure = model.OnFailureRollback }
	holdAfter := func(n int) func(*model.Upgrade) { return func(u *model.Upgrade) { u.Options.HoldAfter = n } }
	phase := func(p model.Phase) func(*model.Upgrade) { return func(u *model.Upgrade) { u.Phase = p } }
	back := func(how string) func(*model.Upgrade) { return func(u *model.Upgrade) { u.Back = how } }
	attempts := func(id string, n int) func(*model.Upgrade) {
		return func(u *model.Upgrade) { u.Member(id).Attempt = n }
	}
	five := func() *model.Upgrade {
		u := sample.At(sample.Rollout(), model.StepExcluded, "n2", "n3")
		u.Members = append(u.Members, model.Progress{ID: "n4", Step: model.StepWaiting, Image: sample.OldImage}, model.Progress{ID: "n5", Step: model.StepWaiting, Image: sample.OldImage})
		return u
	}
	ofFive := func(ids ...string) Observed {
		return observedWithVersions("n1").leading().voting("n1", "n2", "n3", "n4", "n5").withAnswers(ids...)
	}
	first := func() *model.Upgrade { return sample.Done(sample.Rollout(), "n2") } // n2 is upgraded

	for _, c := range []struct {
		name string
		u    *model.Upgrade
		s    Observed
		op   fsm.Op
		do   Effect
		to   string
	}{
		// The minimum leader version, or floor (S8).
		{"once the new version has led, an older leader steps aside", sample.Proved(first()), upgraded("n1", "n2").leading().floor("1.1.0"), "", StepAside, "n2"},
		{"an older leader continues after three tries", sample.Proved(first()), upgraded("n1", "n2").leading().floor("1.1.0").tried(3), "", Survey, "n3"},
		{"an older leader continues without a successor", sample.Proved(sample.Rollout()), observedWithVersions("n1").leading().floor("1.1.0"), "", Survey, "n2"},
		{"an unfinished member is no successor", sample.Proved(sample.Rollout()), upgraded("n1", "n2").leading().floor("1.1.0"), fsm.OpUpgradeSkip, "", ""},
		{"an observer is no successor", sample.Proved(first()), upgraded("n1", "n2").leading().voting("n1", "n3").floor("1.1.0"), "", Survey, "n3"},
		{"a follower has nothing to hand over", sample.Proved(first()), upgraded("n1", "n2").floor("1.1.0"), "", "", ""},
		{"the floor is raised only once", sample.Proved(first()), upgraded("n2", "n2").leading().floor("1.1.0"), "", Survey, "n1"},
		{"the old version does not raise the floor", sample.Proved(first()), upgraded("n1", "n2").leading(), "", Survey, "n3"},
		{"rollback: the old version lowers the floor", sample.Reverting("n1"), upgraded("n2", "n1").leading().floor("1.1.0"), fsm.OpClusterFloor, "", "1.0.0"},
		{"rollback: the new version does not raise the floor", sample.Reverting("n1", "n3"), upgraded("n1", "n1", "n3").leading().floor("1.0.0").tried(3), "", Survey, "n3"},

		// Starting a rollback.
		{"rollback requested while rolling", sample.Asking(sample.Proved(first()), asked), upgraded("n1", "n2").leading(), fsm.OpRollbackBegin, "", "n2"},
		{"rollback requested while checking", sample.Asking(sample.Asking(sample.Rollout(), phase(model.PhaseChecking)), asked), observedWithVersions("n1").leading(), fsm.OpRollbackBegin, "", ""},
		{"rollback requested while verifying", sample.Asking(sample.Asking(sample.Done(sample.Rollout(), "n1", "n2", "n3"), phase(model.PhaseVerifying)), asked), upgraded("n1", "n1", "n2", "n3").leading().floor("1.1.0"), fsm.OpRollbackBegin, "", "n1 n2 n3"},
		{"rollback requested after finishing", sample.Asking(sample.Asking(sample.Done(sample.Rollout(), "n1", "n2", "n3"), phase(model.PhaseFinished)), asked), upgraded("n1", "n1", "n2", "n3").leading().floor("1.1.0"), fsm.OpRollbackBegin, "", "n1 n2 n3"},
		{"rollback requested after a failure", sample.Asking(sample.Asking(first(), phase(model.PhaseFailed)), asked), upgraded("n1", "n2").leading(), fsm.OpRollbackBegin, "", "n2"},
		{"an excluded member is not reverted", sample.Asking(sample.Asking(sample.At(first(), model.StepExcluded, "n3"), phase(model.PhaseRolling)), asked), upgraded("n1", "n2", "n3").leading(), fsm.OpRollbackBegin, "", "n2"},
		{"a turn that is not claimed is withdrawn", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepWaiting), asked), observedWithVersions("n1").leading(), fsm.OpTurnWithdraw, "", "n2"},
		{"no claim after a rollback request", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepWaiting), asked), observedWithVersions("n2").armed(), "", "", ""},
		{"a stop overrides a rollback request", sample.Asking(sample.Asking(sample.Asking(sample.Rollout(), phase(model.PhaseChecking)), asked), stop), observedWithVersions("n1").leading(), fsm.OpUpgradeClear, "", ""},
		{"a stop overrides a running rollback", sample.Asking(sample.Reverting("n2"), stop), upgraded("n1", "n2").leading(), fsm.OpUpgradeClear, "", ""},

		// Failures.
		{"a failed member fails the upgrade", sample.At(sample.Rollout(), model.StepFailed, "n2"), observedWithVersions("n1").leading(), fsm.OpUpgradeMove, "", "failed"},
		{"a failed member starts an automatic rollback", sample.Asking(sample.At(sample.Done(sample.Rollout(), "n3"), model.StepFailed, "n2"), orBack), upgraded("n1", "n3").leading(), fsm.OpRollbackBegin, "", "n3"},
		{"diverged records start an automatic rollback", sample.Asking(sample.Proved(first()), orBack), upgraded("n1", "n2").leading().differing(), fsm.OpRollbackBegin, "", "n2"},
		{"a grant timeout fails the upgrade", sample.Rollout(), observedWithVersions("n1").leading().after(time.Hour), fsm.OpUpgradeMove, "", "failed"},
		{"a grant timeout starts an automatic rollback", sample.Asking(sample.Proved(first()), orBack), upgraded("n1", "n2").leading().after(time.Hour), fsm.OpRollbackBegin, "", "n2"},

		// Recorded steps that contradict the running image (S5).
		{"a done member on its old image waits again", sample.Proved(first()), observedWithVersions("n1").leading(), fsm.OpUpgradeCorrect, "", "n2 waiting"},
		{"a member that loses its image three times fails", sample.Asking(sample.Proved(first()), attempts("n2", 3)), observedWithVersions("n1").leading(), fsm.OpUpgradeCorrect, "", "n2 failed"},
		{"no correction during another turn", sample.Turn(sample.Done(sample.Rollout(), "n2"), "n3", model.StepLeaving), observedWithVersions("n1").leading(), "", "", ""},
		{"a member on a third image is not corrected", sample.Proved(first()), func() Observed {
			s := observedWithVersions("n1").leading()
			s.Members["n2"] = model.Member{ID: "n2", Image: "sha256:other", Platform: "linux/amd64"}
			return s
		}(), "", Survey, "n3"},
		{"a failed member on the new image triggers a survey", sample.FailedWith(model.StepFailed), upgraded("n1", "n2").leading(), "", Survey, "n2"},
		{"no revert while the failed member is down", sample.FailedWith(model.StepFailed), upgraded("n1", "n2").leading().withAnswers("n3"), "", Survey, "n2"},
		{"a failed leader hands over before its revert", sample.FailedWith(model.StepFailed), upgraded("n2", "n2").leading().floor("1.1.0"), "", HandOver, "n1"},
		{"a failed sole voter reverts itself", sample.FailedWith(model.StepFailed), upgraded("n2", "n2").leading().voting("n2").withAnswers("n1", "n3").floor("1.1.0"), fsm.OpTurnBack, "", "n2"},
		{"no revert after too many attempts", sample.Asking(sample.FailedWith(model.StepFailed), attempts("n2", 6)), upgraded("n1", "n2").leading(), "", "", ""},
		{"no revert after a failed rollback", sample.Asking(sample.FailedWith(model.StepFailed), back(model.BackFailed)), upgraded("n1", "n2").leading(), "", "", ""},
		{"a member that returns on a rolled-back image is reverted", sample.Asking(sample.FailedWith(model.StepReverted), back(model.BackDone)), upgraded("n1", "n2").leading(), fsm.OpUpgradeCorrect, "", "n2 reverting"},
		{"an interrupted revert continues", sample.Asking(sample.FailedWith(model.StepReverting), back(model.BackDone)), upgraded("n1", "n2").leading().withAnswers("n2", "n3"), fsm.OpTurnBack, "", "n2"},

		// The canary test.
		{"each run has a canary test", sample.Asking(first(), func(u *model.Upgrade) { u.Proof, u.Runs = &model.Proof{Run: 1}, 2 }), upgraded("n1", "n2").leading(), "", Prove, "n2"},
		{"the canary test runs even if all are done", sample.Done(sample.Rollout(), "n1", "n2", "n3"), upgraded("n1", "n1", "n2", "n3").leading().floor("1.1.0"), "", Prove, "n1"},
		{"a skipped member is no canary", sample.At(sample.Rollout(), model.StepSkipped, "n2"), upgraded("n1", "n2").leading(), "", Survey, "n3"},
		{"paused: no canary test", sample.Asking(first(), paused), upgraded("n1", "n2").leading(), "", "", ""},

		// Pause and hold.
		{"hold-after reached", sample.Asking(sample.Proved(sample.Went(sample.Rollout(), "n2")), holdAfter(1)), upgraded("n1", "n2").leading(), fsm.OpUpgradePause, "", ""},
		{"hold-after not reached", sample.Asking(sample.Proved(sample.Went(sample.Rollout(), "n2")), holdAfter(2)), upgraded("n1", "n2").leading(), "", Survey, "n3"},
		{"hold-after is ignored when all are done", sample.Asking(sample.Proved(sample.Done(sample.Rollout(), "n1", "n2", "n3")), holdAfter(1)), upgraded("n1", "n1", "n2", "n3").leading().floor("1.1.0"), fsm.OpUpgradeMove, "", "verifying"},
		{"paused, a turn that is not claimed is withdrawn", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepWaiting), paused), observedWithVersions("n1").leading(), fsm.OpTurnWithdraw, "", "n2"},
		{"paused, a claimed turn continues", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepClaimed), paused), observedWithVersions("n2"), fsm.OpTurnStep, "", "n2 draining"},
		{"paused, a rollback waits too", sample.Asking(sample.Reverting("n2"), paused), upgraded("n1", "n2").leading().withAnswers("n3"), "", "", ""},
		{"paused, a rollback can be requested", sample.Asking(sample.Asking(first(), paused), asked), upgraded("n1", "n2").leading(), fsm.OpRollbackBegin, "", "n2"},

		{"S13 no completion while a late member is on probation", sample.Asking(sample.Asking(sample.ProbationOf("n2"), phase(model.PhaseFinished)), func(u *model.Upgrade) { sample.Done(u, "n1", "n3") }), upgraded("n1", "n1", "n2", "n3").leading().floor("1.1.0"), "", "", ""},

		// The quorum, counted before each grant.
		{"five voters can spare a restart with one down", five(), ofFive("n2", "n4", "n5"), fsm.OpTurnGrant, "", "n4"},
		{"an observer's restart needs no spare voter", sample.Asking(five(), func(*model.Upgrade) {}), observedWithVersions("n1").leading().voting("n1", "n2", "n3").withAnswers("n4", "n5"), fsm.OpTurnGrant, "", "n4"},

		// In a rollback, member by member.
		{"a survey precedes each revert", sample.Reverting("n2"), upgraded("n1", "n2").leading(), "", Survey, "n2"},
		{"no revert turn for a member that is down", sample.Reverting("n2"), upgraded("n1", "n2").leading().withAnswers("n3"), "", Survey, "n2"},
		{"a revert turn is granted when all answer", sample.Reverting("n2"), upgraded("n1", "n2").leading().withAnswers("n2", "n3"), fsm.OpTurnBack, "", "n2"},
		{"the leader is reverted last", sample.Reverting("n1", "n2"), upgraded("n1", "n1", "n2").leading().withAnswers("n2", "n3"), fsm.OpTurnBack, "", "n2"},
		{"a sole voter reverts itself", sample.Reverting("n1"), upgraded("n1", "n1").leading().voting("n1").withAnswers("n2", "n3"), fsm.OpTurnBack, "", "n1"},
		{"a member on its old image is marked reverted", sample.Reverting("n2"), observedWithVersions("n1").leading(), fsm.OpUpgradeCorrect, "", "n2 reverted"},
		{"a reverted member on the new image is corrected", sample.Reverting("n2"), upgraded("n1", "n2", "n3").leading(), fsm.OpUpgradeCorrect, "", "n3 reverting"},
		{"a failed revert fails the rollback", sample.At(sample.Reverting("n3"), model.StepFailed, "n2"), upgraded("n1", "n2", "n3").leading(), fsm.OpUpgradeReverted, "", model.BackFailed},
		{"a grant timeout fails the rollback", sample.Reverting("n2"), upgraded("n1", "n2").leading().after(time.Hour), fsm.OpUpgradeReverted, "", model.BackFailed},
		{"all members are reverted", sample.Reverting(), observedWithVersions("n1").leading(), fsm.OpUpgradeReverted, "", model.BackDone},
		{"all but the excluded member are reverted", sample.At(sample.Reverting(), model.StepExcluded, "n3"), observedWithVersions("n1").leading(), fsm.OpUpgradeReverted, "", model.BackDone},

		// One member's turn in a rollback.
		{"revert: arm", sample.BackTurn(sample.Reverting(), "n2", model.StepReverting), upgraded("n2", "n2"), "", Arm, ""},
		{"revert: no trial run first", sample.Asking(sample.BackTurn(sample.Reverting(), "n2", model.StepReverting), func(u *model.Upgrade) { u.Runs = 2 }), upgraded("n2", "n2"), "", Arm, ""},
		{"revert: claim", sample.BackTurn(sample.Reverting(), "n2", model.StepReverting), upgraded("n2", "n2").armed(), fsm.OpTurnClaim, "", ""},
		{"revert: a pause withdraws the turn", sample.Asking(sample.BackTurn(sample.Reverting(), "n2", model.StepReverting), paused), upgraded("n1", "n2").leading(), fsm.OpTurnWithdraw, "", "n2"},
		{"revert: no claim while paused", sample.Asking(sample.BackTurn(sample.Reverting(), "n2", model.StepReverting), paused), upgraded("n2", "n2").armed(), "", "", ""},
		{"revert: drain", sample.BackTurn(sample.Reverting(), "n2", model.StepClaimed), upgraded("n2", "n2"), fsm.OpTurnStep, "", "n2 draining"},
		{"revert: swap", sample.BackTurn(sample.Reverting(), "n2", model.StepLeaving), upgraded("n2", "n2"), "", Swap, ""},
		{"revert: an election releases the turn", sample.BackTurn(sample.Reverting(), "n2", model.StepLeaving), upgraded("n2", "n2").leading(), fsm.OpTurnStep, "", "n2 reverting"},
		{"revert: a missed swap releases the turn", sample.BackTurn(sample.Reverting(), "n2", model.StepLeaving), upgraded("n2", "n2").boot("n2-boot9"), fsm.OpTurnStep, "", "n2 reverting"},
		{"revert: the third missed swap fails", sample.Asking(sample.BackTurn(sample.Reverting(), "n2", model.StepLeaving), func(u *model.Upgrade) { u.Member("n2").Attempt, u.Turn.Attempt = 3, 3 }), upgraded("n2", "n2").boot("n2-boot9"), fsm.OpTurnStep, "", "n2 failed"},
		{"revert: the watcher restored the new image", sample.BackTurn(sample.Reverting(), "n2", model.StepLeaving), upgraded("n2", "n2").boot("n2-boot9").putBack(), fsm.OpTurnStep, "", "n2 failed"},
		{"an earlier attempt's verdict is ignored", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepLeaving), func(u *model.Upgrade) { u.Member("n2").Attempt, u.Turn.Attempt = 2, 2 }), observedWithVersions("n2").boot("n2-boot9").putBack(), fsm.OpTurnStep, "", "n2 waiting"},
		{"another upgrade's verdict is ignored", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepLeaving), func(u *model.Upgrade) { u.ID = "u2" }), observedWithVersions("n2").boot("n2-boot9").putBack(), fsm.OpTurnStep, "", "n2 waiting"},
		{"the watcher restored the old image", sample.Turn(sample.Rollout(), "n2", model.StepLeaving), observedWithVersions("n2").boot("n2-boot9").putBack(), fsm.OpTurnStep, "", "n2 reverted"},
		{"revert: a holder already on the old image starts probation", sample.BackTurn(sample.Reverting(), "n2", model.StepReverting), observedWithVersions("n1").leading(), fsm.OpTurnStep, "", "n2 probation"},
		{"revert: a holder already on the old image does not arm", sample.BackTurn(sample.Reverting(), "n2", model.StepReverting), observedWithVersions("n2"), "", "", ""},
		{"a holder already on the new image starts probation", sample.Turn(sample.Rollout(), "n2", model.StepWaiting), upgraded("n1", "n2").leading(), fsm.OpTurnStep, "", "n2 probation"},
		{"a holder already on the new image does not arm", sample.Turn(sample.Rollout(), "n2", model.StepWaiting), upgraded("n2", "n2"), "", "", ""},
		{"revert: the old image starts probation", sample.BackTurn(sample.Reverting(), "n2", model.StepLeaving), observedWithVersions("n1").leading(), fsm.OpTurnStep, "", "n2 probation"},
		{"revert: health check after probation", func() *model.Upgrade {
			u := sample.BackTurn(sample.Reverting(), "n2", model.StepProbation)
			u.Member("n2").Boot = "n2-boot1"
			return u
		}(), observedWithVersions("n1").leading().after(10 * time.Second), "", AskHealth, "n2"},
		{"revert: a passed health check ends the turn", func() *model.Upgrade {
			u := sample.BackTurn(sample.Reverting(), "n2", model.StepProbation)
			u.Member("n2").Boot = "n2-boot1"
			return u
		}(), func() Observed {
			s := observedWithVersions("n1").leading().after(10 * time.Second)
			s.Healthy = &Healthy{Member: "n2", Boot: "n2-boot1"}
			return s
		}(), fsm.OpTurnStep, "", "n2 reverted"},
		{"revert: restart timeout", sample.BackTurn(sample.Reverting(), "n2", model.StepLeaving), upgraded("n1", "n2").leading().after(time.Hour), fsm.OpTurnStep, "", "n2 failed"},
		{"revert: claim timeout", sample.BackTurn(sample.Reverting(), "n2", model.StepReverting), upgraded("n1", "n2").leading().after(time.Hour), fsm.OpTurnStep, "", "n2 failed"},
		{"probation timeout", sample.ProbationOf("n2"), upgraded("n1", "n2").leading().after(time.Hour + 10*time.Second), fsm.OpTurnStep, "", "n2 failed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := Next(c.u, c.s)
			if a.Op != c.op || a.Do != c.do || target(a) != c.to {
				t.Errorf("got op %q, effect %q, %q; want op %q, effect %q, %q", a.Op, a.Do, target(a), c.op, c.do, c.to)
			}
		})
	}
}

// Members that already run the target build are skipped.
func TestNext_SkipsMembersOnTarget(t *testing.T) {
	other := upgraded("n1", "n1", "n2").leading().floor("1.1.0").reportingVersion("n3", "1.1.0")
	m := other.Members["n3"]
	m.Image = "sha256:other"
	other.Members["n3"], other.Gate = m, "1.1.0"
	for _, c := range []struct {
		u  *model.Upgrade
		op fsm.Op
		do Effect
		to string
	}{
		{sample.Rollout(), fsm.OpUpgradeSkip, "", "n1"},
		{sample.Done(sample.Rollout(), "n1"), fsm.OpUpgradeSkip, "", "n2"},
		{sample.Proved(sample.Done(sample.Rollout(), "n1", "n2")), "", Survey, "n3"},
	} {
		for i := range c.u.Members {
			c.u.Members[i].Image = other.Members[c.u.Members[i].ID].Image
		}
		a := Next(c.u, other)
		skipped, _ := a.Body.(fsm.UpgradeMember)
		if a.Op != c.op || a.Do != c.do || a.To+skipped.Member != c.to {
			t.Errorf("%+v, want %s%s of %s", a, c.op, c.do, c.to)
		}
	}
}
