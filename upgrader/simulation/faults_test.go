package simulation

import (
	"time"

	"github.com/theseusd/theseus/upgrader/control"
)

// inject causes a fault, or makes a request regardless of the run's state.
func (o *operator) inject(event string) {
	switch event {
	case "crash", "outage", "reboot":
		m, away := o.target(), time.Duration(1+o.rng.IntN(12))*tick
		if event == "outage" {
			away = 35 * time.Second // longer than a turn's deadline
		}
		o.note("fault", event, m.id)
		o.stop(m, away)
		for _, in := range m.instances {
			if event == "reboot" {
				o.start(in, away+5*time.Second)
			}
		}
	case "sickness":
		o.sicken(o.target())
	case "double": // the next process must not rely on this one's survey
		m := o.member(o.Default().Turn.Member)
		o.note("fault crash", m.id)
		o.stop(m, time.Second)
		o.sicken(o.members[(m.index+1)%len(o.members)])
	case "restore":
		o.restore(pick(o.rng, o.members...))
	case "election":
		o.elect()
	case "failover":
		for i := range o.services {
			o.failOver(o.instances(i), o.rng.IntN(len(o.members)))
		}
	case "pause":
		o.control("pause", (*control.Service).Pause)
	case "rollback":
		o.control("rollback", (*control.Service).Rollback)
	case "stop":
		if job := o.lastRestart(); o.current.kind == memberRestart {
			o.request("cancel", func(p *process) error { _, err := p.Cancel(p.ctx, job.ID, admin); return err })
		} else {
			o.unstage()
		}
	case "overlap": // as if both starts had passed their checks at once
		if o.current.kind != memberRestart {
			o.restartMembers()
		} else if o.stage(daemonUpgrade) {
			o.startUpgrade()
		}
	default:
		o.injectOnHosts(event)
	}
}

func (w *world) sicken(m *member) {
	if len(m.instances) > 0 {
		w.note("fault sickness", m.id)
		pick(w.rng, m.instances...).cured = time.Now().Add(15 * time.Second)
	}
}

// restore puts a member back on the previous version outside any turn, as restoring a snapshot of its host
// would.
func (w *world) restore(m *member) {
	if up := w.Default(); up == nil || up.TurnOf(m.id) != nil {
		return
	}
	w.note("fault restore", m.id)
	m.restored = true
	if w.current.kind == daemonUpgrade && m.image == w.Default().Archive.Images[platform] {
		m.image = m.previous
	}
	for _, in := range m.instances {
		if w.current.kind == serviceUpgrade && in.kept != "" && versionOf(in.image) == w.Default().Archive.Version {
			in.image = in.kept
		}
		w.start(in, 0)
	}
	w.stop(m, tick)
}

// target picks a member, most often the leader or one with a turn.
func (w *world) target() *member {
	likely := []*member{pick(w.rng, w.members...)}
	if w.leader != nil {
		likely = append(likely, w.leader)
	}
	for _, m := range w.members {
		if up := w.record(); up != nil && up.TurnOf(m.id) != nil || m.process != nil && m.process.busy {
			likely = append(likely, m, m)
		}
	}
	return pick(w.rng, likely...)
}
