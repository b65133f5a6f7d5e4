package agent

import (
	"context"
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// maxContacts limits the observers that HasContact asks.
const maxContacts = 8

// HasContact reports whether another member in p answers, or there is none. It needs no quorum.
func (mon *Monitor) HasContact(ctx context.Context, p ledger.Picture) bool {
	others := p.Without(mon.Self.ID).Members
	voters := lists.Without(mon.Cluster.Voters(), func(id string) bool { return others[id].ID == "" })
	ids := local.AppendMissing(voters, slices.Sorted(maps.Keys(others))[:min(len(others), maxContacts)]...)
	answers := make(chan bool, len(ids))
	for _, id := range ids {
		go func() {
			// A cancelled call would close its connection.
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), peer.Limit)
			defer cancel()
			_, err := peer.Ask(ctx, mon.Cluster, id)
			answers <- err == nil || peer.IsAnswer(err)
		}()
	}
	for range ids {
		select {
		case answered := <-answers:
			if answered {
				return true
			}
		case <-ctx.Done():
			return false
		}
	}
	return len(ids) == 0
}
