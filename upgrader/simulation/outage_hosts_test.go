package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// In these stories the hosts of a service change, or differ from what the records say.

// remove switches a host off for good, and removes its member.
func (o *operator) remove(m *member) {
	o.stop(m, offTime)
	m.instances = nil
	o.awaitData("a leader", func() bool { return o.leader != nil })
	o.must(fsm.OpMemberRemove, fsm.MemberRemove{ID: m.id})
}

// withoutService returns a host that has not adopted the service.
func (o *operator) withoutService() *member {
	m := o.members[2]
	m.instances = nil
	o.idle(10 * time.Second)
	return m
}

// adopt lets a host adopt the service, which a person has started there in the version of a run.
func (o *operator) adopt(m *member, run int) *instance {
	image := o.builds(run)[0].Image
	in := &instance{host: m, image: image, installed: []string{image}}
	m.instances = []*instance{in}
	o.startByHand(in)
	return in
}

func (o *operator) wantHeld(in *instance) {
	o.idle(15 * time.Second)
	if in.mayRun() {
		o.fail("%s is not held", in.host.id)
	}
	o.wantInIssues("web is kept from starting")
}

func TestOutage_BackupHostIsRemoved(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.begin()
		o.awaitData("the backup's stage", func() bool { return o.Default().Outage.Active() && o.Default().Outage.Stage == model.OutageBackingUp })
		o.remove(o.members[0])
		o.awaitRest()
		o.checkServing(1)
		if last := len(o.backups) - 1; last < 0 || o.backups[last].on.host != o.members[1] {
			o.fail("no other host has made the backup")
		}
	})
}

func TestOutage_FirstHostIsRemoved(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.convertAtStart()
		o.begin()
		o.awaitData("the conversion", func() bool { return o.databaseOf(o.members[1].instances[0]).schema == halfSchema })
		o.remove(o.members[0])
		o.awaitRest()
		o.checkBack(model.BackFailed)
		o.wantInResult("counts as cut off")
		o.mustTake("start")
		o.checkServing(1)
	})
}

func TestOutage_RemovedHostGivesNoProof(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.failures = 1
		o.begin()
		o.awaitAttempt("rename")
		o.runJob(o.members[2].instances[0])
		o.remove(o.members[2])
		o.awaitRest()
		o.checkBack(model.BackFailed)
		o.mustTake(withConsent)
		o.checkServing(0)
	})
}

func TestOutage_RollbackStopsNewHost(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		m := o.withoutService()
		o.upgradeAndHold()
		late := o.adopt(m, 1)
		o.idle(15 * time.Second)
		if !late.healthy() {
			o.fail("a host with the new version was stopped")
		}
		o.mustTake(withConsent)
		o.checkBack(model.BackDone)
		o.wantInResult("web stays stopped on n3")
		o.wantHeld(late)

		o.failures = 1 // that hold does not make the data unknown
		o.mustTake("start")
		o.checkBack(model.BackDone)
		o.mustTake("start")
		o.checkServing(1)
	})
}

func TestOutage_AdoptionDuringIt(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		m := o.withoutService()
		o.takes, o.failures = time.Minute, 1
		o.begin()
		o.awaitAttempt("rename")
		o.takes = time.Second
		o.wantHeld(o.adopt(m, 0))
		o.awaitRest()
		o.checkBack(model.BackFailed)
		o.mustTake(withConsent)
		o.checkServing(0)
	})
}

func TestOutage_AdoptionBeforePoint(t *testing.T) {
	for name, way := range map[string]func(*operator){
		"an upgrade": func(o *operator) {
			o.begin()
			o.awaitRest()
			o.checkServing(1)
		},
		"a restore by hand": func(o *operator) {
			o.members[0].instances, o.members[1].instances = nil, nil
			o.idle(10 * time.Second)
			o.stage(serviceUpgrade)
			o.mustTake("rollback --ignore data")
			o.idle(time.Minute)
			o.checkServing(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			playOutage(t, 1, func(o *operator) {
				m := o.withoutService()
				o.begin()
				o.awaitRest()
				o.unstage()
				o.wantHeld(o.adopt(m, 0))
				o.wantInIssues("its version 9.0.0 is older than the data")
				way(o)
			})
		})
	}
}

// The manual's restore releases the service on every host, and adopts the old version.
func TestOutage_RestoreAfterCompletion(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.begin()
		o.awaitRest()
		o.unstage()
		db := o.databaseOf(o.members[0].instances[0])
		for _, m := range o.members {
			m.instances = nil
		}
		db.schema = oldSchema
		o.idle(10 * time.Second)
		for _, m := range o.members {
			o.adopt(m, 0)
		}
		o.idle(time.Minute)
		o.checkServing(0)
	})
}

