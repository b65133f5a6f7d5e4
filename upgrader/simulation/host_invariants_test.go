package simulation

import (
	"encoding/json"
	"regexp"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/report"
)

// checkHostCommand is like checkCommand, for patches, reboots and maintenance.
func (w *world) checkHostCommand(by string, op fsm.Op, before state) {
	old, up := before.Default(), w.Default()
	if up != nil && (up.Archive.Hosts != nil && len(up.MoreTurns) > 0 || up.Turn != nil && w.OldestMaintenance() != nil) {
		w.fail("two hosts are out")
	}
	if was := before.OldestMaintenance(); was != nil {
		w.checkMaintenanceStep(op, *was)
	}
	if old == nil || up == nil || old.ID != up.ID || up.Archive.Hosts == nil {
		return
	}
	failed := slices.ContainsFunc(old.Members, func(p model.Progress) bool { return p.Step == model.StepFailed })
	switch t := old.Turn; {
	case t == nil && up.Turn != nil && failed:
		w.fail("%s gets a turn after a host has failed", up.Turn.Member)
	case t != nil && t.Claimed && up.Turn == nil && by != t.Member && op != fsm.OpHostGiveUp:
		w.fail("%s has ended the turn of %s", by, t.Member)
	case t != nil && up.Turn == nil && up.Member(t.Member).Step == model.StepDone, op == fsm.OpUpgradeVerified && w.OldestMaintenance() == nil:
		w.checkInService(w.member(by))
	case w.keeps && t != nil && op == fsm.OpTurnStep && up.Member(t.Member).Step == model.StepFailed:
		w.checkUndone(w.member(t.Member), up)
	case up.Phase == model.PhaseFinished && old.Phase != up.Phase:
		w.checkFinished(up)
	}
	if traced(op) {
		w.checkWords()
	}
}

func (w *world) checkMaintenanceStep(op fsm.Op, was model.Maintenance) {
	m := w.member(was.Member)
	switch now := w.OldestMaintenance(); {
	case now != nil && now.Member != was.Member:
		w.fail("%s takes over the maintenance of %s", now.Member, m.id)
	case now == nil && op == fsm.OpMaintenanceStep:
		w.checkInService(m)
	case now != nil && now.Step == model.MaintenanceEntered && was.Step != now.Step:
		w.checkMayGo(m)
		for _, in := range m.instances {
			if now.Stop && !in.stopped {
				w.fail("%s has entered its maintenance, and runs %s", m.id, w.services[in.service].Name)
			}
		}
	}
}

// checkHolds requires that a host acts only during its turn or its maintenance.
func (w *world) checkHolds(m *member, action string) {
	if time.Since(m.held) > 2*tick && !w.holds(m) {
		w.fail("%s %s without a turn or a maintenance", m.id, action)
	}
}

func (w *world) holds(m *member) bool {
	if w.budget > 0 {
		return w.MaintenanceOf(m.id) != nil || slices.ContainsFunc(w.Runs, func(up *model.Upgrade) bool { return up.TurnOf(m.id) != nil })
	}
	return w.outHost() == m && (w.OldestMaintenance() != nil || w.Default().Turn.Claimed)
}

// rebootAllowed reports whether the recorded run has a reason to reboot a host.
func (w *world) rebootAllowed(m *member) bool {
	rule := w.Default().Archive.Hosts.Reboot
	return rule == model.RebootAlways || rule == model.RebootIfNeeded && (m.needsReboot || slices.Contains(w.toInstall(m), kernel))
}

// toInstall returns the packages that the recorded run has yet to install on a host.
func (w *world) toInstall(m *member) []string {
	if m.patch.run != w.Default().RunID() {
		return nil
	}
	return m.patch.toInstall()
}

// checkNeeded requires that a turn drains, hands over or stops only an instance that has to restart.
func (w *world) checkNeeded(in *instance, action string) {
	m := in.host
	w.checkHolds(m, action)
	if w.OldestMaintenance() != nil || !w.holds(m) || m.undoesTurn() || w.Default().Member(m.id).Host.Before.ID != m.boot().ID {
		return // after a power cut the plan may be out of date
	}
	restarts := w.Default().Archive.Hosts.Patch && slices.ContainsFunc(m.instances[:in.service+1], func(o *instance) bool { return o.stopped || mustRestart(w.toInstall(m), o) })
	if !restarts && !w.rebootAllowed(m) {
		w.fail("%s %s %s without a need", m.id, action, w.services[in.service].Name)
	}
}

func (w *world) checkStop(in *instance) {
	if w.budget > 0 {
		w.checkEstateStop(in)
		return
	}
	w.checkNeeded(in, "stops")
	if slices.ContainsFunc(in.host.instances[in.service+1:], func(o *instance) bool { return !o.stopped }) {
		w.fail("%s stops db before web", in.host.id)
	}
	w.checkSpared(in)
}

func (w *world) checkStart(in *instance) {
	if slices.ContainsFunc(in.host.instances[:in.service], func(o *instance) bool { return o.stopped }) {
		w.fail("%s starts web before db", in.host.id)
	}
}

