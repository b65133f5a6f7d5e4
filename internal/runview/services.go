package runview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// servicesText says how far clients are affected, by the hosts' reports. In an upgrade of Theseus, the members have sent
// requests to each other.
func servicesText(r Run) string {
	if r.ofTheseus() {
		return strings.Trim(probesText(r)+untouchedText(r), "; ")
	}
	var down, healthyOn []string
	var parts []string
	var out []string
	for _, h := range r.Health {
		healthyOn = append(healthyOn, h.Healthy...)
		out = append(out, h.Unknown...)
		if len(h.Healthy)+len(h.Unknown) == 0 {
			down = append(down, h.Service)
		} else if len(h.Unhealthy) > 0 {
			parts = append(parts, h.Service+" is not healthy on "+list(h.Unhealthy))
		}
	}
	if len(down) > 0 {
		parts = slices.Insert(parts, 0, agree(down, "is", "are")+" healthy on no host")
	}
	if out = slices.Compact(natural.Sorted(out)); len(out) > 0 {
		parts = append(parts, agree(out, "is", "are")+" out of service")
	}
	healthyOn = slices.Compact(natural.Sorted(healthyOn))
	switch {
	case len(healthyOn) == 0:
	case len(parts) == 0:
		parts = append(parts, "healthy on "+everyHost(len(healthyOn))+", as last reported")
	default:
		parts = append(parts, "otherwise healthy, on "+list(healthyOn))
	}
	return strings.Join(parts, "; ")
}

func everyHost(n int) string {
	if n == 1 {
		return "the only host"
	}
	return "all " + model.Counted(n, "host")
}

func untouchedText(r Run) string {
	if len(r.Health) == 0 {
		return ""
	}
	return "; an upgrade of Theseus restarts no other service"
}

func probesText(r Run) string {
	var sent, failed int
	for _, n := range r.Nodes {
		if n.Impact != nil {
			sent += n.Impact.Probes
			failed += n.Impact.Failed
		}
	}
	if sent == 0 {
		return ""
	}
	return fmt.Sprintf("Theseus answered %d of %d test requests during the upgrade", sent-failed, sent)
}

// allHealthy reports whether every host has reported each of its services as healthy.
func (r Run) allHealthy() bool {
	return !slices.ContainsFunc(r.Health, func(h Health) bool { return len(h.Unhealthy)+len(h.Unknown) > 0 })
}
