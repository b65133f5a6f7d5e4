package simulation

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// The invariants are checked against the world's state and the records' fields, without using the engine's
// own predicates.

// lag is the time after which the engine must know of a fault or an election.
const lag = 3 * time.Second

func kindOf(up *model.Upgrade) kind {
	switch {
	case up.Archive.Hosts != nil && up.Archive.Hosts.Patch:
		return hostPatch
	case up.Archive.Hosts != nil:
		return hostReboot
	case up.Archive.Restart:
		return serviceRestart
	case len(up.Archive.Services) > 0:
		return serviceUpgrade
	}
	return daemonUpgrade
}

func rowOf(up *model.Upgrade, service string, m *member) model.Progress {
	if i := slices.IndexFunc(up.Members, func(p model.Progress) bool { return p.Service == service && p.ID == m.id }); i >= 0 {
		return up.Members[i]
	}
	return model.Progress{Step: model.StepExcluded}
}

// othersWait reports whether another host in the current pass is still waiting for its upgrade.
func othersWait(up *model.Upgrade, m *member) bool {
	return slices.ContainsFunc(up.Members, func(p model.Progress) bool {
		return p.Service == up.Pass && p.ID != m.id && p.Step == model.StepWaiting
	})
}

func (w *world) checkCommand(before state) {
	old, up := before.record(), w.record()
	if old == nil || up == nil || old.ID != up.ID {
		return
	}
	switch moved, completes := before.Cluster.Version != w.Cluster.Version, up.Completed && !old.Completed; {
	case moved != (completes && kindOf(up) == daemonUpgrade):
		w.fail("the cluster version is %s after a command of a %s", w.Cluster.Version, kindOf(up))
	case before.Cluster.Floor != w.Cluster.Floor && kindOf(up) != daemonUpgrade:
		w.fail("a %s moved the leader's minimum version", kindOf(up))
	case old.NoReturn != nil && up.NoReturn == nil:
		w.fail("the point of no return was forgotten")
	case up.Phase == model.PhaseReverting && old.Phase != up.Phase && (old.NoReturn != nil || old.Completed || kindOf(up) == serviceRestart || kindOf(up).ofHosts()):
		w.fail("an irreversible %s is rolled back", kindOf(up))
	case up.Phase == model.PhaseFailed && up.Final == "":
		w.fail("the run failed without a reason")
	}
	for _, t := range up.Turns() {
		if old.TurnOf(t.Member) == nil {
			w.checkGrant(old, w.member(t.Member), t)
		}
	}
	if kindOf(up) == daemonUpgrade {
		w.checkObserverWave(old, up)
	}
}

// checkObserverWave requires that only observers go together, after the canary, and that each has its whole probation.
func (w *world) checkObserverWave(old, up *model.Upgrade) {
	for _, t := range old.Turns() {
		was, is := old.Member(t.Member), up.Member(t.Member)
		passed := t.Wave > 0 && was.Step == model.StepProbation && is.Step == model.StepDone
		if passed && time.Since(timetext.Stored(was.Since)) < up.Options.Probation {
			w.fail("%s has not had its whole probation", t.Member)
		}
	}
	turns := up.Turns()
	switch {
	case len(turns) < 2:
	case len(turns) > manifest.Unavailable(up.Options.More[model.OptionMaxUnavailable], len(w.members)):
		w.fail("%d members have a turn", len(turns))
	case slices.ContainsFunc(turns, func(t model.Turn) bool { return w.member(t.Member).index < w.voters }):
		w.fail("a voter goes in a wave")
	case !up.Turn.Back && (up.Proof == nil || len(up.Proof.Findings) > 0):
		w.fail("a wave begins before a canary has passed")
	}
}

