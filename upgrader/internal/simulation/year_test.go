//go:build !race || sweep

package simulation

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/internal/text/window"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/hosts"
	"github.com/theseusd/theseus/upgrader/internal/hosts/inventory"
)

// year is an estate on a weekly schedule, whose operator acts only when called. n1 and n4 are staging.
//
// The daemons run only in each window and once in between, for as long as there is work. The bake is short, and its clock stands
// while they do not run, so production follows a week after staging.
type year struct {
	*estate
	t        *testing.T
	week     int
	woke     time.Time // when the daemons last started
	commands []string  // the operator's
	open     []model.OperatorCall
	answered map[string]bool // the keys of open calls
	// unexplained is set once a failure has had several suspects that no search can part.
	unexplained bool
}

const (
	yearWindow = "Tue 02:00-05:00 UTC"
	yearBake   = 20 * time.Second
)

var yearPackages = []string{"db", "libdb", "libssl", kernel, dependent, dependency, "tool3", "tool4", "tool5", "tool6"}

func inYear(t *testing.T, seed int, story func(*year)) {
	err := inEstate(t, seed, layout{[]int{0, 1, 1, 0, 1}, 1}, func(e *estate) {
		y := &year{estate: e, t: t, answered: map[string]bool{}}
		e.archive = map[string][]*release{}
		e.chosen, e.baked = map[string]bool{}, map[string]bool{}
		for _, name := range yearPackages {
			y.release(name, "")
		}
		for _, m := range e.members {
			m.packageState = newPackageState()
		}
		options := &model.PatchOptions{First: "env=staging", Bake: yearBake.String(), Parallel: "4", Deadline: "60s", Probation: "1s"}
		e.must(fsm.OpPatchSchedule, fsm.PatchSchedule{Schedule: &model.PatchSchedule{Window: yearWindow, Options: options}, By: admin})
		story(y)
	})
	if err != nil {
		t.Error(err)
	}
}

func (y *year) release(name string, d defect) {
	y.note("release", name, fmt.Sprint(len(y.archive[name])), string(d))
	y.archive[name] = append(y.archive[name], &release{week: y.week, defect: d})
}

// skipTo stops the daemons until a time.
func (y *year) skipTo(then time.Time) {
	for _, m := range y.members {
		y.stop(m, time.Until(then))
	}
	y.unlocked(func() { time.Sleep(time.Until(then)) })
	y.clock.forget()
	y.woke = then
	y.pass(2 * time.Second)
}

// window plays the next opening, until a new patch bakes or nothing is left to do.
func (y *year) window() {
	w, _ := window.Parse(yearWindow)
	y.week++
	y.note("week", fmt.Sprint(y.week))
	y.skipTo(w.Next(w.Until(time.Now())).Add(-2 * time.Second))
	y.settle(func(up *model.Upgrade) bool { return up.Bake.Passed < yearBake/2 || up.Bake.Wait != nil })
}

// midweek lets the regressions show, plays an event in the bake, and waits for the bake's end.
func (y *year) midweek(event func()) {
	y.skipTo(time.Now().Add(72 * time.Hour))
	y.note("midweek")
	for _, m := range y.members {
		for name, n := range m.versions {
			y.archive[name][n].shows = true
		}
		y.showDefects(m)
	}
	event()
	y.settle(func(up *model.Upgrade) bool { return up.Bake.Passed >= yearBake && up.Bake.Wait == nil })
	if !slices.ContainsFunc(y.Runs(), dispatch.Baking) {
		return
	}
	for _, m := range y.staging() {
		for name, n := range m.versions {
			y.baked[fmt.Sprint(name, " ", n)] = true
		}
	}
}

func (y *year) quietWeek() {
	y.window()
	y.midweek(func() {})
}

func (y *year) staging() []*member    { return []*member{y.members[0], y.members[3]} }
func (y *year) production() []*member { return []*member{y.members[1], y.members[2], y.members[4]} }

