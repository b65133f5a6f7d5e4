package simulation

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/report"
)

var outageSeeds = flag.Int("outages", 40, "the number of seeds of TestOutage_Sweep")

// playOutage plays a story on three hosts, with a package that has one offline migration.
func playOutage(t *testing.T, seed int, story func(*operator)) {
	r := run{kind: serviceUpgrade, options: control.StartBody{Deadline: new("25s"), Probation: new("1s"), Soak: new("15s")}}
	r.migrations = []model.Migration{{Name: "rename", Phase: model.Offline, Service: "web", Undo: true, UndoReadsBackup: true}}
	web := model.ServiceBuild{Name: "web", Timeout: 5 * time.Second, Commands: []string{"backup", "drain", "undrain"}}
	s := scenario{voters: 3, services: []model.ServiceBuild{web}, line: "9.0.", runs: []run{r}}
	w := newWorld(t, s, rand.New(rand.NewPCG(uint64(seed), 0)))
	w.current = r
	w.dataWorld = dataWorld{databases: map[string]*database{}, takes: 2 * time.Second}
	w.helperDown = map[*member]time.Time{}
	for _, m := range w.members {
		image := w.builds(0)[0].Image
		m.instances = []*instance{{host: m, image: image, installed: []string{image}}}
	}
	err := w.run(t, func() {
		o := &operator{world: w, number: 1}
		o.idle(5 * time.Second) // for the first reports
		story(o)
	})
	if err != nil {
		t.Fatalf("%v\n%s", err, strings.Join(w.trace, "\n"))
	}
}

// awaitRest waits until the run is completed, unstaged, or waits for an operator.
func (o *operator) awaitRest() {
	o.awaitData("the run to rest", func() bool {
		if o.leader == nil || o.Default() == nil || o.Default().Completed {
			return o.leader != nil
		}
		w := report.Waiting(o.Picture, o.Picture.Default())
		return w != nil && w.ForOperator() && (o.Default().Status() != "working" || o.Default().Paused != nil) && o.Default().Turn == nil
	})
}

// checkServing requires that all instances serve one version, and that nothing of an outage is left.
func (o *operator) checkServing(run int) {
	o.idle(10 * time.Second)
	for _, in := range o.instances(0) {
		if !in.healthy() || in.held || in.drained || in.image != o.builds(run)[0].Image {
			o.fail("%s does not serve version %d: %+v", in.host.id, run, *in)
		}
	}
	if d := o.ServiceData; len(d.Outages)+len(d.Attempts)+len(d.Owed) > 0 {
		o.fail("the records still have %+v", d)
	}
}

func (o *operator) checkBack(want string) {
	if o.failure == nil && (o.Default().Back != want || o.Default().Phase != model.PhaseFailed) {
		o.fail("the run is %s, and its rollback is %q, not %q: %s", o.Default().Phase, o.Default().Back, want, o.Default().Final)
	}
}

// take follows the choice of the present call that begins with a command. It reports whether the call offers it.
func (o *operator) take(command string) bool {
	if o.failure != nil || o.Default() == nil || report.Waiting(o.Picture, o.Picture.Default()) == nil {
		return false
	}
	offered := func(choice string) bool {
		line, _, _ := strings.Cut(choice, ": ")
		line, _, _ = strings.Cut(line, ", then")
		return strings.TrimSuffix(line, " --force") == o.printed(command)
	}
	if !slices.ContainsFunc(report.Waiting(o.Picture, o.Picture.Default()).Choices, offered) {
		return false
	}
	o.acted()
	accepted := o.request(command, func(p *process) (err error) {
		switch command {
		case "start":
			return controls(p).Start(p.ctx, []byte(`{"force":true,"probation":"1s","soak":"15s","deadline":"25s","ignore":["migrations"]}`), admin)
		case "resume":
			return controls(p).Resume(p.ctx, admin)
		case "unstage":
			_, err = controls(p).Unstage(p.ctx, admin)
			return err
		case "rollback --ignore data":
			return o.restoreByHand(p)
		}
		return o.followRollback(p, command)
	})
	if !accepted && o.leader != nil {
		o.fail("the call offers %s, and that is refused", command)
	}
	return true
}

// printed returns a subcommand with its flags as Theseus must print it: with the name and the version of the package.
func (o *operator) printed(command string) string {
	verb, flags, _ := strings.Cut(command, " ")
	a := o.Default().Archive
	return strings.TrimSpace("theseus system upgrade " + verb + " " + a.Service + "@" + a.Version + " " + flags)
}