func (w *world) checkGrant(up *model.Upgrade, m *member, t model.Turn) {
	if up.Paused != nil || up.Stop || up.Rollback != "" {
		w.fail("%s gets a turn despite a pause, stop or rollback", m.id)
	}
	if kindOf(up) == daemonUpgrade && !slices.Contains(up.Options.Ignore, model.IgnoreQuorum) {
		w.checkQuorum(m)
	}
	for _, in := range m.instances {
		if w.services[in.service].Name == up.Pass && in.leads && time.Since(in.elected) > lag && !t.Back && othersWait(up, m) {
			w.fail("%s leads %s, and does not go last", m.id, up.Pass)
		}
	}
}

// checkQuorum checks that a majority of the voters is up without m.
func (w *world) checkQuorum(m *member) {
	left := 0
	for _, other := range w.members[:w.voters] {
		if other != m && (other.process != nil || time.Since(other.left) < lag) {
			left++
		}
	}
	if w.voters > 2 && !w.majority(left) {
		w.fail("without %s, %d of %d voters are left", m.id, left, w.voters)
	}
}

// checkAlone requires that no other member is down for a turn.
func (w *world) checkAlone(m *member) {
	for _, other := range w.members {
		if other.planned && time.Since(other.left) < time.Minute { // a member that is down for longer counts as a fault
			w.fail("%s restarts while %s does", m.id, other.id)
		}
	}
}

func (w *world) checkSwap(m *member) {
	up := w.OwnOrRelease()
	if m.index < w.voters || up.Options.More[model.OptionMaxUnavailable] == "" {
		w.checkAlone(m)
	}
	switch t := up.TurnOf(m.id); {
	case kindOf(up) != daemonUpgrade:
		w.fail("a %s restarts %s", kindOf(up), m.id)
	case t == nil || !t.Claimed || t.Boot != m.process.self.Boot:
		w.fail("%s swaps without its own claim", m.id)
	case w.leader == m && w.voters > 1:
		w.fail("%s swaps while it leads", m.id)
	case t.Back && up.Completed:
		w.fail("%s is reverted after the completion", m.id)
	}
}

func (w *world) checkReexec(p *process) {
	w.checkAlone(p.m)
	w.checkQuorum(p.m)
	if w.budget > 0 {
		if len(ownersIn(w.state)) > 1 {
			w.fail("%s restarts while another host is out", p.m.id)
		}
		return
	}
	switch job, up := w.lastRestart(), w.record(); {
	case job.State != model.JobRunning && job.State != model.JobWaiting:
		w.fail("%s restarts for a job that is %s", p.m.id, job.State)
	case up != nil && (up.Turn != nil || up.Phase.Status() == "working"):
		w.fail("%s restarts during an upgrade", p.m.id)
	case p.m.restartedIn == job.Number:
		w.fail("%s restarts twice", p.m.id)
	case !p.drained || p.m.misconfigured:
		w.fail("%s restarts without a drain, or with bad settings", p.m.id)
	case w.undisturbed() && w.leader == p.m && w.voters > 1:
		w.fail("%s restarts while it leads", p.m.id)
	case w.undisturbed() && w.lastToRestart.restartedIn == job.Number:
		w.fail("%s restarts after the leader", p.m.id)
	default:
		p.m.restartedIn = job.Number
	}
}

func (w *world) checkSwitch(in *instance, image string) {
	if w.budget > 0 {
		w.checkEstateStop(in)
		return
	}
	up, b, id := w.Default(), w.services[in.service], in.host.id
	if up == nil || up.Pass != b.Name || up.TurnOf(id) == nil || !up.TurnOf(id).Claimed {
		w.fail("%s switches %s without a turn", id, b.Name)
		return
	}
	restarts := kindOf(up) == serviceRestart
	reverts := !restarts && image != up.Archive.Build(b.Name).Image
	oneWay := b.Rollback == model.RollbackNever || b.Rollback != "" && !othersWait(up, in.host)
	switch {
	case restarts != (image == in.image) && !up.TurnOf(id).Back: // a rollback restarts a faulty instance
		w.fail("a %s switches %s from %s to %s", kindOf(up), id, in.image, image)
	case restarts && in.switches >= rowOf(up, b.Name, in.host).Attempt:
		w.fail("%s restarts %s twice in a turn", id, b.Name)
	case reverts && (up.NoReturn != nil || up.Completed):
		w.fail("%s reverts %s after the point of no return", id, b.Name)
	case !restarts && !reverts && oneWay && up.NoReturn == nil:
		w.fail("%s passes the point of no return of %s without a record", id, b.Name)
	case !in.healthy(): // it is out of service already
	case reverts && !up.TurnOf(id).Back && time.Since(in.ill) < lag: // it has recovered since its last probe
	case w.has(in.service, manifest.Drain) && !in.drained:
		w.fail("%s stops %s without a drain", id, b.Name)
	case w.has(in.service, manifest.HandOver) && in.leads && time.Since(in.elected) > lag && len(w.instances(in.service)) > 1:
		w.fail("%s stops the leader of %s", id, b.Name)
	default:
		w.checkUnavailable(up, in)
	}
}

