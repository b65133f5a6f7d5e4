package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// answerDemote demotes a voter that has lost its log, and therefore the record of its votes and
// acknowledgements. The member takes part in Raft only after the demotion, and becomes a voter again once it
// has caught up.
func (ms *Members) answerDemote(ctx context.Context, peer string, body []byte) (any, error) {
	var r memberRequest
	if err := strictjson.Decode(body, &r); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the member request: %w", err)
	}
	if ms.Raft.Admit(peer) != nil && r.Member != peer {
		return nil, model.Problemf(model.Forbidden, "%s cannot give up the vote of %s: a non-member may give up only its own vote", peer, r.Member)
	}
	if ms.Raft.Leading() {
		return struct{}{}, ms.demoteHere(ctx, r.Member)
	}
	// With two voters, both have every committed entry and no leader can be elected without both. So this
	// voter still has the whole log, and no demotion is needed or possible. An observer must not take this
	// shortcut: voters may have been added while it was down.
	if voters := ms.Raft.Voters(); len(voters) == 2 && slices.Contains(voters, r.Member) && slices.Contains(voters, ms.Self.ID) && r.Member != ms.Self.ID {
		return struct{}{}, nil
	}
	if peer != r.Member {
		return nil, ms.Raft.NotLeader()
	}
	if err := ms.checkSelfIsMember(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, ms.Router.Limit())
	defer cancel()
	return struct{}{}, ms.Router.Through(ctx, "remove a member's vote", func(ctx context.Context, leader string) error {
		return ms.Calls.Call(ctx, leader, pathDemote, r, nil)
	})
}

// demoteHere removes a member's vote, if it has one. It runs on the leader.
func (ms *Members) demoteHere(ctx context.Context, id string) error {
	release, err := ms.lockChanges(ctx)
	if err != nil {
		return err
	}
	defer release()
	if s, there := ms.Raft.Server(id); !there || !s.Voter {
		return nil
	}
	ms.Log.Warn("a member has lost its Raft log: it has no vote until it has received everything again", "id", id)
	return ms.Raft.Demote(ctx, fmt.Sprintf("remove the vote of %s", id), id)
}
