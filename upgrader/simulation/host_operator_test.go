package simulation

import (
	"cmp"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	patchjob "github.com/theseusd/theseus/upgrader/patch"
)

func hostControls(p *process) *patchjob.Service {
	return &patchjob.Service{Node: p.node, Checker: checker{p}}
}

// beginOnHosts repairs what the previous run has broken, and starts a patch, a reboot or a maintenance.
func (o *operator) beginOnHosts() bool {
	r := o.current
	for i, m := range o.members {
		m.pending = slices.Compact(slices.Sorted(slices.Values(append(m.pending, r.updates[i]...))))
		m.needsReboot = m.needsReboot || r.kind == hostReboot && oneIn(o.rng, 2)
		m.broken = false
		for _, in := range m.instances {
			in.flaw = sound
		}
	}
	if r.absence > 0 {
		o.powerOff(o.members[r.victim], r.absence)
		o.wait()
	}
	if r.kind == hostMaintenance {
		return o.enter(o.members[r.victim])
	}
	if !o.startOnHosts(r.order) {
		return false
	}
	o.upgrade = o.Default().ID
	return true
}

func (o *operator) startOnHosts(order model.HostRun) bool {
	return o.request(order.Noun(), func(p *process) error {
		_, err := hostControls(p).StartRun(p.ctx, order, o.options(), admin)
		return err
	})
}

func (o *operator) enter(m *member) bool {
	q := model.MaintenanceRequest{Reason: "a new disk", Stop: o.current.stop, IgnoreQuorum: o.voters < 3}
	return o.request("enter "+m.id, func(p *process) error { return hostControls(p).Enter(p.ctx, m.id, q, admin) })
}

func (o *operator) giveUp(m *member) {
	o.request("give-up "+m.id, func(p *process) error { return hostControls(p).GiveUp(p.ctx, m.id, admin) })
}

// decideOnHost reacts to a stalled maintenance or to the alarm about an absent host, and reports whether there
// was either.
func (o *operator) decideOnHost() bool {
	m := o.outHost()
	switch {
	case m == nil || o.leader == nil:
	case o.OldestMaintenance() == nil:
		if o.Default().Wait.Unanswered && o.Default().Turn.Claimed && oneIn(o.rng, 200) {
			o.giveUp(m)
		}
	case o.OldestMaintenance().Step == model.MaintenanceExiting:
		if oneIn(o.rng, 200) {
			o.giveUp(m)
		}
	case o.OldestMaintenance().Step == model.MaintenanceEntered && oneIn(o.rng, 3):
		o.note(admin, "reboots", m.id)
		o.powerOff(m, pick(o.rng, rebootTime, 3*rebootTime))
	case o.OldestMaintenance().Step == model.MaintenanceEntered || oneIn(o.rng, 100):
		o.request("exit "+m.id, func(p *process) error { return hostControls(p).Exit(p.ctx, m.id) })
	}
	return m != nil
}

// outHost returns the host that is in maintenance or has the turn in a run of hosts, or nil.
func (w *world) outHost() *member {
	switch up := w.Default(); {
	case w.OldestMaintenance() != nil:
		return w.member(w.OldestMaintenance().Member)
	case up != nil && up.Archive.Hosts != nil && up.Turn != nil:
		return w.member(up.Turn.Member)
	}
	return nil
}

// injectOnHosts is like inject, for the events that occur only in host scenarios.
func (o *operator) injectOnHosts(event string) {
	m := cmp.Or(o.outHost(), o.target())
	next := o.members[(m.index+1)%len(o.members)]
	cut := func(m *member, d time.Duration) {
		o.note("fault power-cut", m.id)
		o.powerOff(m, d)
	}
	switch event {
	case "holder-crash":
		o.note("fault crash", m.id)
		o.stop(m, time.Second)
	case "holder-power-cut":
		cut(m, rebootTime)
	case "power-cut":
		cut(o.target(), pick(o.rng, rebootTime, rebootTime, 40*time.Second))
	case "neighbour":
		cut(next, 20*time.Second)
	case "quorum":
		o.note("fault quorum")
		for _, other := range o.votersUp(m) {
			o.stop(other, 12*time.Second)
		}
	case "lock":
		o.note("fault lock", m.id)
		m.locked = time.Now().Add(pick(o.rng, 8*time.Second, 40*time.Second))
	case "inhibitor": // the next host may fail while the reboot waits
		o.note("fault inhibitor", m.id)
		if m.inhibited = time.Now().Add(pick(o.rng, 15*time.Second, 40*time.Second)); oneIn(o.rng, 2) {
			next.failsAt = m.inhibited.Add(-2 * lag)
		}
	case "give-up":
		o.giveUp(m)
	case "maintenance":
		o.enter(pick(o.rng, o.members...))
	case "rivals":
		if o.outHost() != nil && (o.enter(next) && next != m || o.restartMembers() || o.startOnHosts(model.HostRun{Reboot: model.RebootAlways})) {
			o.fail("other work has begun while %s is out", m.id)
		}
	}
}
