package cluster

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

// A member that takes over a second to answer is not offline, and cannot be removed during an upgrade.
func TestPeers_BusyMemberIsOnline(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	busy := h.members[2].node
	busy.Handle(pathPing, func(ctx context.Context, _ json.RawMessage) (any, error) {
		select {
		case <-time.After(pingLimit + pingLimit/2):
		case <-ctx.Done():
		}
		return busy.pong(), nil
	})
	peers, err := h.members[0].node.Peers(h.ctx())
	must(t, err)
	for _, p := range peers {
		if p.Offline {
			t.Errorf("%s is reported as offline", p.Name)
		}
	}
	h.inUpgrade(model.PhaseRolling)
	if err := h.members[0].node.Remove(h.ctx(), "n3"); err == nil || !strings.Contains(err.Error(), "frozen") {
		t.Errorf("removal during an upgrade: got %v, want frozen membership", err)
	}
}
