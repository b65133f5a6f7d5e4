package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/e2e/lab"
)

// checkEstateEnd checks that each run has done its work, and that no host has rebooted more often than its runs explain.
func (t *hostTrial) checkEstateEnd(ctx context.Context, version string) error {
	if err := t.awaitEstate(ctx); err != nil {
		return err
	}
	events, eventsErr := t.Events()
	updated, err := t.updated(ctx, "app", version)
	err = errors.Join(err, eventsErr, t.Each(ctx, `systemctl is-active app; test -z "$(dpkg --audit)"; test ! -e /run/reboot-required`))
	for i, h := range t.Hosts {
		runs := slices.DeleteFunc(slices.Clone(t.together), func(r estateRun) bool { return !slices.Contains(r.hosts, h.Name) })
		if due := slices.ContainsFunc(runs, func(r estateRun) bool { return r.kind == "patch" }); due != slices.Contains(updated, h.Name) {
			err = errors.Join(err, fmt.Errorf("%v have the update, which is wrong for %s", updated, h.Name))
		}
		if len(runs) > 0 && !slices.Contains(events.Hosts("ready app"), h.Name) {
			err = errors.Join(err, fmt.Errorf("app was not restarted on %s", h.Name))
		}
		due := len(slices.DeleteFunc(runs, func(r estateRun) bool { return !t.reboots(r) }))
		if reboots := h.Boots() - t.boots[i]; reboots > due*(1+int(t.repeats.Load())) || reboots < due && h != t.poweredOff {
			err = errors.Join(err, fmt.Errorf("%s was rebooted %d times, want %d", h.Name, reboots, due))
		}
	}
	return err
}

// checkEstateEvents checks the budgets by the events that the hosts have written, without asking Theseus.
func (t *hostTrial) checkEstateEvents() error {
	events, err := t.Events()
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
func (t *hostTrial) checkFaultCounts(events lab.Events, c lab.IdleCluster) error {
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
