package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Remove removes a member, by ID or name. If that is the leader, leadership is transferred first. Remove is
// idempotent.
func (ms *Members) Remove(ctx context.Context, member string) error {
	id, err := ms.resolve(member)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, changeLimit)
	defer cancel()
	if err := ms.Commits.Note(ctx, model.AuditAdmin, fmt.Sprintf("asked for member %s (%s) to be removed", member, id)); err != nil {
		return err
	}
	if leader, _ := ms.Raft.Leader(); leader == id && len(ms.Raft.Voters()) > 1 {
		if err := ms.HandOver(ctx, ""); err != nil {
			return fmt.Errorf("remove the leader: %w", err)
		}
	}
	return ms.Router.Through(ctx, "remove a member", func(ctx context.Context, leader string) error {
		return ms.Calls.Call(ctx, leader, pathRemove, memberRequest{Member: id}, nil)
	})
}

// memberRequest names a member.
type memberRequest struct {
	Member string `json:"member"`
}

func (ms *Members) answerRemove(ctx context.Context, _ string, body []byte) (any, error) {
	var r memberRequest
	if err := strictjson.Decode(body, &r); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the member request: %w", err)
	}
	return struct{}{}, ms.removeHere(ctx, r.Member)
}

func (ms *Members) removeHere(ctx context.Context, id string) error {
	if !ms.Raft.Leading() {
		return ms.Raft.NotLeader()
	}
	release, err := ms.lockChanges(ctx)
	if err != nil {
		return err
	}
	defer release()
	if err := ms.Removable(ctx, id); err != nil {
		return err
	}
	if err := ms.revoke(ctx, id); err != nil {
		return err
	}
	removed, _ := ms.Raft.Server(id)
	if err := ms.Raft.Remove(ctx, "remove member "+id, id); err != nil {
		return err
	}
	ms.notifyRemoved(ctx, removed)
	if _, err := ms.Commits.Propose(ctx, fsm.New(fsm.OpMemberRemove, fsm.MemberRemove{ID: id})); err != nil {
		return fmt.Errorf("delete the record of member %s: %w", id, err)
	}
	ms.Log.Info("member removed", "id", id)
	return nil
}

// revoke records a removal before the configuration changes, so that a removed member cannot return even if
// the leader fails in between. The record takes effect once the member has left Raft's configuration.
func (ms *Members) revoke(ctx context.Context, id string) error {
	record, err := consensus.Record(ms.Store)
	if err != nil {
		return fmt.Errorf("remove member %s: %w", id, err)
	}
	if fsm.Gate(fsm.OpMemberRevoke, record) != nil {
		ms.Log.Warn("the cluster does not record removed members until the upgrade is completed: stop the removed member and delete its data directory", "id", id)
		return nil
	}
	a, err := ms.Commits.Propose(ctx, fsm.New(fsm.OpMemberRevoke, fsm.MemberRevoke{ID: id}))
	if err = errors.Join(err, a.Err()); err != nil {
		return fmt.Errorf("remove member %s: %w", id, err)
	}
	return nil
}

// Removable returns an error if removing the member would lose the quorum, or would take a live member out of
// a running upgrade.
func (ms *Members) Removable(ctx context.Context, id string) error {
	if id == ms.Self.ID {
		return model.Problemf(model.Conflict, "remove member %s: it is the leader and no other member can take over: to shut down a cluster, stop its last member and delete its data directory", ms.Self.Name)
	}
	alive := ms.Health.Alive(ctx)
	if err := ms.Store.View(MembershipFrozen); err != nil && slices.Contains(alive, id) {
		return err
	}
	rest, up := 0, 0
	for _, voter := range ms.Raft.Voters() {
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
func (ms *Members) notifyRemoved(ctx context.Context, s consensus.Server) {
	ctx, cancel := context.WithTimeout(ctx, PingLimit)
	defer cancel()
	ms.Calls.Introduce(s.ID, s.Address)
	if err := ms.Calls.Call(ctx, s.ID, PathRemoved, struct{}{}, nil); err != nil {
		ms.Log.Info("the removed member could not be notified", "id", s.ID, "error", err)
	}
}
