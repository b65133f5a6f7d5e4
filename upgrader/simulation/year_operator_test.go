//go:build !race || sweep

package simulation

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
)

// This file is the operator of a year.

// listen looks for calls at intervals, and more often while one is open.
func (y *year) listen() {
	if idle := time.Since(y.heard); idle >= 15*time.Second || idle >= 4*time.Second && len(y.open) > 0 {
		y.answerCalls()
	}
}

// answerCalls answers each new call.
func (y *year) answerCalls() {
	if y.leader == nil {
		return
	}
	y.heard = time.Now()
	var err error
	p := y.leader.process
	y.unlocked(func() { y.open, err = checkedHosts(p).Calls(time.Now()) })
	if err != nil {
		y.fail("read the calls: %v", err)
	}
	for _, call := range y.open {
		y.checkAdvice(call.Command)
	}
	if time.Now().UTC().Weekday() == time.Tuesday { // the time for an answer would end the short bake within its window
		y.open = slices.DeleteFunc(y.open, func(call model.OperatorCall) bool { return strings.HasPrefix(call.Key, "overdue/") })
	}
	if y.away {
		return
	}
	before := y.answered
	y.answered = map[string]bool{}
	for _, call := range y.open {
		key := call.Key + " " + string(call.Wait.Cause)
		if (y.mayBeStale(call) || y.putsOff(call)) && !before[key] {
			continue
		}
		y.answered[key] = true
		if commands := len(y.commands); !before[key] {
			y.note("call:", call.Cause, "=>", call.Command)
			y.answer(call)
			if len(y.commands) > commands {
				y.acted = time.Now()
			}
		}
	}
}

// checkAdvice requires that a command is safe to paste. The judge sees its effects too, if the operator runs it.
func (y *year) checkAdvice(command string) {
	has := func(text string) bool { return strings.Contains(command, text) }
	patches := has("host patch ") && !has("--dry-run") || has("host schedule ")
	staged := has("--first env=staging") && has("--bake ")
	switch {
	case has("host allow"), has("ha remove"), has("--ignore"), has("sudo apt-get install"):
		y.fail("%q is not safe to paste", command)
	case patches && !staged && slices.ContainsFunc(y.production(), func(m *member) bool { return !has("--on ") || has(m.id) }):
		y.fail("%q takes production without a bake", command)
	}
}

// mayBeStale reports whether the reason for a call may date from before the daemons' pause, or the operator's last repair.
func (y *year) mayBeStale(call model.OperatorCall) bool {
	kind, _, _ := strings.Cut(call.Key, "/")
	if kind == "schedule" && time.Since(y.acted) < 70*time.Second { // a refused start is repeated after a minute
		return true
	}
	if kind == "approval" && time.Since(y.approved) < lag {
		return true
	}
	if kind != "suspects" && time.Since(y.acted) < 20*time.Second {
		return true
	}
	lasting := []string{"alerts", "bake", "overdue", "schedule", "source", "unproven"}
	return slices.Contains(lasting, kind) && time.Since(y.woke) < 20*time.Second
}

// putsOff reports whether the operator leaves a call for later.
func (y *year) putsOff(call model.OperatorCall) bool {
	switch call.Wait.Cause {
	case "approval":
		return y.week < y.approvesIn
	case model.WaitIllFirst: // a year announces no host as down, which would end this call
		return slices.ContainsFunc(y.staging(), func(m *member) bool { return m.process == nil }) || y.awaitsHosts(call)
	case "security":
		held := y.judge.incident != nil || slices.ContainsFunc(y.members, y.judge.inBlackout)
		return held && y.overdue() || y.awaitsHosts(call)
	}
	return y.awaitsHosts(call)
}

