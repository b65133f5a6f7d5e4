package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/report"
)

// twoClusters has the voters n1 in staging, and n2 and n3 in production.
var twoClusters = layout{[]int{0, 1, 1, 0, 0, 1}, 1}

func tell(t *testing.T, l layout, story func(*estate)) {
	t.Helper()
	if err := inEstate(t, 1, l, story); err != nil {
		t.Error(err)
	}
}

// end waits for the end of a run, and returns its record.
func (e *estate) end(id string) *model.Upgrade {
	if e.ByID(id) == nil {
		e.fail("the run was refused: %v", e.refusal)
		return &model.Upgrade{}
	}
	e.until("the end of a run", func() bool { return e.ByID(id).Completed || e.ByID(id).Phase == model.PhaseFailed })
	return e.ByID(id)
}

func (e *estate) finish(id string) {
	if up := e.end(id); !up.Completed {
		e.fail("the run has failed: %s", up.Final)
	}
}

func (e *estate) wantText(text, part string) {
	if !strings.Contains(text, part) {
		e.fail("%q lacks %q", text, part)
	}
}

// wantUnpatched requires that exactly these hosts have pending updates.
func (e *estate) wantUnpatched(want string) {
	var got []string
	for _, m := range e.members {
		if len(m.pending) > 0 {
			got = append(got, m.id)
		}
	}
	if strings.Join(got, " ") != want {
		e.fail("unpatched: %s, want %s", got, want)
	}
}

func (e *estate) enterMaintenance(id string, beside bool) {
	if !e.maintain(id, beside) {
		e.fail("the maintenance was refused: %v", e.refusal)
	}
	e.until("the maintenance", func() bool { return e.MaintenanceOf(id).Step == model.MaintenanceEntered })
}

func (e *estate) startBake(options string) string {
	e.publish(dbLib)
	id := e.startRun(patchAll, "first env=staging "+options)
	e.until("the bake", func() bool { return e.ByID(id) != nil && e.ByID(id).Bake != nil })
	return id
}

func (e *estate) plan(options string) (plan model.HostPlan) {
	e.ask("plan", func(p *process) (err error) {
		plan, err = checkedHosts(p).Plan(p.ctx, patchAll, body(options))
		return err
	})
	return plan
}

func TestEstate_ClustersGoSideBySide(t *testing.T) {
	tell(t, layout{[]int{0, 1, 2, 0, 1, 2, 0, 1, 2}, 1}, func(e *estate) {
		e.publish(kernel)
		e.member("n9").inhibited = time.Now().Add(5 * time.Second)
		plan := e.plan("parallel 9")
		e.wantText(fmt.Sprint(plan.Findings), "a backup inhibits the shutdown")
		if !plan.OK || len(plan.Groups) != 4 || plan.Hosts[1].Round != 2 || plan.Hosts[8].Round > 5 {
			e.fail("the plan is %+v (%v)", plan, e.refusal)
		}
		id := e.startRun(patchAll, "parallel 9")
		e.until("three turns at once", func() bool { return len(ownersIn(e.state)) == 3 })
		e.finish(id)
		e.wantUnpatched("")
	})
}

func TestEstate_PlainRunsWithTwoLeaders(t *testing.T) {
	tell(t, twoClusters, func(e *estate) {
		e.publish(dbLib)
		e.finish(e.startRun(patchAll, ""))
		e.finish(e.restart(""))
	})
}

func TestEstate_BrokenStagingHoldsOnlyItself(t *testing.T) {
	tell(t, twoClusters, func(e *estate) {
		e.enterMaintenance("n1", false)
		e.member("n4").instances[0].cured = time.Now().Add(time.Hour)
		e.powerOff(e.member("n5"), time.Hour)
		e.publish(dbLib)
		e.finish(e.startRun(patchAll, "on env=production"))
		e.wantUnpatched("n1 n4 n5")
		restart := e.end(e.restart("on env=production"))
		e.wantText(report.Summary(*restart, e.Members).Final, "restarted on every host but those outside env=production")
		e.startRun(rebootAll, "on n2")
		e.wantText(fmt.Sprint(e.refusal), "the voters of Theseus cannot spare it while n1 is in maintenance")
	})
}