// askRollback asks for a rollback that accepts no risk.
func (o *operator) askRollback(p *process) error { return o.rollBackIgnoring(p, nil) }

func (o *operator) rollBackIgnoring(p *process, risks []string) error {
	unlock := o.lock()
	if o.Default() != nil && o.Default().Rollback == "" && !o.Default().Outage.Active() { // no earlier consent is in effect
		o.ignored = nil
	}
	o.asked = true
	o.ignored = append(o.ignored, risks...)
	unlock()
	return controls(p).RollbackIgnoring(p.ctx, admin, risks)
}

// followRollback runs a rollback's command. If the hosts know of a start that the records lack, it runs the command
// that the refusal names.
func (o *operator) followRollback(p *process, command string) error {
	var risks []string
	if list, ignores := strings.CutPrefix(command, "rollback --ignore "); ignores {
		risks = strings.Split(list, ",")
	}
	err := o.rollBackIgnoring(p, risks)
	if err != nil && len(risks) == 0 && consentCommand.MatchString(err.Error()) {
		return o.rollBackIgnoring(p, []string{model.IgnoreWrites})
	}
	return err
}

const withConsent = "rollback --ignore writes"

var consentCommand = regexp.MustCompile("`theseus system upgrade rollback web@[0-9.]+ --ignore writes`")

// takeUndo follows the offered rollback that runs the undo.
func (o *operator) takeUndo() {
	if !o.take("rollback") {
		o.mustTake(withConsent)
	}
	o.wait()
	o.awaitRest()
}

// restoreByHand stops the instances, restores the old form of the data, and says so.
func (o *operator) restoreByHand(p *process) error {
	unlock := o.lock()
	for _, in := range o.instances(0) {
		in.stopped, in.worker = true, false
		o.databaseOf(in).schema = oldSchema
	}
	unlock()
	return controls(p).RollbackIgnoring(p.ctx, admin, []string{model.IgnoreData})
}

func (o *operator) mustTake(command string) {
	if !o.take(command) && o.failure == nil {
		o.fail("the call does not offer %s: %+v", command, report.Waiting(o.Picture, o.Picture.Default()))
	}
	o.wait()
	o.awaitRest()
}

// correct upgrades with the next package, which is sound.
func (o *operator) correct() {
	o.number++
	o.current.flaw = sound
	o.failures, o.undoFailures = 0, 0
	o.current.options.Ignore = []string{model.FindingMigrations} // its checks may find no work
	o.acted()
	o.begin()
	o.wait()
	o.awaitRest()
}

func TestOutage_GoesBackByItself(t *testing.T) {
	for name, fault := range map[string]func(*operator){
		"the migration fails": func(o *operator) { o.failures = 1 },
		"the backup is empty": func(o *operator) { o.fixedPath = true },
		"a hold fails":        func(o *operator) { o.unholdable = o.members[2] },
	} {
		t.Run(name, func(t *testing.T) {
			playOutage(t, 1, func(o *operator) {
				fault(o)
				o.begin()
				o.awaitRest()
				o.checkBack(model.BackDone)
				o.checkServing(0)
				if o.unholdable != nil && o.members[0].instances[0].starts > 0 {
					o.fail("an instance was stopped, although a hold had failed")
				}
				o.unholdable, o.fixedPath = nil, false
				o.mustTake("unstage")
				o.correct()
				o.checkServing(2)
			})
		})
	}
}

func (o *operator) convertAtStart() {
	o.atStart = true
	o.current.migrations[0].AtStart = true
	o.current.migrations[0].Deadline = 20 * time.Second
}

