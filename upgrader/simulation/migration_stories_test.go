package simulation

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/report"
)

var servingPhases = []model.MigrationPhase{model.Expand, model.Migrate, model.Contract}

// playMigrations plays a story on hosts whose instances are in these clusters. The package has a migration for
// each phase.
func playMigrations(t *testing.T, seed int, clusters []string, story func(*operator)) {
	r := run{kind: serviceUpgrade, options: control.StartBody{Deadline: new("25s"), Probation: new("1s"), Soak: new("0s")}}
	for _, phase := range servingPhases {
		r.migrations = append(r.migrations, model.Migration{Name: string(phase), Phase: phase, Service: "web"})
	}
	web := model.ServiceBuild{Name: "web", Timeout: 5 * time.Second, Commands: []string{"prepare", "unprepare"}}
	s := scenario{voters: 3, observers: len(clusters) - 3, services: []model.ServiceBuild{web}, line: "9.0.",
		runs: []run{r}}
	w := newWorld(t, s, rand.New(rand.NewPCG(uint64(seed), 0)))
	w.current = r
	w.dataWorld = dataWorld{databases: map[string]*database{}, takes: 8 * time.Second}
	for i, m := range w.members {
		image := w.builds(0)[0].Image
		m.instances = []*instance{{host: m, cluster: clusters[i], image: image, installed: []string{image}}}
	}
	err := w.run(t, func() {
		o := &operator{world: w, number: 1}
		o.idle(20 * time.Second) // for the first reports
		story(o)
	})
	if err != nil {
		t.Fatalf("%v\n%s", err, strings.Join(w.trace, "\n"))
	}
}

func (o *operator) idle(d time.Duration) {
	for end := time.Now().Add(d); o.failure == nil && time.Now().Before(end); {
		o.wait()
	}
}

func (o *operator) awaitData(what string, reached func() bool) {
	for end := time.Now().Add(runLimit); o.failure == nil && !reached(); o.wait() {
		if time.Now().After(end) {
			o.fail("waited in vain for %s", what)
		}
	}
}

// awaitAttempt returns the running attempt of a phase.
func (o *operator) awaitAttempt(phase model.MigrationPhase) *migrationProcess {
	found := &migrationProcess{on: o.members[0].instances[0]} // after a failure
	o.awaitData("an attempt at "+string(phase), func() bool {
		for _, p := range o.runningMigrations() {
			if p.order.Migration == string(phase) {
				found = p
				return true
			}
		}
		return false
	})
	return found
}

func (o *operator) awaitCompletion() {
	o.awaitData("the completion", func() bool { return o.Default().Completed })
	o.idle(2 * time.Minute)
}

func (o *operator) awaitCall(choice string) {
	o.awaitData("a call that offers "+choice, func() bool {
		w := report.Waiting(o.Picture, o.Picture.Default())
		return w != nil && w.ForOperator() && strings.Contains(strings.Join(w.Choices, "\n"), choice)
	})
}

// acted records that an operator has decided to go on.
func (o *operator) acted() {
	for _, db := range o.databases {
		db.killed = false
	}
}

func (o *operator) retryMigration() {
	if o.failure == nil {
		o.acted()
		o.must(fsm.OpJobTrigger, fsm.JobAsk{ID: o.Default().Job})
	}
}

func TestMigrations_LostDaemons(t *testing.T) {
	for seed := range 4 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			playMigrations(t, seed, []string{"a", "a", "b", "b"}, func(o *operator) {
				o.takes = 50 * time.Second // longer than every limit of the run
				o.failures = seed % 3
				o.begin()
				for _, phase := range servingPhases {
					p := o.awaitAttempt(phase)
					if phase == model.Migrate && !p.on.prepared {
						o.fail("unprepare has run before migrate")
					}
					for range 3 {
						o.idle(time.Duration(o.rng.IntN(8)) * tick)
						o.stop(pick(o.rng, p.on.host, o.target()), time.Duration(1+o.rng.IntN(12))*time.Second)
					}
				}
				o.awaitCompletion()
				o.checkMigrated("a", servingPhases...)
				o.checkMigrated("b", servingPhases...)
				if len(o.Preparations) > 0 {
					o.fail("the service stays prepared")
				}
			})
		})
	}
}

