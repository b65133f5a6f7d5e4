package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// hostScenario describes a run on Debian hosts. Its patch, reboot and maintenances start at the same time.
type hostScenario struct {
	update       update          // the effect of the patch; empty: no patch
	undo         bool            // the hosts keep their old versions, and only the undo waits at the gate
	reboot       []int           // the hosts to reboot
	together     []estateRun     // if set, these runs replace the patch and the reboot
	outage       *outageScenario // if set, an upgrade of the till replaces them
	teams        *teamsScenario  // if set, the teams' releases replace them
	maintenances []maintenance
	via          int // the host that receives the requests, while it answers
	probation    time.Duration

	fault  hostFault
	target hostRole
	nth    int // selects among the hosts that have the role
	length time.Duration

	// The fault begins when a turn reaches a gate or a step, or else a delay after the start.
	gate, step string
	turn       int // the number of earlier turns
	delay      time.Duration
}

// update says what effect a published package update has on the hosts.
type update string

const (
	harmless    update = "harmless"
	restartsKV  update = "restarts kv"
	needsReboot update = "needs a reboot"
	breaksKV    update = "breaks kv"
)

type maintenance struct {
	host        int
	stop        bool
	delay, hold time.Duration // before enter, and between enter and exit
}

func hostKinds() []kind {
	return []kind{
		{"host-patch", 3, drawHostPatch},
		{"host-reboot", 2, drawHostReboot},
		{"host-maintenance", 2, drawHostMaintenance},
		{"host-estate", 3, drawEstate},
		{"host-undo", 2, drawHostUndo},
		{"host-outage", 3, drawOutage},
		{"host-teams", 0, drawTeams},
	}
}

func drawHostPatch(_ *artifacts, r *rand.Rand, _ int, s *scenario) {
	h := &hostScenario{update: one(r, []update{harmless, harmless, restartsKV, restartsKV, needsReboot, needsReboot, breaksKV})}
	gates, steps, turns := []string{"drain", "preinst", "postinst"}, turnSteps, size
	switch h.update {
	case harmless:
		gates = []string{"postinst"}
	case restartsKV:
		gates = append(gates, "undrain")
	case needsReboot:
		gates = append(gates, "reboot", "undrain")
	case breaksKV:
		steps, turns = steps[:slices.Index(steps, "probation")], 1
	}
	s.hosts, s.what = h, string(h.update)+": "+h.drawFault(r, gates, steps, turns)
}

func drawHostUndo(_ *artifacts, r *rand.Rand, _ int, s *scenario) {
	s.hosts = &hostScenario{update: breaksKV, undo: true}
	s.what = s.hosts.drawFault(r, []string{"drain", "preinst", "postinst", "undrain"}, []string{"leaving"}, 1)
}

func drawHostReboot(_ *artifacts, r *rand.Rand, _ int, s *scenario) {
	h := &hostScenario{reboot: r.Perm(size)}
	if s.what = "all"; r.IntN(4) > 0 {
		h.reboot, s.what = h.reboot[:1], hostName(h.reboot[0])
	}
	s.hosts = h
	s.what += ": " + h.drawFault(r, []string{"drain", "reboot", "undrain"}, turnSteps, len(h.reboot))
}

// drawHostMaintenance lets a second maintenance or a patch compete with the first in half of the runs.
func drawHostMaintenance(_ *artifacts, r *rand.Rand, _ int, s *scenario) {
	h, hosts := &hostScenario{}, r.Perm(size)[:one(r, []int{1, 1, 2})]
	var words []string
	for _, i := range hosts {
		m := maintenance{host: i, stop: r.IntN(2) == 0, delay: between(r, 0, 200*time.Millisecond), hold: between(r, 0, time.Second)}
		h.maintenances, words = append(h.maintenances, m), append(words, hostName(i))
		if m.stop {
			words[len(words)-1] += " --stop"
		}
	}
	if len(hosts) == 1 && r.IntN(4) == 0 {
		h.update, words = restartsKV, append(words, "a patch")
	}
	s.hosts, s.what = h, strings.Join(words, " and ")+": "+h.drawFault(r, []string{"drain", "entered", "undrain"}, nil, 1)
}

// drawFault draws the fault, its target and its moment, and describes them. The moment can be a step of a turn
// only if the scenario has a patch or a reboot.
func (h *hostScenario) drawFault(r *rand.Rand, gates, steps []string, turns int) string {
	faults := []hostFault{killMember, killHelper, cutPower, cutPower, cutLink, loseQuorum}
	if len(steps) > 0 || h.estate() {
		faults = append(faults, pause)
	}
	h.via, h.probation = r.IntN(size), time.Duration(r.IntN(2))*time.Second
	h.fault, h.target, h.nth = one(r, faults), one(r, []hostRole{holder, holder, leader, bystander}), r.IntN(size*(size-1))
	h.turn, h.length = r.IntN(turns), between(r, 200*time.Millisecond, 5*time.Second)
	var moment string
	switch at := r.IntN(5); {
	case at == 0:
		h.delay = between(r, 0, h.duration(turns))
		moment = "after " + h.delay.String()
	case at == 1 && len(steps) > 0:
		h.step = one(r, steps)
		moment = fmt.Sprintf("at step %s of turn %d", h.step, h.turn+1)
	default:
		h.gate = one(r, gates)
		moment = fmt.Sprintf("at gate %s of turn %d", h.gate, h.turn+1)
	}
	if h.fault == killMember || h.fault == killHelper { // these faults have no duration, because systemd restarts the process
		h.length = 0
		return fmt.Sprintf("%s %s, %s", h.fault, h.target, moment)
	}
	return fmt.Sprintf("%s %s, %s, for %s", h.fault, h.target, moment, h.length)
}

// duration returns about how long the operation takes.
func (h *hostScenario) duration(turns int) time.Duration {
	if h.outage != nil {
		return 5 * time.Second
	}
	return time.Duration(turns) * 1500 * time.Millisecond
}

func hostName(i int) string { return fmt.Sprint("n", i+1) }