// settle waits until all runs have ended or bake as rested says, and no host is ill.
func (y *year) settle(rested func(*model.Upgrade) bool) {
	busy := func(up *model.Upgrade) bool {
		if dispatch.Baking(up) && up.Bake != nil {
			return !rested(up)
		}
		return up.Status() == "working" || up.Phase == model.PhaseFailed && !hostrun.Kind.Harmless(up)
	}
	moved := time.Now()
	y.until("the end of the week's work", func() bool {
		y.listen()
		if slices.ContainsFunc(y.Runs(), busy) || y.leader == nil {
			moved = time.Now()
		}
		return time.Since(moved) > 4*time.Second
	})
}

// waitFor lets time pass, in which the operator answers calls.
func (y *year) waitFor(d time.Duration) {
	for end := time.Now().Add(d); y.failure == nil && time.Now().Before(end); y.wait() {
		y.listen()
	}
}

// listen answers each new call, every four seconds.
func (y *year) listen() {
	if y.leader == nil || time.Now().UnixMilli()%4000 != 0 {
		return
	}
	var err error
	p := y.leader.process
	y.unlocked(func() { y.open, err = checkedHosts(p).Calls(time.Now()) })
	if err != nil {
		y.fail("read the calls: %v", err)
	}
	before := y.answered
	y.answered = map[string]bool{}
	for _, call := range y.open {
		if strings.HasPrefix(call.Key, "bake/") && time.Since(y.woke) < 20*time.Second {
			continue // its reason dates from before the daemons' pause
		}
		y.answered[call.Key] = true
		if !before[call.Key] {
			y.note("call:", call.Cause, "=>", call.Command)
			y.answer(call)
		}
	}
}

// withDefect returns the staging hosts on which a defect is in effect.
func (y *year) withDefect(d defect) []*member {
	return slices.DeleteFunc(y.staging(), func(m *member) bool { return !y.hasDefect(m, d) })
}

// answer runs the command of a call, and fails if the world has no such need.
func (y *year) answer(call model.OperatorCall) {
	words := strings.Fields(call.Command)
	last := words[len(words)-1]
	is := func(command string) bool { return strings.HasPrefix(call.Command, "theseus "+command) }
	switch {
	case is("run undo") && len(y.withDefect(regresses))+len(y.withDefect(breaksDB)) > 0:
		y.frame()
		y.undo(last)
	case is("host give-up") && len(y.withDefect(losesHost)) > 0:
		y.command("give-up", func(p *process) error { return checkedHosts(p).GiveUp(p.ctx, last, admin) })
		y.unexplained = true
		y.member(last).versions[kernel] = 0 // at its console
		y.powerOn(y.member(last))
	case is("run resume") && last == model.IgnoreNetwork && len(y.withDefect(losesRoute)) > 0:
		y.eachBad(func(name string, n int, d defect) { y.chosen[fmt.Sprint(name, " ", n)] = d == losesRoute })
		y.command("resume", func(p *process) error {
			return controls(p).Continue(target.With(p.ctx, words[3]), []byte(`{"ignore": ["network"]}`), admin)
		})
	case is("host allow --run") && y.unexplained:
		y.eachBad(func(name string, n int, d defect) {
			if d == losesHost || d == regresses && y.archive[name][n].shows {
				y.must(fsm.OpWithhold, model.Withheld{PackageVersion: model.PackageVersion{Package: name, Version: fmt.Sprint(n)}})
			}
		})
		y.command("allow", func(p *process) error { return checkedHosts(p).AllowRun(p.ctx, last) })
	case is("system ha remove") && y.member(last).left.After(time.Now().Add(-time.Hour)): // it is not gone for good
	case is("host patch --dry-run") && slices.ContainsFunc(y.staging(), func(m *member) bool { return m.process == nil }):
	default:
		y.fail("a needless call: %+v", call)
	}
}

// frame marks the unbaked versions that db uses on staging.
func (y *year) frame() {
	for _, m := range y.staging() {
		for name, n := range m.versions {
			if usedByDB(name) && !y.baked[fmt.Sprint(name, " ", n)] {
				y.archive[name][n].framed = true
			}
		}
	}
}