// awaitsHosts reports whether the operator puts a run off until all hosts are well, since its checks require that.
func (y *year) awaitsHosts(call model.OperatorCall) bool {
	if strings.Contains(call.Command, "run undo") { // db can spare a healthy instance only beside another
		a, b := y.members[0], y.members[3]
		return a.instances[0].healthy() != b.instances[0].healthy() && !a.broken && !b.broken && len(y.withDefect(killsAgent)) > 0
	}
	return strings.Contains(call.Command, "--security") && slices.ContainsFunc(y.members, unfit)
}

func unavailable(m *member) bool { return m.process == nil || m.notEnabled || m.noRefresh }

func unfit(m *member) bool {
	return unavailable(m) || m.agentDead || !m.instances[0].healthy()
}

// withDefect returns the staging hosts on which a defect is in effect.
func (y *year) withDefect(d defect) []*member {
	return slices.DeleteFunc(y.staging(), func(m *member) bool { return !y.hasDefect(m, d) })
}

// choose returns the advised command, or one of its choices if that command only shows the facts.
func (y *year) choose(call model.OperatorCall) string {
	choices := call.Wait.Choices
	switch call.Wait.Cause {
	case "suspect-kernel":
		if y.archive[kernel][y.suspectVersion(call.Run, kernel)].defect != losesHost {
			return choices[1].Command
		}
		return choices[0].Command
	case "suspects", "suspect-left", "security-withheld", "first-lost", "bake-silent", "down", model.WaitNetwork:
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
	case is("run undo") && len(y.withDefect(killsAgent)) > 0:
		y.frame(func(name string) bool { return name == agentPackage || name == agentPlugin })
		y.undo(last)
	case is("run undo") && slices.ContainsFunc(y.staging(), func(m *member) bool { return y.crashes[call.Run+m.id] > 1 }):
		if changes := patch.Changes(y.ByID(call.Run)); len(changes) == 1 { // several suspects have a call of their own
			y.frame(func(name string) bool { return name == changes[0].Name })
		}
		y.undo(last)
	case is("host give-up") && len(y.withDefect(losesHost)) > 0:
		y.giveUp(y.member(last))
	case is("run resume") && last == model.IgnoreNetwork && len(y.withDefect(losesRoute)) > 0:
		y.eachBad(func(name string, n int, d defect) { y.judge.accepted[y.archive[name][n]] = d == losesRoute })
		y.command("resume", func(p *process) error {
			return controls(p).Continue(target.With(p.ctx, words[3]), []byte(`{"ignore": ["network"]}`), admin)
		})
	case is("host allow --run") && y.unexplained:
		y.allowSuspects(call)
	case is("host allow "+securityTool+"=") && y.overdue():
		name, version, _ := strings.Cut(last, "=")
		delete(y.judge.banned, y.archive[name][number(version)])
		y.command("allow", func(p *process) error {
			return checkedHosts(p).Allow(p.ctx, model.PackageVersion{Package: name, Version: version})
		})
	case is("host patch --yes") && y.overdue():
		latest := len(y.archive[securityTool]) - 1
		y.archive[securityTool][latest].shows = true
		y.command("patch", func(p *process) error {
			order := model.HostRun{Patch: true, Security: true, Reboot: model.RebootIfNeeded}
			_, err := checkedHosts(p).StartRun(p.ctx, order, optionsOf(call.Command), admin)
			return err
		})
	case is("system ha remove") && y.member(last) == y.scrapped:
		y.command("remove", func(p *process) error { return p.propose(fsm.OpMemberRemove, fsm.MemberRemove{ID: last}) })
	case is("system ha remove") && y.member(last).process == nil: // it is not gone for good
	case is("system ha remove") && y.member(last).left.After(time.Now().Add(-time.Hour)):
	case is("host patch --dry-run") && call.Key != "source" && slices.ContainsFunc(y.members, unavailable):
		y.command("dry run", func(p *process) error {
			_, err := checkedHosts(p).Plan(p.ctx, patchAll, optionsOf(call.Command))
			return err
		})
	case call.Key == "source" && slices.ContainsFunc(y.members, func(m *member) bool { return m.noRefresh }):
	case call.Wait.Cause == "paused" && y.judge.optionsOf(y.ByID(call.Run)).HoldAfter > 0:
		y.approve(call.Run)
	case call.Wait.Cause == "approval" && y.judge.optionsOf(y.ByID(call.Run)).RequireApproval && y.approveList(y.ByID(call.Run), false):
	case strings.HasPrefix(call.Key, "alerts/") && y.answerAlerts(call):
	case call.Wait.Cause == "unproven" && y.releaseHolds():
		y.withholdSkipped()
	case call.Wait.Cause == "unproven" && y.withholdSkipped():
	case call.Wait.Cause == "unproven" && y.listsOldVersion(call):
	case call.Wait.Cause == "unproven" && slices.ContainsFunc(y.staging(), unfit):
	case slices.Contains([]model.WaitCause{"bake-stopped", "unhealthy", "unrepaired", model.WaitRefused}, call.Wait.Cause) && y.repair():
	default:
		y.fail("a needless call (%s): %s", call.Wait.Cause, call.Cause)
	}
}

