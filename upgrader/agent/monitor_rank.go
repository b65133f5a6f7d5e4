package agent

import (
	"context"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// HasRank reports whether a manifest's commands include rank.
func HasRank(commands []string) bool { return slices.Contains(commands, string(manifest.Rank)) }

// Ranks runs the rank command of some of this host's services, and returns the answers by service. An unhealthy
// instance need not answer, because its host goes first.
func (mon *Monitor) Ranks(ctx context.Context, services []host.Service) (all map[string]int, err error) {
	for _, s := range services {
		if !HasRank(s.Commands) {
			continue
		}
		r, err := mon.Host.Run(ctx, s.Name, s.Image, manifest.Rank)
		if err = mon.UnlessUnhealthy(ctx, s.Name, step.ResultError(r, step.FinalIfRefused(err))); err != nil {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
		if all == nil {
			all = map[string]int{}
		}
		all[s.Name] = r.Rank
	}
	return all, nil
}