func (y *year) eachBad(visit func(name string, n int, d defect)) {
	for _, name := range slices.Sorted(maps.Keys(y.archive)) {
		for n, r := range y.archive[name] {
			if r.defect != "" {
				visit(name, n, r.defect)
			}
		}
	}
}

func (y *year) command(name string, do func(*process) error) {
	y.commands = append(y.commands, name)
	if !y.ask(name, do) {
		y.fail("%s does not work: %v", name, y.refusal)
	}
}

// operate starts a run by hand, which must complete.
func (y *year) operate(name string, order model.HostRun, options string) {
	var id string
	y.command(name, func(p *process) (err error) {
		s := checkedHosts(p)
		s.Agents = withPackages{s.Agents}
		id, err = s.StartRun(p.ctx, order, body(options), admin)
		return err
	})
	y.until(name, func() bool { return y.ByID(id) == nil || y.ByID(id).Status() != "working" })
	if up := y.ByID(id); up != nil && up.Phase == model.PhaseFailed {
		y.fail("%s has failed: %s", name, up.Final)
	}
}

// withPackages knows every package. The real agents would ask the package manager of the machine that runs the test.
type withPackages struct{ hosts.Agents }

func (withPackages) Packages(_ context.Context, _ map[string]model.Member, name string) map[string]inventory.Package {
	return map[string]inventory.Package{"n1": {Source: name}}
}

func (y *year) undo(id string) {
	y.unexplained = true
	y.operate("undo", model.HostRun{Patch: true, Undo: true, UndoOf: id, Reboot: model.RebootIfNeeded}, "")
}

// urgentFix releases a version, and installs only that on all hosts.
func (y *year) urgentFix(name string) {
	for _, m := range y.staging() { // the baking run keeps the version that this one replaces
		y.baked[fmt.Sprint(name, " ", m.versions[name])] = true
	}
	y.chosen[fmt.Sprint(name, " ", len(y.archive[name]))] = true
	y.release(name, "")
	y.operate("patch", model.HostRun{Patch: true, Packages: []string{name}, Reboot: model.RebootIfNeeded}, "parallel 4")
}

func (y *year) powerOn(m *member) {
	y.note(m.id, "is switched on")
	m.returns = time.Now()
	y.showDefects(m)
	y.start(m.instances[0], time.Second)
}

func (y *year) offFor(m *member, meanwhile func()) {
	y.note(m.id, "is shut down")
	y.powerOff(m, offTime)
	meanwhile()
	y.powerOn(m)
}

// crash cuts a host's power, so that its daemon cannot tidy its directory.
func (y *year) crash(m *member) {
	y.note(m.id, "crashes")
	saved := filepath.Join(y.t.TempDir(), "data")
	if err := os.CopyFS(saved, os.DirFS(m.dir)); err != nil {
		y.fail("%v", err)
	}
	y.powerOff(m, rebootTime)
	m.dir = saved
	y.waitFor(rebootTime + 12*time.Second)
}

func (y *year) stopByHand(m *member, d time.Duration) {
	y.note(m.id, "has db stopped by hand")
	in := m.instances[0]
	in.stoppedByHand = true
	y.pass(d)
	in.stoppedByHand = false
	y.start(in, 0)
}

// reimage replaces an observer by a new member with its labels and the first versions.
func (y *year) reimage(m *member) {
	y.note(m.id, "is re-imaged")
	labels := y.Labels[m.id]
	y.powerOff(m, 2*time.Second)
	y.must(fsm.OpMemberRemove, fsm.MemberRemove{ID: m.id})
	y.pass(time.Second)
	m.id += "b"
	m.dir = y.t.TempDir()
	m.packageState = newPackageState()
	y.powerOn(m)
	y.pass(3 * time.Second)
	y.must(fsm.OpHostsLabel, fsm.HostsLabel{Members: []string{m.id}, Set: labels})
}