func (w *world) checkUnavailable(up *model.Upgrade, stopped *instance) {
	b, all, down := w.services[stopped.service], w.instances(stopped.service), 1
	for _, in := range all {
		out := up.TurnOf(in.host.id) != nil || time.Since(in.well) > lag
		if in != stopped && out && rowOf(up, b.Name, in.host).Step != model.StepExcluded {
			down++
		}
	}
	if limit := max(1, manifest.Unavailable(b.MaxUnavailable, len(all))); down > limit {
		w.fail("%d instances of %s are unavailable, and the limit is %d", down, b.Name, limit)
	}
}

// knownStall reports whether the run is in the one known state that has no time limit: a member was restored to
// the previous binary, and a migration waits for it.
func (w *world) knownStall() bool {
	return w.Default() != nil && w.Default().Phase == model.PhaseMigrating && slices.ContainsFunc(w.members, func(m *member) bool { return m.restored })
}

func (w *world) undisturbed() bool {
	return w.current.flaw == sound && w.current.absence == 0 && len(w.current.events) == 0
}

func (w *world) checkEnd(o *operator) {
	if w.current.kind.ofHosts() {
		w.checkHostsEnd(o)
		return
	}
	up, outcome := o.result(), o.outcome()
	if o.number == 1 && w.undisturbed() && outcome != "refused" && up.Asked == "" {
		if waits := up.Options.Hold || up.Options.HoldAfter > 0; outcome != "done" || o.decisions > 0 && !waits {
			w.fail("a run without faults is %s after %d decisions of the operator", outcome, o.decisions)
		}
	}
	for _, m := range w.members {
		if w.current.kind == memberRestart && outcome == "done" && m.left.Before(o.began) {
			w.fail("%s was not restarted", m.id)
		}
		if m.process != nil && m.process.drained {
			w.fail("%s stays drained", m.id)
		}
		if w.current.kind == daemonUpgrade && !m.restored {
			w.checkImage(&up, rowOf(&up, "", m), m.image, up.Archive.Images[platform])
		}
		for _, in := range m.instances {
			w.checkInstance(&up, in)
		}
	}
}

func (w *world) checkInstance(up *model.Upgrade, in *instance) {
	name := w.services[in.service].Name
	switch row := rowOf(up, name, in.host); {
	case in.intent != "" || in.drained && in.healthy() && min(time.Since(in.started), time.Since(in.cured)) > 2*lag:
		w.fail("%s stays stopped or drained on %s", name, in.host.id)
	case row.Step == model.StepExcluded, in.host.restored:
	case kindOf(up) == serviceUpgrade:
		w.checkImage(up, row, in.image, up.Archive.Build(name).Image)
	case up.Completed && in.switches == 0:
		w.fail("%s was not restarted on %s", name, in.host.id)
	}
}

func (w *world) checkImage(up *model.Upgrade, row model.Progress, runs, target string) {
	if up.Completed && row.Step == model.StepDone && runs != target || up.Back == model.BackDone && row.Step != model.StepExcluded && runs != row.Image {
		w.fail("%s is %s, and runs %s", row.Key(), row.Step, runs)
	}
}