// Every fault that calls a person is tried with every way out.
func TestOutage_WaysOut(t *testing.T) {
	faults := map[string]func(*operator){
		"the build exits": func(o *operator) { o.current.flaw = failsStart },
		"it exits in its own conversion": func(o *operator) {
			o.convertAtStart()
			o.current.flaw = failsStart
		},
		"the copy fails":            func(o *operator) { o.failures, o.copyFailures = 1, 1 },
		"it answers and then fails": func(o *operator) { o.current.flaw = failsLate },
		"it is never healthy":       func(o *operator) { o.current.flaw = unhealthy },
		"the undo fails":            func(o *operator) { o.failures, o.undoFailures = 1, 1 },
		"the migration is killed":   func(o *operator) { o.takes = time.Hour },
	}
	ways := map[string]func(*operator) (version int){
		"again":     func(o *operator) int { o.mustTake("start"); return 1 },
		"corrected": func(o *operator) int { o.mustTake("unstage"); o.correct(); return 2 },
		"undo":      func(o *operator) int { o.takeUndo(); return 0 },
		"by hand":   func(o *operator) int { o.mustTake("rollback --ignore data"); return 0 },
		"undo after unstage": func(o *operator) int {
			o.mustTake("unstage")
			o.stage(serviceUpgrade)
			o.takeUndo()
			return 0
		},
	}
	for fault, cause := range faults {
		for way, follow := range ways {
			t.Run(fault+", "+way, func(t *testing.T) {
				playOutage(t, 1, func(o *operator) {
					cause(o)
					o.current.options.OnFailure = model.OnFailureRollback
					o.begin()
					if o.takes == time.Hour {
						o.killMigration(o.awaitAttempt("rename"))
						o.takes = time.Second
					}
					o.awaitRest()
					o.checkBack(model.BackFailed)
					o.cutPower(o.members[1], time.Second)
					o.idle(20 * time.Second)
					o.awaitRest()
					clear(o.flaws)
					o.current.flaw = sound
					o.checkServing(follow(o))
				})
			})
		}
	}
}

func TestOutage_NoUndo(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.current.migrations[0].Undo = false
		o.failures = 1
		o.begin()
		o.awaitRest()
		o.checkBack(model.BackFailed)
		if o.take("rollback") || o.request("rollback", o.askRollback) {
			o.fail("a rollback is possible without an undo")
		}
		o.mustTake("rollback --ignore data")
		o.checkServing(0)
	})
}

func TestOutage_RollbackNeedsItsHosts(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.current.options.Hold, o.current.options.Soak = true, nil
		o.begin()
		o.awaitRest()
		o.cutPower(o.members[0], time.Minute) // it has the backup
		o.idle(10 * time.Second)
		if o.request("rollback", func(p *process) error { return o.followRollback(p, withConsent) }) {
			o.fail("the rollback stops the service, although its undo cannot run")
		}
		o.idle(time.Minute)
		o.mustTake(withConsent)
		o.checkServing(0)
	})
}

func TestOutage_NothingDue(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.begin()
		o.awaitRest()
		attempts := len(o.processes)
		o.correct() // the judge of ordinary turns allows one instance to be down
		o.checkServing(2)
		if len(o.processes) > attempts || o.Default().Outage != nil {
			o.fail("an unchanged manifest has had a second outage")
		}
	})
}

// A start goes on without the answer of a slow host.
func TestOutage_ObstacleThatStartHasMissed(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.obstructed = o.members[0]
		o.begin()
		o.awaitRest()
		o.wantInResult("a key is gone in the outage; this run has stopped nothing")
		o.checkServing(0)
		o.obstructed = nil
		o.mustTake("start")
		o.checkServing(1)
	})
}

func TestOutage_NotAnnounced(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.stage(serviceUpgrade)
		options := control.DefaultOptions()
		options.NoOutage = true
		o.must(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: o.Default().ID, Options: options, Members: o.Default().Members})
		o.awaitRest()
		o.checkBack("")
		o.checkServing(0)
		o.mustTake("start")
		o.checkServing(1)
	})
}

// A seed draws a bad build or migration, faults and requests at any moment, and the operator's ways out.
func TestOutage_Sweep(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long")
	}
	for seed := range *outageSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { playOutage(t, seed, (*operator).playDrawnOutage) })
	}
}

func (o *operator) playDrawnOutage() {
	o.current.flaw = pick(o.rng, sound, sound, failsStart, unhealthy, failsLate)
	o.failures, o.undoFailures = pick(o.rng, 0, 0, 1), pick(o.rng, 0, 0, 1)
	o.copyFailures = pick(o.rng, 0, 0, 0, 1)
	if oneIn(o.rng, 5) {
		o.convertAtStart()
	}
	o.begin()
	for round := 0; o.failure == nil; round++ {
		if round < 2 {
			o.disturbOutage()
		}
		o.awaitRest()
		up := o.Default()
		switch {
		case round > 8:
			o.fail("no way out leads to an end")
		case up != nil && up.Completed:
			o.checkEnded(o.number)
			return
		case up != nil && up.Back == model.BackDone:
			o.checkEnded(o.number - 1)
			return
		}
		if round >= 1 {
			clear(o.flaws)
			o.failures, o.undoFailures = 0, 0
		}
		if len(o.Outages()) == 0 { // an ordinary start is refused until unhealthy instances are repaired or accepted
			for _, in := range o.instances(0) {
				in.flaw = sound
			}
		}
		if up == nil {
			o.number++
			o.current.flaw = sound
			o.current.options.Ignore = []string{model.FindingMigrations}
			o.acted()
			o.begin()
			continue
		}
		o.takeAny()
	}
}

