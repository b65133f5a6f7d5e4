package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// checkOutcome checks the outcome of the run during which the fault was injected.
func (t *hostTrial) checkOutcome(s lab.Status) error {
	if s.Outcome == model.OutcomeFailed && s.Final != "" || s.Outcome == model.OutcomeCompleted && t.update != breaksKV {
		return nil
	}
	return fmt.Errorf("the run ended %s, with the reason %q", s.Outcome, s.Final)
}

// updated returns the hosts that have a version of a package.
func (t *hostTrial) updated(ctx context.Context, name, version string) (hosts []string, err error) {
	for _, h := range t.Hosts {
		has, err := h.Run(ctx, "dpkg-query --show --showformat '${Version}' "+name)
		if err != nil {
			return nil, err
		}
		if has == version {
			hosts = append(hosts, h.Name)
		}
	}
	return hosts, nil
}

// checkContained checks that at most one host has the broken update, and none after an undo.
func (t *hostTrial) checkContained(ctx context.Context) error {
	hosts, err := t.updated(ctx, "kv", t.kvVersion)
	if len(hosts) > 1 || len(hosts) > 0 && t.undo {
		return fmt.Errorf("the broken update reached %v", hosts)
	}
	return err
}

func (t *hostTrial) checkInstalled(ctx context.Context, name, version string) error {
	hosts, err := t.updated(ctx, name, version)
	if err == nil && len(hosts) < size {
		return fmt.Errorf("only %v have %s %s", hosts, name, version)
	}
	return err
}

// checkEnd checks the hosts after the last operation.
func (t *hostTrial) checkEnd(ctx context.Context) error {
	kv := t.KV()
	if err := kv.AwaitHealthy(ctx); err != nil {
		return err
	}
	if err := t.api.AwaitHealthy(ctx, "kv"); err != nil {
		return err
	}
	var running error
	if all := kv.Versions(ctx); slices.ContainsFunc(all, func(v string) bool { return v != t.kvVersion }) {
		running = fmt.Errorf("kv runs %v, want %s", all, t.kvVersion)
	}
	return errors.Join(running, t.checkInstalled(ctx, "kv", t.kvVersion), t.checkInstalled(ctx, "notes", t.notesVersion), t.CheckClean(ctx), t.checkReboots(1))
}

// checkReboots checks that Theseus has rebooted no host twice, and no host that needed no reboot. A host that
// needed one must have booted at least the given number of times; a boot after a power cut counts.
func (t *hostTrial) checkReboots(least int) (err error) {
	for i, h := range t.Hosts {
		reboots, due := h.Boots()-t.boots[i], t.update == needsReboot || slices.Contains(t.reboot, i)
		if reboots > 1 || reboots > 0 && !due || due && reboots < least && h != t.poweredOff {
			err = errors.Join(err, fmt.Errorf("%s was rebooted %d times", h.Name, reboots))
		}
	}
	return err
}

// checkEvents checks the order of all actions on kv and the hosts.
func (t *hostTrial) checkEvents() error {
	events, err := t.Events()
	if err != nil {
		return err
	}
	out, err := events.Out()
	if t.update == harmless && len(out) > 0 {
		err = errors.Join(err, fmt.Errorf("a harmless update took %v out", out))
	}
	for _, m := range t.maintenances {
		err = errors.Join(err, t.checkMaintenance(events, m))
	}
	return errors.Join(err, t.checkHeldBack(events))
}

// checkMaintenance checks that the host was drained, and stopped if requested, during the whole maintenance.
func (t *hostTrial) checkMaintenance(events lab.Events, m maintenance) error {
	h := t.Hosts[m.host]
	drained, stopped, entered := false, false, false
	for _, e := range events {
		if e.Host != h.Name {
			continue
		}
		switch e.Name {
		case "drain":
			drained = true
		case "stop":
			stopped = true
		case "undrain":
			drained, stopped = false, false
		case "entered", "exiting":
			entered = e.Name == "entered"
		}
		if entered && (!drained || m.stop && !stopped && h != t.poweredOff) {
			return fmt.Errorf("%s was in maintenance with drained=%t and stopped=%t", h.Name, drained, stopped)
		}
	}
	return nil
}

// barred returns the event that must not happen during the fault, or "". A host that waits at a gate in its turn
// must not go on to stop kv or to reboot while another host is down, or without a quorum. At other moments no
// event is barred, because the fault may come just after the host's check. An undo may stop a broken kv at any time.
func (s hostScenario) barred() string {
	if s.undo || s.fault != cutPower && s.fault != cutLink && s.fault != loseQuorum {
		return ""
	}
	return map[string]string{"drain": "stop", "preinst": "reboot", "postinst": "reboot"}[s.gate]
}

// duringFault returns the events from "fault" up to "healing".
func duringFault(events lab.Events) lab.Events {
	from := slices.IndexFunc(events, func(e lab.Event) bool { return e.Name == "fault" })
	to := slices.IndexFunc(events, func(e lab.Event) bool { return e.Name == "healing" })
	if from < 0 || to < 0 {
		return nil
	}
	return events[from:to]
}

func (t *hostTrial) checkHeldBack(events lab.Events) error {
	during := duringFault(events)
	if hosts := during.Hosts(t.barred()); len(hosts) > 0 {
		return fmt.Errorf("%s on %s during the fault: %s %s", t.barred(), hosts[0], t.fault, during[0].Host)
	}
	return nil
}
