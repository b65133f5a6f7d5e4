package simulation

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/control"
)

const (
	hostPatch       kind = "host-patch"
	hostReboot      kind = "host-reboot"
	hostMaintenance kind = "host-maintenance"
)

// hostKinds lists the kinds of run that work on whole hosts. They have scenarios of their own.
var hostKinds = []kind{hostPatch, hostReboot, hostMaintenance}

func (k kind) ofHosts() bool { return slices.Contains(hostKinds, k) }

// Flaws of the victim's host. failsCheck fails its download, and unhealthy breaks its services with the patch.
const (
	failsInstall   flaw = "fails-install"
	staysAway      flaw = "stays-away"
	ignoresReboot  flaw = "ignores-reboot"
	bootsOldKernel flaw = "boots-old-kernel"
)

// hostWork holds the settings that only patches, reboots and maintenance have.
type hostWork struct {
	order   model.HostRun
	updates [][]string // the new updates, by member
	stop    bool       // a maintenance stops the services
}

func drawHostScenario(rng *rand.Rand, first kind) scenario {
	s := scenario{voters: pick(rng, 1, 2, 3, 3, 3, 3, 4, 5), observers: pick(rng, 0, 0, 0, 1), firstLoop: rng.IntN(7), line: "0.9.",
		drainTime: pick(rng, 0, 0, 5*time.Second)}
	size := s.voters + s.observers
	for _, name := range []string{"db", "web"}[:pick(rng, 0, 1, 1, 2, 2, 2)] {
		s.services = append(s.services, drawService(rng, name))
	}
	s.bare = min(size-1, pick(rng, 0, 0, 0, 1))
	s.runs = []run{drawHostRun(rng, first, size), drawHostRun(rng, pick(rng, hostKinds...), size)}
	return s
}

func drawHostRun(rng *rand.Rand, k kind, size int) run {
	r := run{kind: k, victim: rng.IntN(size), options: control.StartBody{Deadline: new("25s"), Probation: new("2s")}}
	r.stop, r.updates = oneIn(rng, 2), make([][]string, size)
	switch k {
	case hostPatch:
		r.order = model.HostRun{Patch: true, Reboot: pick(rng, model.RebootIfNeeded, model.RebootIfNeeded, model.RebootIfNeeded, model.RebootNever)}
		updates := pick(rng, []string{harmless}, []string{webLib}, []string{dbLib}, []string{eager}, []string{kernel}, []string{messaging}, []string{dbLib, kernel}, []string{webLib, messaging})
		for i := range r.updates {
			if !oneIn(rng, 8) {
				r.updates[i] = updates
			}
		}
		r.flaw = pick(rng, failsCheck, failsInstall, failsInstall, unhealthy, unhealthy, staysAway, ignoresReboot, bootsOldKernel)
	case hostReboot:
		r.order = model.HostRun{Reboot: pick(rng, model.RebootAlways, model.RebootAlways, model.RebootIfNeeded)}
		r.flaw = pick(rng, staysAway, staysAway, ignoresReboot, bootsOldKernel)
	}
	if !oneIn(rng, 3) {
		r.flaw = sound
	}
	if oneIn(rng, 2) {
		r.events = append(r.events, event{at: pick(rng, whileDraining, whileDraining, beforeSwap, whileInstalling),
			name: pick(rng, "holder-crash", "holder-power-cut", "neighbour", "neighbour", "inhibitor", "lock", "quorum", "give-up")})
	}
	for range pick(rng, 0, 1, 2, 3, 4) {
		after := 1 + rng.IntN(10*size)
		if k == hostMaintenance {
			after = 1 + rng.IntN(5)
		}
		r.events = append(r.events, event{after: after, name: pick(rng, "crash", "crash", "outage", "power-cut", "power-cut", "quorum", "election", "failover",
			"sickness", "neighbour", "lock", "inhibitor", "pause", "pause", "stop", "rollback", "maintenance", "maintenance", "rivals")})
	}
	if k == hostMaintenance {
		return r
	}
	if size > 1 && oneIn(rng, 6) {
		r.options.HoldAfter = 1 + rng.IntN(size-1)
	}
	if size > 3 && oneIn(rng, 4) {
		r.absence = pick(rng, 15*time.Second, 2*time.Minute)
	}
	return r
}
