package patch

import (
	"context"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

// answering has fixed answers from the hosts, by ID.
type answering struct {
	Agents
	statuses map[string]turn.InventoryStatus
}

func (a answering) Statuses(context.Context, map[string]model.Member) map[string]turn.InventoryStatus {
	return a.statuses
}

func TestList_SharedAddress(t *testing.T) {
	const address = "192.0.2.100"
	holds := turn.InventoryStatus{HostStatus: model.HostStatus{FloatingAddresses: []string{address}}}
	held, found := holds, holds
	held.AsOf = "2091-01-01T00:00:00Z"
	found.Shared = []model.SharedAddress{{Address: address, Hosts: []string{"n1", "n2"}}}
	for name, c := range map[string]struct {
		n1, n2 turn.InventoryStatus
		fault  bool
	}{
		"two holders":      {holds, holds, true},
		"one holder":       {holds, turn.InventoryStatus{}, false},
		"earlier answer":   {holds, held, false},
		"a host's finding": {found, held, true},
	} {
		inCluster(t, fsm.Level, func(cluster *cluster) {
			cluster.Agents = answering{cluster.Agents, map[string]turn.InventoryStatus{"1": c.n1, "2": c.n2, "3": {}}}
			all, err := cluster.ListOn(t.Context(), "", false)
			cluster.ok(err)
			for _, h := range all {
				want := c.fault && h.Name != "n3"
				marked := h.State == "fault: shares "+address
				warned := strings.Contains(strings.Join(h.Warnings, "\n"), address+" is on n1 and n2 at once")
				if marked != want || warned != want || (len(h.SharedAddresses) > 0) != want {
					t.Errorf("%s: %s has the state %q and the warnings %q", name, h.Name, h.State, h.Warnings)
				}
			}
		})
	}
}
