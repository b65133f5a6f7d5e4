package cluster

import (
	"context"
	"crypto"
	"crypto/x509"
	"encoding/json"
	"io"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// This file is the Node's API. Each method delegates to a subpackage.

// Propose commits a command through the leader, and returns its answer once it is applied locally.
// A repeated command gets the same answer and is not applied twice.
func (n *Node) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	return n.commits.Propose(ctx, c)
}

// ProposeChunk commits a chunk of a package, without waiting for it to be applied locally.
func (n *Node) ProposeChunk(ctx context.Context, c fsm.Chunk) error {
	return n.commits.ProposeChunk(ctx, c)
}

// Note adds an audit entry, attributed to the actor in ctx, for an action that has no log command.
func (n *Node) Note(ctx context.Context, class model.AuditClass, what string) error {
	return n.commits.Note(ctx, class, what)
}

// ReadIndex waits until the local store has every commit from before the call.
func (n *Node) ReadIndex(ctx context.Context) error { return n.commits.ReadIndex(ctx) }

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

// Quorum reports whether enough voters are up to write, and whether this member can tell.
func (n *Node) Quorum() (there, known bool) { return n.health.Quorum() }

// Voters returns the IDs of the voters.
func (n *Node) Voters() []string { return n.raft.Voters() }

// HandOver transfers leadership to a member, by ID or name, or to any other voter if to is empty.
func (n *Node) HandOver(ctx context.Context, to string) error { return n.members.HandOver(ctx, to) }

// NewJoinToken creates a token that is valid for ttl and for the given number of uses. A zero value selects
// the default.
func (n *Node) NewJoinToken(ctx context.Context, ttl time.Duration, uses int) (token string, expires time.Time, err error) {
	return n.members.NewJoinToken(ctx, ttl, uses)
}

// RevokeJoinToken revokes a join token by name.
func (n *Node) RevokeJoinToken(ctx context.Context, name string) error {
	return n.members.RevokeJoinToken(ctx, name)
}

// Enrol issues a cluster certificate to a joiner with a valid token.
func (n *Node) Enrol(ctx context.Context, r pki.JoinRequest) (pki.JoinAnswer, error) {
	return n.members.Enrol(ctx, r)
}

// Remove removes a member, by ID or name. If the member had the newest CA's key, Remove waits for a
// new CA, so that the CAs handed to clients afterwards stay valid.
func (n *Node) Remove(ctx context.Context, member string) error {
	if err := n.members.Remove(ctx, member); err != nil {
		return err
	}
	n.cas.Settle(ctx)
	return nil
}

// SetRole makes a member, by ID or name, an observer or a voter.
func (n *Node) SetRole(ctx context.Context, member string, observer bool) error {
	return n.members.SetRole(ctx, member, observer)
}

// CAs returns the CAs that API clients must trust.
func (n *Node) CAs(ctx context.Context) ([]model.CA, error) { return n.cas.List(ctx) }

// RotateCA creates a new API CA, which takes over when the current one is retired.
func (n *Node) RotateCA(ctx context.Context) error { return n.cas.Rotate(ctx) }

// RetireCA switches to the new CA. Clients that do not trust it can no longer connect.
func (n *Node) RetireCA(ctx context.Context) error { return n.cas.Retire(ctx) }

// Purposed creates a key with a certificate from the API CA that names a single purpose, given as a URI.
// Anyone with the CA certificate can verify the key's signatures. Only voters can create such a key.
func (n *Node) Purposed(purpose string) (crypto.Signer, []*x509.Certificate, error) {
	return n.cas.Purposed(purpose)
}

// Peers returns all members, with their recorded and live state.
func (n *Node) Peers(ctx context.Context) ([]model.Peer, error) { return n.health.Peers(ctx) }

// Ping returns an error unless a member answers.
func (n *Node) Ping(ctx context.Context, member string) error { return n.health.Ping(ctx, member) }

// Contact reports whether this member knows a leader and, if not, whether another member claims to be the
// leader.
func (n *Node) Contact(ctx context.Context) (led, elsewhere bool) { return n.health.Contact(ctx) }

// Unable returns, by ID, the members that cannot work, each with its reason.
func (n *Node) Unable() map[string]string { return n.health.Unable() }

// NoLeader returns why this member knows no leader, with a remedy, or "" if it knows one.
func (n *Node) NoLeader() string { return n.health.NoLeader() }

// SkipWithOthers makes the next start skip the log entry that stopped this member's store, if a majority of
// the other voters has skipped it.
func (n *Node) SkipWithOthers(ctx context.Context) (bool, error) { return n.health.SkipWithOthers(ctx) }

// Removed reports whether this member has learned of its removal.
func (n *Node) Removed() bool { return n.health.Removed() }

// Issues describes problems with this member's clock.
func (n *Node) Issues() []string { return n.clock.Issues() }

// Call calls a member, possibly this one, and decodes the answer into out, which may be nil. The
// call must be idempotent.
func (n *Node) Call(ctx context.Context, member, path string, in, out any) error {
	if !model.IsUnhurried(ctx) {
		n.raft.Hurry(member)
	}
	return n.calls.Call(ctx, member, path, in, out)
}

// Favor makes a leader send every entry to these members at once, until the next call. Other observers of a large
// cluster get the entries in batches.
func (n *Node) Favor(members []string) { n.raft.Favor(members) }

// InContact reports on the leader whether a member answers its heartbeats and has announced no fault. It sends no request.
func (n *Node) InContact(member string) bool {
	return n.raft.InContact(member) && n.Unable()[member] == ""
}

// Handle registers the handler for a Call path. Call it during startup.
func (n *Node) Handle(path string, answer func(ctx context.Context, question json.RawMessage) (any, error)) {
	n.calls.Handle(path, func(ctx context.Context, _ string, question []byte) (any, error) { return answer(ctx, question) })
}

// Fetch requests a byte stream that is too large for a Call. The body yields size bytes or an
// error, and the caller closes it.
func (n *Node) Fetch(ctx context.Context, member, path string, in any) (body io.ReadCloser, size int64, err error) {
	return n.calls.Fetch(ctx, member, path, in)
}

// HandleStream registers the handler for a Fetch path. Call it during startup.
func (n *Node) HandleStream(path string, answer func(ctx context.Context, question json.RawMessage) (io.ReadCloser, int64, error)) {
	n.calls.HandleStream(path, answer)
}
