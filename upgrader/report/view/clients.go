package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// This file says whether clients are affected. Theseus sees no clients, so each verdict comes with its grounds.

// ClientsLine joins Clients and Probes.
func (s Summary) ClientsLine() string {
	if s.Clients == "" || s.Probes == "" {
		return s.Clients + s.Probes
	}
	return s.Clients + "; " + s.Probes
}

// servicesText judges by the hosts' last reports.
func servicesText(all []Health) string {
	if len(all) == 0 {
		return ""
	}
	var faults, unknown []string
	for _, h := range all {
		unknown = append(unknown, h.Unknown...)
		if len(h.Unhealthy) > 0 && !h.IsDown() {
			faults = append(faults, h.Service+" is not healthy on "+list(h.Unhealthy))
		}
	}
	if down := downServices(all); len(down) > 0 {
		faults = slices.Insert(faults, 0, agree(down, "is", "are")+" healthy on no host")
	}
	unknown = slices.Compact(natural.Sorted(unknown))

	grounds := faults
	if len(faults) == 0 {
		grounds = healthyTexts(all)
	}
	if len(grounds) > 0 {
		grounds[len(grounds)-1] += ", as last reported"
	}
	if len(unknown) > 0 {
		grounds = append(grounds, "the state of "+list(unknown)+" is unknown")
	}
	return verdict(all) + ": " + strings.Join(grounds, "; ")
}

// healthyTexts says where the services are healthy. Those with the same count or the same hosts share a text.
func healthyTexts(all []Health) (texts []string) {
	var places []string
	services := map[string][]string{} // by place
	for _, h := range all {
		if len(h.Healthy) == 0 {
			continue
		}
		place := list(h.Healthy)
		if len(h.Unknown) == 0 {
			place = everyHost(len(h.Healthy))
		}
		places = appendNew(places, place)
		services[place] = append(services[place], h.Service)
	}
	for _, place := range places {
		texts = append(texts, agree(services[place], "is", "are")+" healthy on "+place)
	}
	return natural.First(texts, few)
}

func downServices(all []Health) (down []string) {
	for _, h := range all {
		if h.IsDown() {
			down = append(down, h.Service)
		}
	}
	return down
}

// addOutage gives the next step if a service is down after a run that is otherwise over. A run at work may have stopped it on purpose.
func (s *Summary) addOutage(r Run) {
	down := downServices(r.Health)
	hasRepair := r.haltedInOutage() || slices.ContainsFunc(r.At(model.StepFailed), needsRepair)
	if len(down) == 0 || hasRepair || r.hasCause(CauseStranded) || !r.Ended() {
		return
	}
	s.Next = "Check " + list(down) + " now, with `theseus service show " + down[0] + "`."
}

func verdict(all []Health) string {
	switch {
	case slices.ContainsFunc(all, Health.IsDown):
		return "affected"
	case slices.ContainsFunc(all, Health.isInDoubt):
		return "may be affected"
	case slices.ContainsFunc(all, Health.isReduced):
		return "served by the other hosts"
	}
	return "served"
}

// IsDown reports whether every instance has reported a fault.
func (h Health) IsDown() bool { return len(h.Healthy)+len(h.Unknown) == 0 }

// isInDoubt reports whether an instance has a fault, or no majority is known to be healthy. A faulty instance may be the leader.
func (h Health) isInDoubt() bool { return len(h.Unhealthy) > 0 || len(h.Healthy) <= len(h.Unknown) }

// isReduced reports whether some instance is not known to be healthy.
func (h Health) isReduced() bool { return len(h.Unhealthy)+len(h.Unknown) > 0 }

// allHealthy reports whether every host has reported each of its services as healthy.
func (r Run) allHealthy() bool { return !slices.ContainsFunc(r.Health, Health.isReduced) }

func everyHost(n int) string {
	if n == 1 {
		return "the only host"
	}
	return "all " + model.Counted(n, "host")
}

// probesText counts the requests that the members have sent to each other in an upgrade of Theseus. The results for a member
// that was down come last, so the text names the members that have none.
func probesText(r Run) string {
	var sent, failed int
	var untested []string
	for _, n := range r.Nodes {
		if n.Impact == nil {
			untested = append(untested, n.Name)
			continue
		}
		sent += n.Impact.Probes
		failed += n.Impact.Failed
	}
	if sent == 0 || !r.ofTheseus() {
		return ""
	}
	text := fmt.Sprintf("Theseus's own API answered %d of %d test requests during the upgrade", sent-failed, sent)
	if len(untested) > 0 {
		text += ", not counting " + list(untested)
	}
	return text
}