func TestEstate_HeldHostsAreNamed(t *testing.T) {
	for reason, hold := range map[string]func(*estate) string{
		"n4 is in maintenance": func(e *estate) string {
			e.enterMaintenance("n4", true)
			return "n1 n4 n5"
		},
		"apt holds the lock": func(e *estate) string {
			for _, id := range []string{"n2", "n3", "n6"} {
				e.member(id).locked = time.Now().Add(time.Hour)
			}
			return "n2 n3 n6"
		},
	} {
		tell(t, twoClusters, func(e *estate) {
			held := hold(e)
			e.publish(dbLib)
			e.wantText(e.end(e.startRun(patchAll, "parallel 2")).Final, reason)
			e.wantUnpatched(held)
		})
	}
}

func TestEstate_WorkDuringBake(t *testing.T) {
	tell(t, twoClusters, func(e *estate) {
		id := e.startBake("bake 3m")
		e.enterMaintenance("n4", false)
		e.pass(20 * time.Second)
		e.exit("n4")
		e.until("the exit", func() bool { return e.OldestMaintenance() == nil })
		e.finish(e.restart(""))
		e.publish(harmless)
		e.wantText(fmt.Sprint(e.plan("on n6").Findings), "does not wait for the bake of "+dbLib)
		e.finish(e.startRun(patchAll, "on n1,n4,n5,n6"))
		e.wantUnpatched("n2 n3")
		e.finish(id)
		e.wantText(fmt.Sprint(e.member("n2").pending), "[tzdata]")
	})
}

func TestEstate_SupersededIsNamedEarly(t *testing.T) {
	tell(t, twoClusters, func(e *estate) {
		id := e.startBake("bake 3m")
		e.member("n2").superseded = true
		e.pass(90 * time.Second)
		e.wantText(fmt.Sprint(e.ByID(id).Bake.Superseded), "2 (now 3)")
		for _, first := range []string{"n1", "n4", "n5"} {
			e.member(first).installed[dbLib] = "3"
		}
		e.finish(id)
		e.wantUnpatched("n2 n3 n6")
		e.wantText(e.ByID(id).Final, "not installed: libdb 2 (n")
	})
}

func TestEstate_SickFirstHostHalts(t *testing.T) {
	tell(t, twoClusters, func(e *estate) {
		id := e.startBake("bake 1m")
		e.powerOff(e.member("n5"), 15*time.Second) // no fault of the patch
		e.pass(25 * time.Second)
		e.member("n4").instances[0].cured = time.Now().Add(25 * time.Second)
		e.wantText(e.end(id).Final, "n4: during the bake: db is not healthy")
		e.pass(20 * time.Second)
		e.steer("start", id)
		e.pass(55 * time.Second)
		e.wantUnpatched("n2 n3 n6")
		e.finish(id)
	})
}

func TestEstate_FailureStaysInItsCorner(t *testing.T) {
	tell(t, twoClusters, func(e *estate) {
		e.current = run{flaw: failsInstall, victim: 3}
		e.publish(dbLib)
		failed := e.end(e.startRun(patchAll, "on n4")).ID
		e.member("n4").locked = time.Now().Add(forever) // somebody repairs its packages
		e.finish(e.startRun(rebootAll, "on env=production"))
		e.startRun(rebootAll, "on n5")
		e.wantText(fmt.Sprint(e.refusal), "n4 has failed in the patch")
		e.member("n4").locked = time.Time{}
		e.until("the repair", func() bool { return e.ByID(failed).Member("n4").Host.Repaired })
		e.finish(e.startRun(rebootAll, "on n5"))
		e.current = run{}
		e.steer("start", failed)
		e.finish(failed)
		e.wantUnpatched("n1 n2 n3 n5 n6")
	})
}

// The clock of a simulation starts at midnight.
func TestEstate_RunWaitsForItsWindow(t *testing.T) {
	tell(t, twoClusters, func(e *estate) {
		e.publish(dbLib)
		id := e.startRun(patchAll, "window 00:01-01:00")
		e.finish(e.restart(""))
		e.enterMaintenance("n4", false)
		e.pass(2 * time.Minute) // longer than the deadline
		e.wantUnpatched("n1 n2 n3 n4 n5 n6")
		e.checkRunsExplained()
		e.exit("n4")
		e.finish(id)
	})
}

func TestEstate_PowerCutIsNamed(t *testing.T) {
	tell(t, twoClusters, func(e *estate) {
		e.publish(dbLib)
		id := e.startRun(patchAll, "on n6")
		e.until("the installation", func() bool { return e.Default() != nil && e.Default().Member("n6").Step == model.StepLeaving })
		e.powerOff(e.member("n6"), 30*time.Second)
		e.pass(25 * time.Second)
		e.wantText(fmt.Sprint(e.describeRuns()), "n6 does not answer")
		e.finish(id)
	})
}

