package main

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
)

// hostFault is a fault in a run on hosts. In a description, its text is followed by a hostRole.
type hostFault string

const (
	killMember hostFault = "kill theseusd on"
	killHelper hostFault = "kill the helper on"
	cutPower   hostFault = "cut the power of"
	cutLink    hostFault = "cut the link of"
	loseQuorum hostFault = "stop theseusd except on"
	pause      hostFault = "pause through"
)

// hostRole selects a host by its role at the time of the fault.
type hostRole string

const (
	holder    hostRole = "the holder" // the host that has the turn or is in maintenance; any host if there is none
	leader    hostRole = "the leader" // of Theseus
	bystander hostRole = "another host"
)

// clearanceAge is how long the host that has the turn relies on its last check of the other hosts. It equals
// answerAge in the agent.
const clearanceAge = 2 * time.Second

// strike waits for the moment, injects the fault and removes it. The events "fault" and "healing" enclose the time in
// which the fault is sure to be active. It gives up waiting when operating ends.
func (t *hostRun) strike(ctx, operating context.Context) error {
	holding := t.awaitMoment(operating)
	target := t.findTarget(operating, holding)
	if operating.Err() != nil {
		return t.openGate()
	}
	t.injected.Store(true)
	t.journal.note("%s %s", t.fault, target.Name)
	err := errors.Join(t.inject(ctx, target), t.AddEvent(target, "fault"))
	if t.barred() == "stop" {
		sleep(ctx, clearanceAge)
	}
	err = errors.Join(err, t.openGate())
	sleep(operating, t.length)
	t.journal.note("healing")
	return errors.Join(err, t.AddEvent(target, "healing"), t.heal(ctx, target))
}

func (t *hostRun) openGate() error {
	if !t.GateClosed(t.gate) {
		return nil
	}
	return t.OpenGate(t.gate)
}

// awaitMoment waits for the moment of the fault or the end of ctx, and returns the holder.
func (t *hostRun) awaitMoment(ctx context.Context) *lab.Host {
	select {
	case <-t.started:
	case <-ctx.Done():
	}
	sleep(ctx, t.delay)
	holding := t.Hosts[t.nth%len(t.Hosts)]
	if len(t.maintenances) > 0 {
		holding = t.Hosts[t.maintenances[0].host]
	}
	lab.Until(ctx, "the moment", func() (bool, error) { // the wait fails only when ctx ends
		if t.GateClosed(t.gate) {
			events, err := t.Events()
			waiting := events.Hosts("at-" + t.gate)
			if len(waiting) > 0 {
				holding = t.named(waiting[0])
			}
			return len(waiting) > 0, err
		}
		s, err := t.status(ctx)
		if t.gate != "" {
			if reached(s, "done") >= t.turn && !t.undo {
				err = t.CloseGate(t.gate)
			}
			return false, err
		}
		if i := slices.IndexFunc(s.Nodes, func(n lab.Node) bool { return n.Out() || n.Step == "probation" }); i >= 0 {
			holding = t.named(s.Nodes[i].Name)
		}
		return t.step == "" || reached(s, t.step) > t.turn, err
	})
	return holding
}

// findTarget returns the host with the scenario's role. The result is arbitrary if ctx ends.
func (t *hostRun) findTarget(ctx context.Context, holding *lab.Host) *lab.Host {
	target := holding
	switch t.target {
	case bystander:
		target = t.except(holding)[t.nth%(len(t.Hosts)-1)]
	case leader:
		lab.Until(ctx, "a leader", func() (bool, error) {
			peers, err := lab.AskHosts[[]model.Peer](ctx, t.api, "/api/v3/system/consensus/peers")
			i := slices.IndexFunc(peers, func(p model.Peer) bool { return p.Leader })
			if i >= 0 {
				target = t.named(peers[i].Name)
			}
			return i >= 0, err
		})
	}
	return target
}

func (t *hostRun) except(h *lab.Host) []*lab.Host {
	return lists.Without(t.Hosts, func(other *lab.Host) bool { return other == h })
}

func (t *hostRun) inject(ctx context.Context, h *lab.Host) error {
	switch t.fault {
	case killMember:
		return runWhenUp(ctx, "systemctl kill --signal KILL theseusd", h)
	case killHelper:
		return runWhenUp(ctx, "systemctl kill --signal KILL theseus-service-helper", h)
	case cutPower:
		t.poweredOff = h
		return h.PowerOff(ctx)
	case cutLink:
		return h.CutLink(ctx)
	case loseQuorum:
		return runWhenUp(ctx, "systemctl stop theseusd", t.except(h)...)
	}
	if t.estate() {
		return t.pauseOne(ctx, h)
	}
	t.resume = resumePath
	return t.control(ctx, h, pausePath)
}

func (t *hostRun) heal(ctx context.Context, h *lab.Host) error {
	switch t.fault {
	case cutPower:
		t.boots[slices.Index(t.Hosts, h)]++
		return h.PowerOn(ctx)
	case cutLink:
		return h.MendLink(ctx)
	case loseQuorum:
		return runWhenUp(ctx, "systemctl start --no-block theseusd", t.except(h)...)
	case pause:
		if t.resume != "" {
			return t.control(ctx, h, t.resume)
		}
	}
	return nil
}

// runWhenUp repeats a script on each host until it succeeds, since the host may be rebooting.
func runWhenUp(ctx context.Context, script string, hosts ...*lab.Host) (err error) {
	for _, h := range hosts {
		err = errors.Join(err, lab.Until(ctx, script, func() (bool, error) {
			_, err := h.Run(ctx, script)
			return err == nil, err
		}))
	}
	return err
}

// control repeats a request until the run has accepted it, or has ended.
func (t *hostRun) control(ctx context.Context, h *lab.Host, path string) error {
	return lab.Until(ctx, "an answer to "+path, func() (bool, error) {
		status, err := t.post(ctx, h, path, "")
		return err == nil || status == http.StatusConflict, err
	})
}
