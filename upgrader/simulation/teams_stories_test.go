package simulation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/report"
)

func tellTeams(t *testing.T, story func(teams)) {
	t.Helper()
	if err := inTeams(t, 1, story); err != nil {
		t.Error(err)
	}
}

func (e teams) wantRefusal(accepted bool, part string) {
	if accepted {
		e.fail("a request was accepted that must be refused with %q", part)
		return
	}
	e.wantText(e.refusal.Error(), part)
}

func (e teams) why(id string) string { return report.Obstacle(e.Picture, e.ByID(id)) }

func TestTeams_GoSideBySide(t *testing.T) {
	tellTeams(t, func(e teams) {
		ids := []string{e.release("blog", sound, "soak 1h"), e.release("docs", sound, "soak 1h"), e.release("mail", sound, "soak 1h")}
		e.until("three turns at once", func() bool { return len(ownersIn(e.state)) == 3 })
		for _, id := range ids {
			e.reach(id, model.PhaseFinished)
		}
		blog := e.team("blog")
		e.wantRefusal(e.send(blog, "", "rollback", ""), "blog@1.0.1, docs@1.0.1, mail@1.0.1")
		e.wantRefusal(e.send(blog, "blog@1.0.7", "rollback", ""), "the cluster now has blog@1.0.1")
		e.send(blog, "blog", "rollback", "")
		e.reach(ids[0], model.PhaseFailed)
		e.wantVersion("blog", 0)
		e.wantVersion("mail", 1)
	})
}

func TestTeams_RestingUpgradesHoldNobodyUp(t *testing.T) {
	tellTeams(t, func(e teams) {
		soaks := e.release("blog", sound, "soak 1h")
		e.reach(e.release("docs", unhealthy, ""), model.PhaseFailed)
		paused := e.release("mail", sound, "holdAfter 1")
		e.stageNext(e.team("cart"), sound)
		e.team("cart").next = time.Now().Add(forever) // its package stays staged
		e.until("the pause", func() bool { return e.ByID(paused).Paused != nil })
		e.reach(soaks, model.PhaseFinished)

		e.publish(kernel)
		e.finish(e.startRun(patchAll, ""))
		e.wantUnpatched("")
		own := e.upgradeTheseus("soak 1h")
		e.reach(own, model.PhaseFinished)
		e.wantRefusal(e.send(e.team("cart"), "cart", "start", ""), "until the upgrade of Theseus to 1.1.0")
		e.send(e.team("blog"), "blog@1.0.1", "rollback", "")
		e.reach(soaks, model.PhaseFailed)
		e.wantVersion("blog", 0)
	})
}

func TestTeams_SoakStandsInAnothersTurn(t *testing.T) {
	tellTeams(t, func(e teams) {
		id := e.release("blog", sound, "soak 20s")
		e.reach(id, model.PhaseFinished)
		e.enterMaintenance("n2", false)
		e.pass(time.Minute)
		if up := e.ByID(id); up.Phase != model.PhaseFinished || up.Soaked > 10*time.Second {
			e.fail("after a minute of maintenance the upgrade is %s, and has soaked for %s", up.Phase, up.Soaked)
		}
		e.wantText(e.why(id), "the soak's clock stands while n2 is in maintenance")
		e.exit("n2")
		e.finish(id)
	})
}

func TestTeams_SoakOutlastsTheUpgradeOfTheseus(t *testing.T) {
	tellTeams(t, func(e teams) {
		id := e.release("blog", sound, "soak 15s")
		e.reach(id, model.PhaseFinished)
		own := e.upgradeTheseus("soak 1h probation 15s")
		e.until("the end of the soak's time", func() bool { return e.ByID(id).Soaked == 15*time.Second })
		e.pass(5 * time.Second)
		e.wantText(e.why(id), "no rollback could begin while the upgrade to 1.1.0")
		e.reach(own, model.PhaseFinished)
		e.finish(id)
	})
}

func TestTeams_LinkedPackagesRollOneAfterTheOther(t *testing.T) {
	tellTeams(t, func(e teams) {
		api, cart := e.release("api", sound, "soak 1h"), e.release("cart", sound, "soak 1h")
		e.until("a turn of each", func() bool { return e.ByID(cart).Turn != nil && e.ByID(api).Phase == model.PhaseRolling })
		if len(e.ByID(api).ServiceBackups) == 0 {
			e.fail("cart has begun before the backup of api")
		}
		e.wantText(e.why(api), "is between its first and its last turn")
		e.reach(api, model.PhaseFinished)
		e.wantVersion("cart", 1)
	})
}