func TestEstate_HostDoesNotReturn(t *testing.T) {
	tell(t, twoClusters, func(e *estate) {
		e.current = run{flaw: staysAway, victim: 3}
		id := e.startRun(rebootAll, "parallel 2")
		e.until("the alarm", func() bool { return e.Default() != nil && e.Default().Member("n4").Overdue })
		e.wantText(fmt.Sprint(e.describeRuns()), "theseus host give-up n4")
		e.finish(id)
	})
}

func TestEstate_ServiceUpgradeByCluster(t *testing.T) {
	tell(t, twoClusters, func(e *estate) {
		e.number = 1
		e.stage(serviceUpgrade)
		id := e.Default().ID
		e.ask("upgrade", func(p *process) error { return controls(p).Start(p.ctx, body("soak 2m on env=staging"), admin) })
		e.until("the soak", func() bool { return e.Default().Phase == model.PhaseFinished })
		e.publish(dbLib)
		e.finish(e.startRun(patchAll, "parallel 2"))
		e.wantUnpatched("")
		if e.ByID(id).Completed {
			e.fail("the patch has waited for the end of the soak")
		}
		e.finish(id)
		e.wantText(e.member("n1").instances[0].image+e.member("n2").instances[0].image, imageOf("db", "1.0.1")+imageOf("db", "1.0.0"))
	})
}

func TestEstate_ClusterIsKeptWhileDown(t *testing.T) {
	tell(t, twoClusters, func(e *estate) {
		n4 := e.member("n4")
		n4.instances[0].cured = time.Now().Add(10 * time.Second)
		n4.instances[0].cluster = "2"
		e.stop(n4, time.Second)
		e.pass(8 * time.Second)
		e.wantText(e.Members["n4"].Services[0].Cluster, "0")
		e.pass(time.Minute)
		e.startRun(rebootAll, "parallel 2")
		e.wantText(fmt.Sprint(e.refusal), `db was in the cluster "0", and now answers "2"`)
		e.finish(e.startRun(rebootAll, `on n4 ignore ["cluster"]`))
		e.finish(e.startRun(rebootAll, "on n4"))
	})
}

func TestEstate_RevertWaitsForSickPeer(t *testing.T) {
	tell(t, twoClusters, func(e *estate) {
		e.number = 1
		e.stage(serviceUpgrade)
		e.ask("upgrade", func(p *process) error { return controls(p).Start(p.ctx, body("probation 20s on env=staging"), admin) })
		e.until("a probation", func() bool {
			return e.Default().Turn != nil && e.Default().Member(e.Default().Turn.Member).Step == model.StepProbation
		})
		upgraded := e.member(e.Default().Turn.Member).instances[0]
		e.pass(lag + time.Second)
		for _, peer := range e.peers(upgraded) {
			if peer != upgraded && !peer.leads {
				peer.cured = time.Now().Add(time.Minute)
			}
		}
		e.end(e.Default().ID)
		e.wantText(upgraded.image, imageOf("db", "1.0.1"))
		e.until("the revert", func() bool { return upgraded.image == imageOf("db", "1.0.0") })
	})
}

func TestEstate_LateHostCatchesUpDuringBake(t *testing.T) {
	for _, k := range []kind{daemonUpgrade, serviceUpgrade} {
		tell(t, twoClusters, func(e *estate) {
			e.number = 1
			e.stop(e.member("n6"), 3*time.Minute)
			e.stage(k)
			e.ask("upgrade", func(p *process) error {
				return controls(p).Start(p.ctx, body(`soak 1h exclude ["n6"] ignore ["quorum"]`), admin)
			})
			e.until("the soak", func() bool { return e.Default().Phase == model.PhaseFinished })
			missed := e.Default().ID
			e.ask("complete", func(p *process) error { return controls(p).Complete(p.ctx, []byte(`{"without":["n6"]}`), admin) })
			e.finish(missed)
			id := e.startBake(`bake 5m on n1,n4,n5,n2 exclude ["n6"] ignore ["quorum"]`)
			e.until("n6 to catch up", func() bool { return e.ByID(missed) != nil && e.ByID(missed).Member("n6").Step == model.StepDone })
			if up := e.ByID(id); up == nil || up.Bake == nil || up.Bake.Over {
				e.fail("n6 has waited for the end of the bake")
			}
			e.finish(id)
		})
	}
}
