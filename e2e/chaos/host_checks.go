package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
)

// check examines only the events of an incomplete run.
func (t *hostRun) check(ctx context.Context, r *result, whole bool) {
	checkEnd, checkEvents := t.checkEnd, t.checkEvents
	if t.estate() {
		checkEnd, checkEvents = t.checkEstateEnd, t.checkEstateEvents
	}
	if whole {
		r.judge(checkEnd(ctx))
	}
	for _, c := range t.clients {
		c.Stop()
		r.requests += c.Acknowledged
	}
	if whole && len(r.violations) == 0 && !t.estate() {
		r.judge(checkWrites(ctx, t.clients...))
	}
	events, err := t.Events()
	r.judge(err)
	r.judge(checkEvents(events))
}

// checkOutcome checks the outcome of the run during which the fault was injected.
func (t *hostRun) checkOutcome(s lab.Status) error {
	if s.Outcome == model.OutcomeFailed && s.Final != "" || s.Outcome == model.OutcomeCompleted && t.update != breaksKV {
		return nil
	}
	return fmt.Errorf("the run ended %s, with the reason %q", s.Outcome, s.Final)
}

// updated returns the hosts that have a version of a package.
func (t *hostRun) updated(ctx context.Context, name, version string) (hosts []string, err error) {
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
func (t *hostRun) checkContained(ctx context.Context) error {
	hosts, err := t.updated(ctx, "kv", t.kvVersion)
	if len(hosts) > 1 || len(hosts) > 0 && t.undo {
		return fmt.Errorf("the broken update reached %v", hosts)
	}
	return err
}

func (t *hostRun) checkInstalled(ctx context.Context, name, version string) error {
	hosts, err := t.updated(ctx, name, version)
	if err == nil && len(hosts) < size {
		return fmt.Errorf("only %v have %s %s", hosts, name, version)
	}
	return err
}

// checkEnd checks the hosts after the last operation.
func (t *hostRun) checkEnd(ctx context.Context) error {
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
	return errors.Join(running, t.checkInstalled(ctx, "kv", t.kvVersion), t.checkInstalled(ctx, "notes", t.notesVersion),
		t.CheckClean(ctx), t.checkReboots(1))
}

// checkReboots checks that Theseus has rebooted no host twice, and no host that needed no reboot. A host that
// needed one must have booted at least the given number of times.
func (t *hostRun) checkReboots(least int) (err error) {
	for i := range t.Hosts {
		var most int
		if t.update == needsReboot || slices.Contains(t.reboot, i) {
			most = 1
		}
		err = errors.Join(err, t.checkBoots(i, min(least, most), most))
	}
	return err
}

// checkBoots checks how often Theseus has rebooted a host. A power cut may replace its reboots.
func (t *hostRun) checkBoots(host, least, most int) error {
	h := t.Hosts[host]
	reboots := h.Boots() - t.boots[host]
	tooFew := reboots < least && h != t.poweredOff
	if tooFew || reboots > most {
		return fmt.Errorf("%s was rebooted %d times, want %d to %d", h.Name, reboots, least, most)
	}
	return nil
}

// checkEvents checks the order of all actions on kv and the hosts.
func (t *hostRun) checkEvents(events lab.Events) error {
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
func (t *hostRun) checkMaintenance(events lab.Events, m maintenance) error {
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

func (t *hostRun) checkHeldBack(events lab.Events) error {
	during := duringFault(events)
	if hosts := during.Hosts(t.barred()); len(hosts) > 0 {
		return fmt.Errorf("%s on %s during the fault: %s %s", t.barred(), hosts[0], t.fault, during[0].Host)
	}
	return nil
}

// checkEstateEnd checks that each run has done its work, and that no host has rebooted more often than its runs explain.
func (t *hostRun) checkEstateEnd(ctx context.Context) error {
	if err := t.awaitEstate(ctx); err != nil {
		return err
	}
	events, eventsErr := t.Events()
	updated, err := t.updated(ctx, "app", t.version())
	err = errors.Join(err, eventsErr, t.Each(ctx, `systemctl is-active app; test -z "$(dpkg --audit)"; test ! -e /run/reboot-required`))
	for i, h := range t.Hosts {
		runs := lists.Without(t.together, func(r estateRun) bool { return !slices.Contains(r.hosts, h.Name) })
		if due := slices.ContainsFunc(runs, func(r estateRun) bool { return r.kind == "patch" }); due != slices.Contains(updated, h.Name) {
			err = errors.Join(err, fmt.Errorf("%v have the update, which is wrong for %s", updated, h.Name))
		}
		if len(runs) > 0 && !slices.Contains(events.Hosts("ready app"), h.Name) {
			err = errors.Join(err, fmt.Errorf("app was not restarted on %s", h.Name))
		}
		due := len(slices.DeleteFunc(runs, func(r estateRun) bool { return !t.reboots(r) }))
		err = errors.Join(err, t.checkBoots(i, due, due*(1+int(t.repeats.Load()))))
	}
	return err
}

// checkEstateEvents checks the budgets by the events that the hosts have written, without asking Theseus.
func (t *hostRun) checkEstateEvents(events lab.Events) (err error) {
	for _, c := range estateClusters {
		err = errors.Join(err, checkBudget(events, c), t.checkFaultCounts(events, c))
	}
	err = errors.Join(err, checkOneOwner(events))
	// A voter is out while it reboots, and while the operator of a maintenance may switch it off.
	ofMember := map[string]string{"reboot": "stop theseusd", "entered": "drain theseusd", "exiting": "undrain theseusd"}
	for i, e := range events {
		if name, found := ofMember[e.Name]; found {
			events[i].Name = name
		}
	}
	voters := lab.IdleCluster{Service: "theseusd", Name: "voters", Hosts: []string{"n1", "n2", "n3"}, Budget: 1}
	return errors.Join(err, checkBudget(events, voters))
}

func checkBudget(events lab.Events, c lab.IdleCluster) error {
	most, left := events.Outages(c.Hosts, c.Service)
	if len(most) > c.Budget {
		return fmt.Errorf("%s (%s) was out on %v at once, with a budget of %d", c.Service, c.Name, most, c.Budget)
	}
	if len(left) > 0 {
		return fmt.Errorf("%s is left stopped or drained on %v", c.Service, left)
	}
	return nil
}

// checkFaultCounts checks that no instance was stopped while the fault used up its cluster's budget. That is certain only
// if every turn waited in its drain when the fault began.
func (t *hostRun) checkFaultCounts(events lab.Events, c lab.IdleCluster) error {
	during := duringFault(events)
	if t.barred() != "stop" || c.Budget > 1 || len(during) == 0 || t.fault != loseQuorum && !slices.Contains(c.Hosts, during[0].Host) {
		return nil
	}
	for _, host := range during.Hosts("stop " + c.Service) {
		if slices.Contains(c.Hosts, host) {
			return fmt.Errorf("%s was stopped on %s during the fault: %s %s", c.Service, host, t.fault, during[0].Host)
		}
	}
	return nil
}

// checkOneOwner checks that no run has worked on a host in maintenance.
func checkOneOwner(events lab.Events) error {
	entered := map[string]bool{}
	for _, e := range events {
		switch e.Name {
		case "entered", "exiting":
			entered[e.Host] = e.Name == "entered"
		case "configured", "reboot", "undrain app", "undrain web":
			if entered[e.Host] {
				return fmt.Errorf("%q on %s during its maintenance", e.Name, e.Host)
			}
		}
	}
	return nil
}