func TestTeams_NextPackageEndsTheSoak(t *testing.T) {
	tellTeams(t, func(e teams) {
		blog := e.team("blog")
		first := e.release("blog", sound, "soak 1h")
		e.reach(first, model.PhaseFinished)
		e.stageNext(blog, sound)
		e.wantRefusal(e.send(blog, "blog@1.0.2", "start", "on n1,n2"), "soaks on n3, which this start leaves out")
		if e.ByID(first).Completed {
			e.fail("the staging, or a refused start, has completed the soak")
		}
		e.send(blog, "", "start", "hold true")
		e.wantText(fmt.Sprint(e.reach(blog.id, model.PhaseFinished).Transcript), "has ended the soak of blog 1.0.1")
		if e.upgrade = first; !e.result().Completed {
			e.fail("the first upgrade is not completed")
		}
		if e.stageNext(blog, sound) {
			e.fail("a package was staged beside an upgrade that is held")
		}
	})
}

// The rows of the staging name 1.0.1 as the version to go back to.
func TestTeams_RollbackAfterTheNextWasStaged(t *testing.T) {
	tellTeams(t, func(e teams) {
		blog := e.team("blog")
		first := e.release("blog", sound, "soak 1h")
		e.reach(first, model.PhaseFinished)
		e.stageNext(blog, unhealthy)
		e.send(blog, "blog@1.0.1", "rollback", "")
		e.reach(first, model.PhaseFailed)
		e.pass(lag)
		e.wantRefusal(e.send(blog, "blog@1.0.1", "start", ""), "blog 1.0.2 is on record")
		e.send(blog, "blog", "start", "")
		e.wantText(e.reach(blog.id, model.PhaseFailed).From, "1.0.0")
		e.wantVersion("blog", 0)
	})
}

func TestTeams_RollbackGoesFirst(t *testing.T) {
	tellTeams(t, func(e teams) {
		back := e.release("blog", sound, "soak 1h")
		e.reach(back, model.PhaseFinished)
		e.publish(kernel)
		patch := e.startRun(patchAll, "")
		e.until("a turn of the patch", func() bool { return e.ByID(patch).Turn != nil })
		waiter := e.release("docs", sound, "")
		e.pass(2 * time.Second)
		e.send(e.team("blog"), "blog", "rollback", "")
		e.until("a turn of the rollback", func() bool { return e.ByID(back).Turn != nil })
		if done := slices.DeleteFunc(slices.Clone(e.ByID(patch).Members), hasHadTurn); len(done) != 2 {
			e.fail("the patch has had another turn before the rollback")
		}
		e.reach(waiter, model.PhaseFinished)
	})
}

// No start is refused, although some host always has a turn.
func TestTeams_PatchPassesBusyPipelines(t *testing.T) {
	tellTeams(t, func(e teams) {
		for _, team := range e.pipelines {
			team.left = 100
		}
		e.deploy("three turns at once", func() bool { return len(ownersIn(e.state)) == 3 })
		e.publish(kernel)
		patch := e.startRun(patchAll, "")
		e.deploy("the end of the patch", func() bool { return e.ByID(patch) == nil || e.ByID(patch).Status() != "working" })
		e.wantUnpatched("")
	})
}

// blog cannot go on, and is first in the line whenever it enters it.
func TestTeams_StuckWaiterLosesItsPlace(t *testing.T) {
	tellTeams(t, func(e teams) {
		stuck := e.release("blog", sound, "deadline 1h")
		e.until("the first turn", func() bool { return e.ByID(stuck).Turn != nil })
		e.send(e.team("blog"), "blog", "pause", "")
		e.reach(stuck, model.PhaseRolling)
		e.member("n3").instances[1].cured = time.Now().Add(time.Hour)
		e.steer("resume", stuck)
		e.reach(e.release("docs", sound, ""), model.PhaseFinished)
	})
}

// ship completes the next release of a service, with a migration in that phase or with none.
func (e teams) ship(name string, phase model.MigrationPhase) {
	e.team(name).phase = phase
	e.finish(e.release(name, sound, "soak 0s"))
	e.pass(lag)
}

func TestTeams_DataDecidesAboutAReturn(t *testing.T) {
	tellTeams(t, func(e teams) {
		blog := e.team("blog")
		e.ship("blog", "")
		e.ship("blog", model.Expand)
		e.ship("docs", model.Contract)
		e.ship("blog", "")
		e.wantRefusal(e.send(blog, "blog", "return", "1.0.0"), "the expand migration expand-1.0.2 of blog 1.0.2 has run")
		e.send(blog, "blog", "return", "1.0.1")
		e.finish(blog.id)
		e.wantVersion("blog", 1)

		// The migration of a release that has failed counts too. It has promised only the version that served.
		e.ship("blog", "")
		blog.phase = model.Expand
		e.reach(e.release("blog", unhealthy, ""), model.PhaseFailed)
		e.pass(lag)
		e.wantRefusal(e.send(blog, "blog", "return", "1.0.1"), "expand-1.0.5")
		e.ship("blog", model.Expand)
		e.send(blog, "blog", "return", "1.0.4")
		e.finish(blog.id)
		e.wantVersion("blog", 4)

		docs := e.team("docs")
		e.wantRefusal(e.send(docs, "docs", "return", "1.0.0"), "the contract migration")
		clear(docs.unfit) // the operator restores the data
		e.send(docs, "docs", "force-return", "1.0.0")
		e.finish(docs.id)
		e.wantVersion("docs", 0)
	})
}