func TestMigrations_SilentHost(t *testing.T) {
	playMigrations(t, 1, []string{"", "", ""}, func(o *operator) {
		o.begin()
		o.awaitAttempt(model.Expand)
		o.takes = time.Hour
		p := o.awaitAttempt(model.Migrate)
		o.takes = time.Second
		giveUp := func(asked *process) error { return hostControls(asked).GiveUp(asked.ctx, p.on.host.id, admin) }
		if o.request("give-up", giveUp) {
			o.fail("a host that answers was given up")
		}
		o.stop(p.on.host, 5*time.Minute)
		o.awaitCall("theseus host give-up " + p.on.host.id)
		o.idle(time.Minute)

		o.killMigration(p)
		if !o.request("give-up", giveUp) {
			o.fail("a silent host cannot be given up")
		}
		o.awaitCall("theseus jobs run migrate")
		o.idle(time.Minute)
		o.retryMigration()
		o.awaitCompletion()
		o.checkMigrated("", servingPhases...)
	})
}

func TestMigrations_KilledOrFailing(t *testing.T) {
	playMigrations(t, 1, []string{"", "", ""}, func(o *operator) {
		o.begin()
		o.killMigration(o.awaitAttempt(model.Migrate))
		o.awaitCall("theseus jobs run migrate")
		o.idle(time.Minute)

		o.failures = 5
		o.retryMigration()
		o.idle(2 * time.Minute)
		if o.failures != 2 {
			o.fail("a failing migration has had %d attempts", 5-o.failures)
		}
		o.retryMigration()
		o.awaitCompletion()
		o.checkMigrated("", servingPhases...)
	})
}

// The attempt of an unstaged upgrade goes on, on a host that the next run leaves out.
func TestMigrations_NextRunWaits(t *testing.T) {
	playMigrations(t, 1, []string{"", "", ""}, func(o *operator) {
		o.takes, o.failures = 2*time.Minute, 1
		o.begin()
		p := o.awaitAttempt(model.Expand)
		o.takes = time.Second
		o.unstage()
		o.awaitData("the stop", func() bool { return o.Default() == nil })
		if issues := strings.Join(report.Issues(o.Picture, o.Picture.Default()), "\n"); !strings.Contains(issues, "expand of web 9.0.1") {
			o.fail("the status lacks the unfinished migration: %q", issues)
		}

		o.current.victim, o.current.absence = p.on.host.index, 3*time.Minute
		o.stop(p.on.host, o.current.absence)
		o.idle(5 * time.Second)
		o.begin()
		o.awaitCompletion()
		o.checkMigrated("", servingPhases...)
		if issues := report.Issues(o.Picture, o.Picture.Default()); len(issues) > 0 {
			o.fail("issues are left: %q", issues)
		}
	})
}

func TestMigrations_HostsOutsideTheRun(t *testing.T) {
	playMigrations(t, 1, []string{"a", "b", "b"}, func(o *operator) {
		o.stage(serviceUpgrade)
		o.request("start", func(p *process) error {
			return controls(p).Start(p.ctx, []byte(`{"on":"n1,n2","probation":"1s","soak":"0s"}`), admin)
		})
		o.awaitCompletion()
		o.checkMigrated("a", servingPhases...)
		o.checkMigrated("b", model.Expand)

		o.databases["a"].done = map[string]int{} // without a check, a migration runs in every upgrade
		o.databases["b"].done = map[string]int{}
		o.begin()
		o.awaitCompletion()
		o.checkMigrated("b", servingPhases...)
		if issues := report.Issues(o.Picture, o.Picture.Default()); len(issues) > 0 {
			o.fail("issues are left: %q", issues)
		}
	})
}

func TestMigrations_RollbackEndsAttempt(t *testing.T) {
	playMigrations(t, 1, []string{"", "", ""}, func(o *operator) {
		o.begin()
		o.awaitAttempt(model.Expand)
		o.takes = time.Hour
		p := o.awaitAttempt(model.Migrate)
		o.control("rollback", (*control.Service).Rollback)
		o.awaitData("the rollback", func() bool { return o.Default().Back == model.BackDone })
		o.idle(time.Minute)
		if !p.gone || !o.jobs[len(o.jobs)-1].State.Over() {
			o.fail("the migration goes on after the rollback")
		}
		o.checkMigrated("", model.Expand)
	})
}
