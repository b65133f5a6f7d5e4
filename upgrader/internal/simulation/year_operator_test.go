//go:build !race || sweep

package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// This file is the operator of a year.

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
	if time.Now().UTC().Weekday() == time.Tuesday { // the time for an answer would end the short bake within its window
		y.open = slices.DeleteFunc(y.open, func(call model.OperatorCall) bool { return strings.HasPrefix(call.Key, "overdue/") })
	}
	before := y.answered
	y.answered = map[string]bool{}
	for _, call := range y.open {
		if (y.mayBeStale(call) || y.awaitsHosts(call)) && !before[call.Key] {
			continue
		}
		y.answered[call.Key] = true
		if !before[call.Key] {
			y.note("call:", call.Cause, "=>", call.Command)
			y.answer(call)
		}
	}
}

// mayBeStale reports whether the reason for a call may date from before the daemons' pause.
func (y *year) mayBeStale(call model.OperatorCall) bool {
	kind, _, _ := strings.Cut(call.Key, "/")
	return slices.Contains([]string{"bake", "overdue", "schedule", "source"}, kind) && time.Since(y.woke) < 20*time.Second
}

// awaitsHosts reports whether the operator puts a patch by hand off until all hosts are well, since its checks require that.
func (y *year) awaitsHosts(call model.OperatorCall) bool {
	ill := func(m *member) bool {
		return m.process == nil || m.notEnabled || m.noRefresh || !m.instances[0].healthy()
	}
	return strings.Contains(call.Command, "--security") && slices.ContainsFunc(y.members, ill)
}

// withDefect returns the staging hosts on which a defect is in effect.
func (y *year) withDefect(d defect) []*member {
	return slices.DeleteFunc(y.staging(), func(m *member) bool { return !y.hasDefect(m, d) })
}

// choose returns the advised command, or one of its choices if that command only shows the facts.
func (y *year) choose(call model.OperatorCall) string {
	if strings.Contains(call.Command, "host allow") || strings.Contains(call.Command, "ha remove") {
		y.fail("%q is not safe to paste", call.Command)
	}
	choices := call.Wait.Choices
	switch call.Wait.Cause {
	case "suspect-kernel":
		if y.archive[kernel][y.suspectVersion(call.Run, kernel)].defect != losesHost {
			return choices[1].Command
		}
		return choices[0].Command
	case "suspects", "security-withheld", "first-lost", "bake-silent", "down", model.WaitNetwork:
		return choices[0].Command
	}
	return call.Command
}

// suspectVersion returns the version of a package that a run has withheld, or 0.
func (y *year) suspectVersion(run, name string) int {
	all, err := y.records.View().Withheld()
	if err != nil {
		y.fail("%v", err)
	}
	for _, w := range all {
		if w.Run == run && w.Package == name {
			return number(w.Version)
		}
	}
	return 0
}

// answer runs the command of a call, and fails if the world has no such need.
func (y *year) answer(call model.OperatorCall) {
	call.Command = y.choose(call)
	words := strings.Fields(call.Command)
	last := words[len(words)-1]
	is := func(command string) bool { return strings.HasPrefix(call.Command, "theseus "+command) }
	switch {
	case is("run undo") && len(y.withDefect(regresses))+len(y.withDefect(breaksDB)) > 0:
		y.frame(usedByDB)
		y.undo(last)
	case is("run undo") && slices.ContainsFunc(y.staging(), func(m *member) bool { return y.crashes[call.Run+m.id] > 1 }):
		if changes := hostrun.Changes(y.ByID(call.Run)); len(changes) == 1 { // several suspects have a call of their own
			y.frame(func(name string) bool { return name == changes[0].Name })
		}
		y.undo(last)
	case is("host give-up") && len(y.withDefect(losesHost)) > 0:
		y.giveUp(y.member(last))
	case is("run resume") && last == model.IgnoreNetwork && len(y.withDefect(losesRoute)) > 0:
		y.eachBad(func(name string, n int, d defect) { y.chosen[fmt.Sprint(name, " ", n)] = d == losesRoute })
		y.command("resume", func(p *process) error {
			return controls(p).Continue(target.With(p.ctx, words[3]), []byte(`{"ignore": ["network"]}`), admin)
		})
	case is("host allow --run") && y.unexplained:
		y.allowSuspects(call)
	case is("host allow "+securityTool+"=") && y.overdue():
		name, version, _ := strings.Cut(last, "=")
		y.command("allow", func(p *process) error {
			return checkedHosts(p).Allow(p.ctx, model.PackageVersion{Package: name, Version: version})
		})
	case is("host patch --yes") && y.overdue():
		latest := len(y.archive[securityTool]) - 1
		y.baked[fmt.Sprint(securityTool, " ", latest)] = true // checkBaked covers the bake of this run, which stands for days
		y.archive[securityTool][latest].shows = true
		y.command("patch", func(p *process) error {
			order := model.HostRun{Patch: true, Security: true, Reboot: model.RebootIfNeeded}
			return checkedHosts(p).Start(p.ctx, order, optionsOf(call.Command), admin)
		})
	case is("system ha remove") && y.member(last) == y.scrapped:
		y.command("remove", func(p *process) error { return p.propose(fsm.OpMemberRemove, fsm.MemberRemove{ID: last}) })
	case is("system ha remove") && y.member(last).left.After(time.Now().Add(-time.Hour)): // it is not gone for good
	case is("host patch --dry-run") && slices.ContainsFunc(y.staging(), func(m *member) bool { return m.process == nil }):
		y.command("dry run", func(p *process) error {
			_, err := checkedHosts(p).Plan(p.ctx, patchAll, optionsOf(call.Command))
			return err
		})
	case call.Key == "source" && slices.ContainsFunc(y.members, func(m *member) bool { return m.noRefresh }):
	default:
		y.fail("a needless call: %+v", call)
	}
}