// checkSpared requires that a serving instance is drained and does not lead, and that enough others stay up.
func (w *world) checkSpared(in *instance) {
	if !in.healthy() || time.Since(in.ill) < lag {
		return
	}
	id, name, all := in.host.id, w.services[in.service].Name, w.instances(in.service)
	left := 0
	for _, other := range all {
		switch {
		case other == in:
		case other.healthy(), time.Since(other.well) < lag:
			left++
		case w.OldestMaintenance() != nil || !slices.Contains(w.Default().Options.Exclude, other.host.id):
			w.fail("%s takes %s out while it is down on %s", id, name, other.host.id)
		}
	}
	switch {
	case w.has(in.service, manifest.SafeToStop) && len(all) > 2 && left <= len(all)/2:
		w.fail("%s takes the quorum of %s", id, name)
	case w.has(in.service, manifest.Drain) && !in.drained:
		w.fail("%s takes %s out without a drain", id, name)
	case w.has(in.service, manifest.HandOver) && in.leads && time.Since(in.elected) > lag+w.drainTime && len(all) > 1:
		w.fail("%s takes the leader of %s out", id, name)
	}
}

func (w *world) checkInstall(m *member) {
	w.checkHolds(m, "installs")
	for _, in := range m.instances {
		if !in.stopped && mustRestart(m.patch.packages, in) {
			w.fail("%s installs while %s runs", m.id, w.services[in.service].Name)
		}
	}
}

func (w *world) checkReboot(m *member) {
	if w.budget > 0 {
		w.checkEstateReboot(m)
		return
	}
	if w.checkHolds(m, "reboots"); !w.holds(m) {
		return
	}
	m.reboots[w.Default().RunID()]++
	switch {
	case m.reboots[w.Default().RunID()] > 1:
		w.fail("%s reboots twice in a run", m.id)
	case !w.rebootAllowed(m), len(w.toInstall(m)) > 0:
		w.fail("%s reboots without a need, or before its installation", m.id)
	case slices.ContainsFunc(m.instances, func(in *instance) bool { return !in.stopped }):
		w.fail("%s reboots without stopping its services", m.id)
	}
	w.checkMayGo(m)
}

// checkMayGo requires that the cluster and every service can spare a host.
func (w *world) checkMayGo(m *member) {
	w.checkQuorum(m)
	for _, in := range m.instances {
		w.checkSpared(in)
	}
	for _, other := range w.members {
		if other != m && other.rebooting && (w.OldestMaintenance() != nil || !slices.Contains(w.Default().Options.Exclude, other.id)) {
			w.fail("%s goes while %s reboots", m.id, other.id)
		}
	}
	if w.undisturbed() && w.leader == m && w.voters > 1 {
		w.fail("%s goes while it leads", m.id)
	}
}

func (w *world) checkInService(m *member) {
	for _, in := range m.instances {
		if in.drained || in.stopped || !in.healthy() && time.Since(in.well) > lag {
			w.fail("%s counts as back, and its %s is drained or not healthy", m.id, w.services[in.service].Name)
		}
	}
}

func (w *world) checkFinished(up *model.Upgrade) {
	order := *up.Archive.Hosts
	for _, m := range w.members {
		switch row := up.Member(m.id); {
		case slices.Contains(up.Options.Exclude, m.id):
		case row == nil:
			w.fail("the run has finished without %s", m.id)
		case order.Undo && len(m.back.packages) > 0:
			w.fail("the undo has finished, and %s has new versions", m.id)
		case order.Patch && len(m.pending) > 0 && !order.Undo,
			order.Patch && slices.ContainsFunc(m.instances, func(in *instance) bool { return in.replaced }):
			w.fail("the patch has finished, and %s has updates or runs a replaced file", m.id)
		case m.needsReboot && order.Reboot != model.RebootNever:
			w.fail("the run has finished, and %s needs a reboot", m.id)
		case m.needsReboot && row.Host.NeedsReboot == "":
			w.fail("the record does not say that %s needs a reboot", m.id)
		case order.Reboot == model.RebootAlways && row.Host.After.ID == row.Host.Before.ID:
			w.fail("the reboot has finished, and the boot ID of %s is unchanged", m.id)
		}
	}
}

// silenceLimit is how long a run may make no progress without a recorded reason. It exceeds the runs'
// deadline.
const silenceLimit = 40 * time.Second

// checkExplained requires that a stalled run or maintenance has a reason on record, or a time limit.
func (w *world) checkExplained() {
	if m := w.OldestMaintenance(); m != nil {
		if m.Step != model.MaintenanceEntered && m.Why == "" && w.member(m.Member).process != nil {
			w.fail("the maintenance of %s waits without a reason", m.Member)
		}
	} else if w.Default() != nil {
		if wait := report.Waiting(w.Picture, w.Picture.Default()); wait != nil && wait.Why == "" && !wait.Timeout && !wait.ForOperator() {
			w.fail("the run waits without a reason for %s", wait.What)
		}
	}
}

// wrongWords matches an empty version, or the offer of a rollback.
var wrongWords = regexp.MustCompile(`upgrade to |runs  | on "|upgrade rollback|rolled back|reverted(?:[^"]|"[^:])|"rollback-possible":true`)

func (w *world) checkWords() {
	status, err := json.Marshal(report.Profile(w.Picture, w.Picture.Default()))
	if found := wrongWords.Find(status); err != nil || found != nil {
		w.fail("the status has %q (%v): %s", found, err, status)
	}
}

// checkHostsEnd is like checkEnd, for patches, reboots and maintenance.
func (w *world) checkHostsEnd(o *operator) {
	if outcome := o.outcome(); o.number == 1 && w.undisturbed() && outcome != "done" {
		w.fail("a run without faults is %s", outcome)
	}
	for _, m := range w.members {
		for _, in := range m.instances {
			if in.stopped && m.patch.ends.IsZero() || in.drained && time.Since(in.ill) > 2*lag {
				w.fail("%s stays stopped or drained on %s", w.services[in.service].Name, m.id)
			}
		}
	}
}
