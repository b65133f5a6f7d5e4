package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Remove removes a member, by ID or name. If that is the leader, leadership is transferred first. If the member had the
// newest CA's key, Remove waits for a new CA, so that the CAs handed to clients afterwards stay valid. It is idempotent.
func (n *Node) Remove(ctx context.Context, member string) error {
	if err := n.askToRemove(ctx, member); err != nil {
		return err
	}
	n.awaitNewCA(ctx)
	return nil
}

func (n *Node) askToRemove(ctx context.Context, member string) error {
	id, err := n.resolve(member)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, changeLimit)
	defer cancel()
	if err := n.Note(ctx, model.AuditAdmin, fmt.Sprintf("asked for member %s (%s) to be removed", member, id)); err != nil {
		return err
	}
	if leader, _ := n.raft.Leader(); leader == id && len(n.raft.Voters()) > 1 {
		if err := n.HandOver(ctx, ""); err != nil {
			return fmt.Errorf("remove the leader: %w", err)
		}
	}
	return n.callLeader(ctx, "remove a member", pathRemove, memberRequest{Member: id}, nil)
}

// memberRequest names a member.
type memberRequest struct {
	Member string `json:"member"`
}

func (n *Node) answerRemove(ctx context.Context, _ string, r memberRequest) (any, error) {
	return struct{}{}, n.removeHere(ctx, r.Member)
}

func (n *Node) removeHere(ctx context.Context, id string) error {
	if !n.raft.Leading() {
		return n.raft.NotLeader()
	}
	release, err := n.lockChanges(ctx)
	if err != nil {
		return err
	}
	defer release()
	if err := n.checkRemovable(ctx, id); err != nil {
		return err
	}
	if err := n.revoke(ctx, id); err != nil {
		return err
	}
	removed, _ := n.raft.Server(id)
	if err := n.raft.Remove(ctx, "remove member "+id, id); err != nil {
		return err
	}
	n.notifyRemoved(ctx, removed)
	if _, err := n.Propose(ctx, fsm.New(fsm.OpMemberRemove, fsm.MemberRemove{ID: id})); err != nil {
		return fmt.Errorf("delete the record of member %s: %w", id, err)
	}
	n.Log.Info("member removed", "id", id)
	return nil
}

// revoke records a removal before the configuration changes, so that a removed member cannot return even if
// the leader fails in between. The record takes effect once the member has left Raft's configuration.
func (n *Node) revoke(ctx context.Context, id string) error {
	a, err := n.Propose(ctx, fsm.New(fsm.OpMemberRevoke, fsm.MemberRevoke{ID: id}))
	if err = errors.Join(err, a.Err()); err != nil {
		return fmt.Errorf("remove member %s: %w", id, err)
	}
	return nil
}

// checkRemovable returns an error if removing the member would lose the quorum, or would take a live member out of
// a running upgrade.
func (n *Node) checkRemovable(ctx context.Context, id string) error {
	if id == n.Self.ID {
		return model.Problemf(model.Conflict, "remove member %s: it is the leader and no other member can take over: to shut down a cluster, stop its last member and delete its data directory", n.Self.Name)
	}
	alive := n.alive(ctx)
	if err := n.Store.View(membershipFrozen); err != nil && slices.Contains(alive, id) {
		return err
	}
	rest, up := 0, 0
	for _, voter := range n.raft.Voters() {
		if voter == id {
			continue
		}
		rest++
		if slices.Contains(alive, voter) {
			up++
		}
	}
	if up <= rest/2 {
		return model.Problemf(model.Conflict, "remove member %s: of the %d remaining voters only %d answer, too few for a quorum: start the others first, or remove members that no longer exist", id, rest, up)
	}
	return nil
}

// notifyRemoved notifies a member of its removal, if it is up. The member may not learn of it otherwise,
// because Raft stops replicating to a removed member.
func (n *Node) notifyRemoved(ctx context.Context, s consensus.Server) {
	ctx, cancel := context.WithTimeout(ctx, pingLimit)
	defer cancel()
	n.calls.Introduce(s.ID, s.Address)
	if err := n.calls.Call(ctx, s.ID, pathRemoved, struct{}{}, nil); err != nil {
		n.Log.Info("the removed member could not be notified", "id", s.ID, "error", err)
	}
}
