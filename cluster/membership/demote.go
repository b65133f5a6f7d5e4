package membership

import (
	"context"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/strictjson"
	"github.com/theseusd/theseus/model"
)

// answerDemote takes the vote of a member that has lost its log: it does not know whom it
// voted for and what it told a leader to have. So the others take its vote back before it
// takes part, and give it again when it has everything.
func (ms *Members) answerDemote(ctx context.Context, peer string, body []byte) (any, error) {
	var r memberRequest
	if err := strictjson.Decode(body, &r); err != nil {
		return nil, model.Problemf(model.Malformed, "read which member is meant: %w", err)
	}
	if ms.Raft.Admit(peer) != nil && r.Member != peer {
		return nil, model.Problemf(model.Forbidden, "%s asks for %s", peer, r.Member)
	}
	if ms.Raft.Leading() {
		return struct{}{}, ms.demoteHere(ctx, r.Member)
	}
	// Of two voters both have all that is committed, and none leads without the
	// other: this one has it still, and could not be elected. An observer does not
	// know that: others may have got a vote while it was down.
	if voters := ms.Raft.Voters(); len(voters) == 2 && slices.Contains(voters, r.Member) && slices.Contains(voters, ms.Self.ID) && r.Member != ms.Self.ID {
		return struct{}{}, nil
	}
	if peer != r.Member {
		return nil, ms.Raft.NotLeader()
	}
	if err := ms.belongs(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, ms.Router.Limit())
	defer cancel()
	return struct{}{}, ms.Router.Through(ctx, "remove a member's vote", func(ctx context.Context, leader string) error {
		return ms.Calls.Call(ctx, leader, pathDemote, r, nil)
	})
}

// demoteHere takes a member's vote, on the leader, if it has one.
func (ms *Members) demoteHere(ctx context.Context, id string) error {
	release, err := ms.oneChange(ctx)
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
