package cluster

import (
	"context"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
)

// This file has the part of consensus.Raft that callers outside this package may use.

// Compact truncates this member's log. trailing is the number of recent entries to keep.
func (n *Node) Compact(ctx context.Context, trailing uint64) error {
	return n.raft.Compact(ctx, trailing)
}

// Leader returns the leader's ID, if this member knows one.
func (n *Node) Leader() (id string, ok bool) { return n.raft.Leader() }

// Leading reports whether this member leads and has applied all earlier commits.
func (n *Node) Leading() bool { return n.raft.Leading() }

// Leadership returns a channel that is closed when Leader or Leading next changes.
func (n *Node) Leadership() <-chan struct{} { return n.raft.Leadership() }

// State returns this member's log position and view of the leader, without blocking.
func (n *Node) State() consensus.State { return n.raft.Engine.State() }

// Voters returns the IDs of the voters.
func (n *Node) Voters() []string { return n.raft.Voters() }

// Favor makes a leader send every entry to these members at once, until the next call. Other observers of a large
// cluster get the entries in batches.
func (n *Node) Favor(members []string) { n.raft.Favor(members) }

// InContact reports on the leader whether a member answers its heartbeats and has announced no fault. It sends no request.
func (n *Node) InContact(member string) bool {
	return n.raft.InContact(member) && n.Unable()[member] == ""
}

func (n *Node) grace() time.Duration { return n.raft.Grace() }