func (y *year) giveUp(m *member) {
	y.command("give-up", func(p *process) error { return checkedHosts(p).GiveUp(p.ctx, m.id, admin) })
	y.unexplained = true
	m.versions[kernel] = 0 // at its console
	y.powerOn(m)
}

// overdue reports whether a host has lacked a security update for two windows.
func (y *year) overdue() bool {
	return slices.ContainsFunc(y.members, func(m *member) bool { return m.versions[securityTool] < y.due(securityTool) })
}

// optionsOf returns the body of a start with those flags of a command that have a value.
func optionsOf(command string) []byte {
	flags := slices.DeleteFunc(strings.Split(command, " --")[1:], func(flag string) bool { return !strings.Contains(flag, " ") })
	return body(strings.Join(flags, " "))
}

// allowSuspects does the work of the CLI. The operator adds only a regression to --except, having seen it.
func (y *year) allowSuspects(call model.OperatorCall) {
	_, except, _ := strings.Cut(call.Command, " --except ")
	all, err := y.records.View().Withheld()
	if err != nil {
		y.fail("%v", err)
	}
	for _, w := range all {
		r := y.archive[w.Package][number(w.Version)]
		seen := r.defect == regresses && r.shows
		if w.Run == call.Run && (w.Package == except || seen) {
			y.must(fsm.OpWithhold, model.Withheld{PackageVersion: w.PackageVersion})
		}
	}
	y.command("allow", func(p *process) error {
		if err := checkedHosts(p).AllowRun(p.ctx, call.Run); model.KindOf(err) != model.NotFound { // all may be bad
			return err
		}
		return nil
	})
}

// frame marks the unbaked versions on staging to which the evidence points.
func (y *year) frame(linked func(name string) bool) {
	for _, m := range y.staging() {
		for name, n := range m.versions {
			if linked(name) && !y.baked[fmt.Sprint(name, " ", n)] {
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

// operate starts a run by hand. It must complete, unless it boots a bad kernel that an earlier run has left.
func (y *year) operate(name string, order model.HostRun, options string) {
	var id string
	y.command(name, func(p *process) (err error) {
		id, err = checkedHosts(p).StartRun(p.ctx, order, body(options), admin)
		return err
	})
	lost := false
	y.until(name, func() bool {
		for _, m := range y.withDefect(losesHost) {
			if up := y.ByID(id); up != nil && up.TurnOf(m.id) != nil && up.Member(m.id).Overdue {
				lost = true
				y.giveUp(m)
			}
		}
		return y.ByID(id) == nil || y.ByID(id).Status() != "working"
	})
	if up := y.ByID(id); up != nil && up.Phase == model.PhaseFailed && !lost {
		y.fail("%s has failed: %s", name, up.Final)
	}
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
	for _, binary := range withSiblings(name) {
		y.baked[fmt.Sprint(binary, " ", y.members[0].versions[name])] = true
		y.chosen[fmt.Sprint(binary, " ", len(y.archive[name]))] = true
	}
	y.release(name, "")
	y.operate("patch", model.HostRun{Patch: true, Packages: []string{name}, Reboot: model.RebootIfNeeded}, "parallel 4")
}
