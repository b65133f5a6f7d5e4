package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/store/fsm"
)

// Server is a member of raft's configuration.
type Server struct {
	ID      string
	Address string
	Voter   bool
}

func (r *Raft) configuration() []raft.Server {
	// Wait until r.raft is set: Raft can call stream.Dial, which calls Servers, before NewRaft returns.
	<-r.started
	return r.raft.GetConfiguration().Configuration().Servers
}

// Servers returns the members of Raft's latest configuration.
func (r *Raft) Servers() (all []Server) {
	for _, s := range r.configuration() {
		all = append(all, serverOf(s))
	}
	return all
}

func serverOf(s raft.Server) Server {
	return Server{ID: string(s.ID), Address: string(s.Address), Voter: s.Suffrage == raft.Voter}
}

// Server looks up a member by ID.
func (r *Raft) Server(id string) (s Server, there bool) {
	for _, s := range r.configuration() {
		if string(s.ID) == id {
			return serverOf(s), true
		}
	}
	return Server{}, false
}

// Voters returns the IDs of the voters.
func (r *Raft) Voters() []string {
	var ids []string
	for _, s := range r.configuration() {
		if s.Suffrage == raft.Voter {
			ids = append(ids, string(s.ID))
		}
	}
	return ids
}

// Address returns a member's Raft address.
func (r *Raft) Address(id string) (address string, known bool) {
	s, known := r.Server(id)
	return s.Address, known
}

// Admit returns an error if the client is not a member. For a removed member that no peers file has restored,
// the error is a port.RemovedError. A joiner knows no members yet, so it admits every authenticated client.
func (r *Raft) Admit(id string) error {
	servers := r.Servers()
	if len(servers) == 0 || slices.ContainsFunc(servers, func(s Server) bool { return s.ID == id }) {
		return nil
	}
	removal, err := fsm.Find(r.store, (*fsm.View).Removal, id)
	if err == nil {
		return &port.RemovedError{Removal: removal}
	}
	return fmt.Errorf("%s is not a member", id)
}

// AdmitRaft is Admit for Raft connections. It also admits the current leader, which may have joined after the
// last entry in the local log.
func (r *Raft) AdmitRaft(id string) error {
	if leader, _ := r.Leader(); leader == id {
		return nil
	}
	err := r.Admit(id)
	if vouched := r.vouched.Load(); vouched != nil && *vouched == id && !errors.As(err, new(*port.RemovedError)) {
		return nil
	}
	return err
}

// Vouch makes AdmitRaft accept a leader that another member has reported. That leader may have joined after
// the last entry in the local log, and so be missing from the local configuration.
func (r *Raft) Vouch(leader string) { r.vouched.Store(&leader) }

// Add adds s, or changes its address or vote. It runs on the leader. what names the operation in errors.
func (r *Raft) Add(ctx context.Context, what string, s Server) error {
	add := r.raft.AddNonvoter
	if s.Voter {
		add = r.raft.AddVoter
	}
	return r.change(ctx, what, add(raft.ServerID(s.ID), raft.ServerAddress(s.Address), 0, enqueueTimeout(ctx)))
}

// Demote removes a member's vote. It runs on the leader.
func (r *Raft) Demote(ctx context.Context, what, id string) error {
	return r.change(ctx, what, r.raft.DemoteVoter(raft.ServerID(id), 0, enqueueTimeout(ctx)))
}

// Remove removes a member from the configuration. It runs on the leader.
func (r *Raft) Remove(ctx context.Context, what, id string) error {
	return r.change(ctx, what, r.raft.RemoveServer(raft.ServerID(id), 0, enqueueTimeout(ctx)))
}

func (r *Raft) change(ctx context.Context, what string, f raft.Future) error {
	if err := r.await(ctx, f); err != nil {
		return r.notLeaderOr(fmt.Errorf("%s: %w", what, err), err)
	}
	return nil
}
