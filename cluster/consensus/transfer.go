package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// Transfer passes leadership to a member, or to any other voter if the ID is unknown. Success means only that
// this member is no longer the leader.
func (r *Raft) Transfer(ctx context.Context, to string) error {
	if err := r.awaitSuccessor(ctx, to); err != nil {
		return fmt.Errorf("transfer leadership: %w", err)
	}
	if err := r.await(ctx, r.startTransfer(to)); err != nil {
		return fmt.Errorf("transfer leadership: %w", err)
	}
	return nil
}

// startTransfer begins Raft's leadership transfer. Raft refuses all writes until one more append to the
// target has returned. That append may be empty, so the delay of empty appends (see quiet) is suspended.
func (r *Raft) startTransfer(to string) raft.Future {
	r.Disk.quiet.suspend(2 * leadingTimeout) // raft gives up after leadingTimeout, but may begin late
	if s, there := r.Server(to); there {
		return r.raft.LeadershipTransferToServer(raft.ServerID(s.ID), raft.ServerAddress(s.Address))
	}
	return r.raft.LeadershipTransfer()
}

// awaitSuccessor waits, for as long as Raft would, until the target of a transfer has caught up. Raft accepts
// no writes during a transfer, and a second transfer to a follower that is still busy with the same append
// has no timeout (triggerDeferErrorCh in raft.go).
func (r *Raft) awaitSuccessor(ctx context.Context, to string) error {
	candidates := r.Voters()
	if _, there := r.Server(to); there {
		candidates = []string{to}
	}
	candidates = slices.DeleteFunc(candidates, func(id string) bool { return id == r.self.ID })
	term, index := r.raft.CurrentTerm(), r.raft.LastIndex()
	current := func(id string) bool { return r.followers.confirmed(raft.ServerID(id), term, index) }
	tick, late := time.Tick(time.Millisecond), time.After(leadingTimeout)
	for len(candidates) > 0 && r.Elected() && !slices.ContainsFunc(candidates, current) { // without a candidate or leadership there is no need to wait: Raft refuses the transfer
		select {
		case <-tick:
		case <-late:
			return errors.New("the successor is down, or behind in the log")
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// HaveElected makes a member start an election immediately. It sends TimeoutNow, the last step of a
// leadership transfer.
func (r *Raft) HaveElected(s Server) error {
	request := raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax,
		ID: []byte(r.self.ID), Addr: []byte(r.self.Raft)}}
	return r.transport.TimeoutNow(raft.ServerID(s.ID), raft.ServerAddress(s.Address), &request, &raft.TimeoutNowResponse{})
}