// takeAny follows one of the ways out that the present call offers.
func (o *operator) takeAny() {
	ways := []string{"resume", "start", "unstage", "rollback", withConsent, "rollback --ignore writes,backup",
		"rollback --ignore backup", "rollback --ignore data"}
	o.rng.Shuffle(len(ways), func(i, k int) { ways[i], ways[k] = ways[k], ways[i] })
	if !slices.ContainsFunc(ways, o.take) {
		o.fail("the call offers no way out: %+v", report.Waiting(o.Picture, o.Picture.Default()))
	}
	o.wait()
}

// checkEnded is checkServing for the version that the hosts report, which is that of a run up to the given one.
func (o *operator) checkEnded(latest int) {
	var run int
	fmt.Sscanf(versionOf(o.instances(0)[0].image), o.line+"%d", &run)
	if run > latest || o.Default().Completed && run != latest {
		o.fail("the hosts run version %d, and the run has ended on %d", run, latest)
	}
	if o.flaws[o.builds(run)[0].Image] == sound && !slices.ContainsFunc(o.instances(0), func(in *instance) bool { return in.flaw != sound }) {
		o.checkServing(run)
	}
}

// disturbOutage causes a few faults and requests within the next seconds, and waits until the faults are over.
func (o *operator) disturbOutage() {
	for range 1 + o.rng.IntN(3) {
		o.idle(time.Duration(o.rng.IntN(24)) * tick)
		m := pick(o.rng, o.target(), o.members[0]) // the first host makes the backup, migrates and starts first
		away := pick(o.rng, tick, 3*time.Second, 40*time.Second)
		switch event := pick(o.rng, "crash", "power-cut", "helper", "split", "kill", "pause", "rollback", "stop",
			"consent", "job", "worker", "by-hand", "remote"); event {
		case "job", "worker", "by-hand", "remote":
			o.interfere(event, m.instances[0])
		case "crash":
			o.note("fault crash", m.id)
			o.stop(m, away)
		case "power-cut":
			o.cutPower(m, away)
		case "helper":
			o.note("fault helper", m.id)
			o.helperDown[m] = time.Now().Add(away)
		case "split":
			o.split(m, away)
		case "kill":
			for _, p := range o.runningMigrations() {
				o.note("fault kill", p.on.host.id)
				o.killMigration(p)
			}
		case "rollback", "consent":
			if o.Default() != nil && o.Default().Status() != "working" {
				o.acted()
			}
			risks := map[string][]string{"consent": {model.IgnoreWrites}}[event]
			o.request(event, func(p *process) error { return o.rollBackIgnoring(p, risks) })
		case "pause":
			o.control(event, (*control.Service).Pause)
		case "stop":
			o.inject(event)
		}
	}
	o.awaitData("the end of the faults", func() bool {
		return !slices.ContainsFunc(o.members, func(m *member) bool {
			return m.process == nil || time.Now().Before(o.helperDown[m])
		})
	})
	o.idle(5 * time.Second)
}

// interfere waits for a migration, and lets a writer that Theseus has not started take writes meanwhile.
func (o *operator) interfere(writer string, in *instance) {
	migrates := func() bool {
		return slices.ContainsFunc(o.runningMigrations(), func(p *migrationProcess) bool { return !p.order.Undo })
	}
	for end := time.Now().Add(5 * time.Second); o.failure == nil && !migrates(); o.wait() {
		if time.Now().After(end) {
			return
		}
	}
	switch writer {
	case "job":
		o.runJob(in)
	case "worker":
		o.startWorker(in)
	case "by-hand":
		o.startByHand(in)
	case "remote":
		o.note("fault remote write")
		o.takeWrite(o.databaseOf(in), true)
	}
}

// split cuts a member off for a while. Its daemon, its instance and its attempt go on.
func (o *operator) split(m *member, d time.Duration) {
	o.note("fault split", m.id)
	m.cutOff = true
	if o.leader == m || !o.majority(len(o.votersUp(nil))) {
		o.leader = nil
	}
	o.idle(d)
	m.cutOff = false
}
