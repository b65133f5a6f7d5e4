package local

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/recipe"
)

// Partners are the services that a balancer takes for one with a given service: it checks Patroni, and connects to pgbouncer.
type Partners struct {
	Checked []host.Service // those behind the service, whose drain takes it out of the balancer
	Proxies []host.Service // those in front of the service, if it is the checked one
}

// Has reports whether a service is among the partners.
func (p Partners) Has(service string) bool {
	return slices.ContainsFunc(slices.Concat(p.Checked, p.Proxies), func(s host.Service) bool { return s.Name == service })
}

// PartnersOf returns the partners of a service on this host.
func (c *Config) PartnersOf(ctx context.Context, service string) (p Partners, err error) {
	all, err := c.Host.Services(ctx)
	for _, proxy := range all {
		for _, behind := range all {
			switch {
			case !slices.Contains(proxy.Fronts, behind.Name) || !recipe.SteersBalancer(behind.Recipe):
			case proxy.Name == service:
				p.Checked = append(p.Checked, behind)
			case behind.Name == service:
				p.Proxies = append(p.Proxies, proxy)
			}
		}
	}
	return p, err
}