func TestTeams_ReturnAfterAStepWithoutRollback(t *testing.T) {
	tellTeams(t, func(e teams) {
		blog := e.team("blog")
		e.services[blog.index].Rollback = model.RollbackUntilLast
		e.ship("blog", "")
		e.wantRefusal(e.send(blog, "blog", "return", "1.0.0"), "point of no return")
	})
}

func TestTeams_ReturnToTheOriginOfASoakRollsItBack(t *testing.T) {
	tellTeams(t, func(e teams) {
		blog, id := e.team("blog"), e.release("blog", sound, "soak 1h")
		e.reach(id, model.PhaseFinished)
		for range 2 {
			if !e.send(blog, "blog", "return", "1.0.0") || blog.id != id {
				e.fail("the return is the run %s, with %v", blog.id, e.refusal)
			}
			e.reach(id, model.PhaseFailed)
		}
		e.wantVersion("blog", 0)
	})
}

func TestTeams_NoReturnAcrossAnAdoption(t *testing.T) {
	tellTeams(t, func(e teams) {
		blog := e.team("blog")
		e.ship("blog", "")
		blog.number++
		for _, in := range e.instances(blog.index) {
			in.image = e.builds(blog.number)[blog.index].Image
			in.installed = append(in.installed, in.image)
		}
		e.pass(time.Minute)
		e.wantRefusal(e.send(blog, "blog", "return", "1.0.0"), "blog 1.0.2 has come without an upgrade on record")
		e.ship("blog", "")
		e.wantRefusal(e.send(blog, "blog", "return", "1.0.0"), "blog 1.0.2 has come without an upgrade on record")
		e.send(blog, "blog", "return", "1.0.2")
		e.finish(blog.id)
	})
}

// The operator has stopped the service, and has restored the data of 1.0.0.
func TestTeams_NoRevertOntoRestoredData(t *testing.T) {
	tellTeams(t, func(e teams) {
		blog := e.team("blog")
		e.ship("blog", model.Contract)
		for _, in := range e.instances(blog.index) {
			in.flaw = unhealthy
		}
		blog.unfit = map[string]string{"1.0.1": "the restore"}
		old := e.builds(0)[blog.index].Image
		e.flaws[old] = failsStart
		e.pass(time.Minute)
		e.send(blog, "blog", "force-return", "1.0.0")
		e.flaws[e.ByID(blog.id).Archive.Digest] = failsStart
		e.reach(blog.id, model.PhaseFailed)
		e.flaws[old] = sound
		for _, in := range e.instances(blog.index) {
			if in.image == old {
				in.flaw = sound // repaired by hand
			}
		}
		e.pass(lag)
		e.send(blog, "blog", "force-return", "1.0.0")
		e.finish(blog.id)
		e.wantVersion("blog", 0)
	})
}

func TestTeams_ReturnIsNoSuccessWhileAnUpgradeRolls(t *testing.T) {
	tellTeams(t, func(e teams) {
		e.release("blog", sound, "on n1")
		e.wantRefusal(e.send(e.team("blog"), "blog", "return", "1.0.0"), "(working) and not completed")
	})
}

func TestTeams_TheseusWaitsForTheLastTurnOfAService(t *testing.T) {
	tellTeams(t, func(e teams) {
		id := e.release("blog", sound, "soak 1h probation 10s")
		e.until("the first turn", func() bool { return e.ByID(id).Turn != nil })
		own := e.upgradeTheseus("soak 1h")
		e.until("a turn of Theseus", func() bool { return e.ByID(own).Turn != nil })
		e.wantVersion("blog", 1)
	})
}

func TestTeams_ReturnToTheAdoptedVersionStaysLinked(t *testing.T) {
	tellTeams(t, func(e teams) {
		e.ship("cart", "")
		api := e.release("api", sound, "soak 1h probation 10s")
		e.until("a turn of api", func() bool { return e.ByID(api).Turn != nil })
		e.send(e.team("cart"), "cart", "return", "1.0.0")
		e.finish(e.team("cart").id)
		e.wantVersion("cart", 0)
	})
}

func TestTeams_DrainIsRepeatedAfterAPowerCut(t *testing.T) {
	tellTeams(t, func(e teams) {
		id := e.release("blog", sound, "soak 0s")
		e.until("the end of a drain", func() bool { return e.ByID(id).Member("n1").Step == model.StepLeaving })
		e.powerOff(e.member("n1"), 10*time.Second)
		e.finish(id)
	})
}