// listsOldVersion reports whether the version in a call has left the archive, and a host that waits for it cannot learn that.
func (y *year) listsOldVersion(call model.OperatorCall) bool {
	isNamed := func(one model.PackageChange) bool {
		return strings.Contains(call.Cause, " "+sourceOf(one.Name)+"="+one.To+" ") && number(one.To) != y.offered(one.Name)
	}
	return slices.ContainsFunc(y.production(), func(m *member) bool { return unavailable(m) && slices.ContainsFunc(m.updates(), isNamed) })
}

// approve resumes a run that has paused for a person, who agrees to the versions on staging.
func (y *year) approve(run string) {
	for _, m := range y.staging() {
		for name, n := range m.versions {
			y.judge.noteApproval(y.ByID(run), y.archive[name][n], false)
		}
	}
	y.command("approve", func(p *process) error { return controls(p).Resume(target.With(p.ctx, run), admin) })
}

// releaseHolds reports whether staging has held a package back.
func (y *year) releaseHolds() (found bool) {
	for _, m := range y.staging() {
		for _, name := range yearPackages {
			if m.onHold[name] {
				found = true
				y.commands = append(y.commands, "unhold")
				y.setHold(m, name, false)
			}
		}
	}
	return found
}

// withholdSkipped withholds the versions that production lacks and staging cannot try, because it runs a later one that was withdrawn.
// It reports whether there were any.
func (y *year) withholdSkipped() (found bool) {
	for _, name := range yearPackages {
		n := y.offered(name)
		ahead := slices.ContainsFunc(y.staging(), func(m *member) bool { return m.versions[name] > n })
		behind := slices.ContainsFunc(y.production(), func(m *member) bool { return !m.absent[name] && m.versions[name] < n })
		if ahead && behind && !y.judge.listed(name, n) {
			found = true
			y.withholdSource(name)
		}
	}
	return found
}

// repair downgrades the packages that make staging ill, and reports whether there were any.
func (y *year) repair() (found bool) {
	for _, m := range y.staging() {
		for _, name := range yearPackages {
			if r := y.archive[name][m.versions[name]]; r.shows && r.defectOn(m).late() {
				found = true
				y.unexplained = true
				y.commands = append(y.commands, "repair")
				y.downgrade(m, name)
			}
		}
	}
	return found
}

func (y *year) giveUp(m *member) {
	y.command("give-up", func(p *process) error { return checkedHosts(p).GiveUp(p.ctx, m.id, admin) })
	y.unexplained = true
	y.setVersion(m, kernel, 0) // at its console
	m.needsReboot = false
	y.powerOn(m)
}

// overdue reports whether a host has lacked a security update for two windows outside its blackouts.
func (y *year) overdue() bool {
	return slices.ContainsFunc(y.members, func(m *member) bool {
		lacking := y.archive[securityTool][m.versions[securityTool]+1:]
		if len(lacking) == 0 {
			return false
		}
		earlier, _ := slices.BinarySearch(y.darkWeeks[m], lacking[0].week+1)
		return y.week-lacking[0].week-len(y.darkWeeks[m][earlier:]) >= 2
	})
}