// After a restore of Theseus, only the holds are left of an outage.
func TestOutage_HoldWithoutRecord(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		for _, in := range o.instances(0) {
			in.held, in.stopped = true, true
			in.hold = model.DataHold{Origin: in.image, From: versionOf(in.image)}
			o.databaseOf(in).schema = halfSchema
		}
		o.idle(15 * time.Second)
		o.wantInIssues("its data is unknown")
		o.failures = 1
		o.begin()
		o.awaitRest()
		o.checkBack(model.BackFailed)
		o.wantRefused("not on record", model.IgnoreWrites)
		o.mustTake("rollback --ignore data")
		o.checkServing(0)
	})
}

func TestOutage_SeparateDatabases(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		other := o.members[2].instances[0]
		other.database = "other"
		o.begin()
		o.awaitRest()
		o.checkBack(model.BackFailed)
		o.wantInResult("CLUSTER=")
		o.mustTake("start")
		o.wantInResult("these hosts of web have separate databases")
		o.mustTake(withConsent)
		o.checkServing(0)
	})
}

func TestMigrations_SeparateDatabases(t *testing.T) {
	playMigrations(t, 1, []string{"", "", ""}, func(o *operator) {
		o.checked = true
		other := o.members[2].instances[0]
		other.database = "b"
		o.begin()
		o.awaitCall("theseus system upgrade start")
		o.wantInResult("finds work on n3, but none on n1, n2")
		o.wantInIssues("the migration expand of web 9.0.1 is unfinished")

		for _, in := range o.instances(0) {
			in.cluster, in.database = "a", "a"
		}
		other.cluster, other.database = "b", "b"
		o.databases["a"] = o.databases[""]
		o.idle(20 * time.Second)
		o.mustTake("start")
		o.awaitCompletion()
		o.checkMigrated("a", servingPhases...)
		o.checkMigrated("b", servingPhases...)
	})
}

// The host is down during the run, so its catch-up is the first to ask its data.
func TestMigrations_LateHostWithOwnDatabase(t *testing.T) {
	playMigrations(t, 1, []string{"", "", ""}, func(o *operator) {
		o.checked = true
		late := o.members[2].instances[0]
		late.database = "b"
		o.current.victim, o.current.absence = late.host.index, 2*time.Minute
		o.current.options.Ignore = []string{"quorum"}
		o.begin()
		o.idle(5 * time.Minute)
		if !o.isOld(late) {
			o.fail("the late host runs the new version on data without expand")
		}
		o.wantInIssues("CLUSTER=")
	})
}

func TestMigrations_OldCodeHasAnswered(t *testing.T) {
	playMigrations(t, 1, []string{"", "", ""}, func(o *operator) {
		o.checked, o.asksOldCode = true, true
		o.begin()
		o.awaitCall("theseus system upgrade start")
		o.wantInResult("the check of expand finds work now")
		if slices.ContainsFunc(o.instances(0), func(in *instance) bool { return !o.isOld(in) }) {
			o.fail("a host keeps the new version on data without expand")
		}
	})
}

// The first run has upgraded a host with its own database, and has left the later phases to the second.
func TestMigrations_SeparateDatabaseOfEarlierRun(t *testing.T) {
	playMigrations(t, 1, []string{"", "", ""}, func(o *operator) {
		o.checked = true
		o.members[0].instances[0].database = "staging"
		for _, hosts := range []string{"n1", "n2,n3"} {
			o.stage(serviceUpgrade)
			o.request("start", func(p *process) error {
				return controls(p).Start(p.ctx, []byte(`{"on":"`+hosts+`","probation":"1s","soak":"0s"}`), admin)
			})
			o.idle(2 * time.Minute)
		}
		o.awaitCall("theseus jobs run migrate")
		o.wantInIssues("the migration migrate of web 9.0.1 is unfinished")
	})
}

func TestMigrations_UnstageRunsNoContract(t *testing.T) {
	playMigrations(t, 1, []string{"", "", ""}, func(o *operator) {
		o.current.options.Hold, o.current.options.Soak = true, nil
		o.begin()
		o.awaitCall("theseus system upgrade complete")
		unstage := func(p *process) error {
			_, err := controls(p).Unstage(p.ctx, admin)
			return err
		}
		if o.request("unstage", unstage) {
			o.fail("unstage is not refused")
		}
		o.idle(time.Minute)
		o.checkMigrated("", model.Expand, model.Migrate)
	})
}
