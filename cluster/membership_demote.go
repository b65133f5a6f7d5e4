package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
)

// answerDemote demotes a voter that has lost its log, and therefore the record of its votes and
// acknowledgements. The member takes part in Raft only after the demotion, and becomes a voter again once it
// has caught up.
func (n *Node) answerDemote(ctx context.Context, peer string, r memberRequest) (any, error) {
	if n.raft.Admit(peer) != nil && r.Member != peer {
		return nil, model.Problemf(model.Forbidden, "%s cannot give up the vote of %s: a non-member may give up only its own vote", peer, r.Member)
	}
	if n.raft.Leading() {
		return struct{}{}, n.demoteHere(ctx, r.Member)
	}
	// With two voters, both have every committed entry and no leader can be elected without both. So this
	// voter still has the whole log, and no demotion is needed or possible. An observer must not take this
	// shortcut: voters may have been added while it was down.
	if voters := n.raft.Voters(); len(voters) == 2 && slices.Contains(voters, r.Member) && slices.Contains(voters, n.Self.ID) && r.Member != n.Self.ID {
		return struct{}{}, nil
	}
	if peer != r.Member {
		return nil, n.raft.NotLeader()
	}
	if err := n.checkSelfIsMember(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, n.router.limit())
	defer cancel()
	return struct{}{}, n.callLeader(ctx, "remove a member's vote", pathDemote, r, nil)
}

// demoteHere removes a member's vote, if it has one. It runs on the leader.
func (n *Node) demoteHere(ctx context.Context, id string) error {
	release, err := n.lockChanges(ctx)
	if err != nil {
		return err
	}
	defer release()
	if s, there := n.raft.Server(id); !there || !s.Voter {
		return nil
	}
	n.Log.Warn("a member has lost its Raft log: it has no vote until it has received everything again", "id", id)
	return n.raft.Demote(ctx, fmt.Sprintf("remove the vote of %s", id), id)
}