// optionsOf returns the body of a start with those flags of a command that have a value, and with --require-approval.
func optionsOf(command string) []byte {
	command = strings.Replace(command, "--require-approval", "--"+model.OptionRequireApproval+" true", 1)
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
		if w.Run != call.Run {
			continue
		}
		r := y.archive[w.Package][number(w.Version)]
		seen := r.defect.late() && r.shows
		if w.Package == except || seen {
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
			if linked(name) && slices.ContainsFunc(y.production(), func(p *member) bool { return p.versions[name] < n }) {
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

// operate starts a run by hand. It must complete, unless it boots a bad kernel that an earlier run has left, returns to a bad
// version, or takes back only some of the bad versions because the others came with another patch.
func (y *year) operate(name string, order model.HostRun, options string) {
	var id string
	y.command(name, func(p *process) (err error) {
		id, err = checkedHosts(p).StartRun(p.ctx, order, body(options), admin)
		return err
	})
	lost, bad := false, y.regressions()
	wentForward := y.judge.wentForward
	deadAgents := len(y.withDefect(killsAgent))
	dbDown := !slices.ContainsFunc(y.staging(), func(m *member) bool { return !m.broken })
	y.until(name, func() bool {
		for _, m := range y.withDefect(losesHost) {
			if up := y.ByID(id); up != nil && up.TurnOf(m.id) != nil && up.Member(m.id).Overdue {
				lost = true
				y.giveUp(m)
			}
		}
		return y.ByID(id) == nil || y.ByID(id).Status() != "working"
	})
	partCure := order.Undo && y.regressions() > 0 && y.regressions() < bad
	// While db lacks its quorum, no turn can blame an old version for a dead unit. The undo then fails in its verification.
	metBadAgent := order.Undo && dbDown && len(y.withDefect(killsAgent)) > deadAgents
	mayFail := lost || partCure || metBadAgent || y.judge.wentForward > wentForward
	if up := y.ByID(id); up != nil && up.Phase == model.PhaseFailed && !mayFail {
		y.fail("%s has failed: %s", name, up.Final)
	}
}

// regressions counts the installations on staging that have begun to break db.
func (y *year) regressions() (count int) {
	for _, m := range y.staging() {
		for name, n := range m.versions {
			if r := y.archive[name][n]; r.shows && r.defectOn(m) == regresses {
				count++
			}
		}
	}
	return count
}

func (y *year) undo(id string) {
	for _, m := range y.staging() {
		m.notEnabled = false // as the undo's finding would ask
	}
	y.unexplained = true
	y.operate("undo", model.HostRun{Patch: true, Undo: true, UndoOf: id, Reboot: model.RebootIfNeeded}, "")
}

// urgentFix releases a version, and installs only that on all hosts. It leaves staging out while db is broken there.
func (y *year) urgentFix(name string) {
	y.release(name, "")
	options := "parallel 4"
	var ignore []string
	if slices.ContainsFunc(y.members, y.judge.inBlackout) {
		ignore = append(ignore, model.IgnoreBlackout)
	}
	if slices.ContainsFunc(y.members, y.judge.guarded) {
		ignore = append(ignore, model.IgnoreUnapproved)
	}
	if slices.ContainsFunc(y.staging(), func(m *member) bool { return m.broken }) {
		options += " on env=production"
	} else if len(y.withDefect(killsAgent)) > 0 {
		ignore = append(ignore, model.IgnoreUnhealthy)
	}
	if ignore != nil {
		options += ` ignore ["` + strings.Join(ignore, `","`) + `"]`
	}
	y.operate("patch", model.HostRun{Patch: true, Packages: []string{sourceOf(name)}, Reboot: model.RebootIfNeeded}, options)
}
