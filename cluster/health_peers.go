package cluster

import (
	"context"
	"fmt"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Peers returns all members of Raft's configuration, with their recorded and live state.
func (n *Node) Peers(ctx context.Context) ([]model.Peer, error) {
	known := map[string]model.Member{}
	members, err := fsm.Read(n.Store, (*fsm.View).Members)
	for _, m := range members {
		known[m.ID] = m
	}
	if err != nil {
		return nil, fmt.Errorf("list the members: %w", err)
	}
	pongs, peers := n.pingAll(ctx, busyLimit), []model.Peer{}
	for _, s := range n.raft.Servers() {
		peers = append(peers, n.peerOf(s, known[s.ID], pongs))
	}
	return peers, nil
}

func (n *Node) peerOf(s consensus.Server, m model.Member, pongs map[string]Pong) model.Peer {
	id := s.ID
	leader, _ := n.raft.Leader()
	p, online := pongs[id]
	return model.Peer{
		ConsensusID: id, ConsensusAddr: s.Address, ApiUrl: m.API, Name: m.Name,
		Passive: id != leader, Observer: !s.Voter, Offline: !online || p.Unable != "", Reason: p.Unable,
		Voter: s.Voter, Leader: id == leader, Applied: p.Applied,
		Version: m.Version, Image: m.Image, Platform: m.Platform, Since: p.Since,
	}
}
