package control

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// addQuorumAdvice adds --ignore quorum to the advice to exclude unreachable members, if restarting a member
// while they are down would lose the quorum.
func (r *round) addQuorumAdvice() {
	if !slices.ContainsFunc(r.found, func(f model.Finding) bool { return f.Name == preflight.Unreachable }) {
		return
	}
	voters := r.checker.Cluster.Voters()
	var down []string
	for _, m := range r.Members {
		silent := slices.ContainsFunc(r.found, func(f model.Finding) bool { return f.Name == preflight.Unreachable && f.Member == m.Name })
		if silent && slices.Contains(voters, m.ID) {
			down = append(down, m.Name)
		}
	}
	if (rollout.Lacking{Down: down}).Short(len(voters), "") == "" {
		return
	}
	accept := " --ignore " + model.IgnoreQuorum + " (nothing can be written while a member restarts),"
	if r.forStage() {
		accept = " (the start will then need --ignore " + model.IgnoreQuorum + ": nothing can be written while a member restarts),"
	}
	for i, f := range r.found {
		if f.Name == preflight.Unreachable {
			out := "--exclude " + f.Member
			r.found[i].Remedy = strings.Replace(f.Remedy, out+",", out+accept, 1)
		}
	}
}

// checkQuorum returns a finding if a restart would lose the quorum because excluded voters are down.
func (c *Checker) checkQuorum(ctx context.Context, p ledger.Picture, o model.Options) []model.Finding {
	if len(o.Exclude) == 0 {
		return nil
	}
	voters, gone := c.Cluster.Voters(), p
	gone.Members = maps.Clone(p.Members)
	maps.DeleteFunc(gone.Members, func(id string, _ model.Member) bool {
		return !slices.Contains(o.Exclude, id) || !slices.Contains(voters, id)
	})
	var lacking rollout.Lacking
	var mu sync.Mutex // guards lacking
	peer.Everyone(ctx, gone.Members, func(ctx context.Context, m model.Member) []string {
		if _, err := peer.Ask(ctx, c.Cluster, m.ID); err != nil {
			mu.Lock()
			defer mu.Unlock()
			lacking.Add(m.Name, peer.IsAnswer(err))
		}
		return nil
	})
	natural.Sort(lacking.Down)
	natural.Sort(lacking.Unready)
	out := slices.Concat(lacking.Down, lacking.Unready)
	short := lacking.Short(len(voters), "each of the others")
	if len(out) == 0 || short == "" {
		return nil
	}
	return []model.Finding{{Name: preflight.Quorum, Severity: model.Soft, What: short, Remedy: fmt.Sprintf(
		"%s; or remove it with `theseus system ha remove %s`; or accept with --ignore quorum that nothing can be written while a member restarts",
		lacking.Help(), out[0])}}
}
