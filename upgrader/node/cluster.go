package node

import (
	"context"
	"crypto"
	"crypto/x509"
	"encoding/json"
	"io"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Cluster is this member's part of the Raft cluster. Every call may be repeated.
type Cluster interface {
	// Propose commits a command and returns once it is applied locally. A repeated command gets the
	// same answer and is not applied twice.
	Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error)
	// Note adds an audit line for a user's action that has no command.
	Note(ctx context.Context, class model.AuditClass, what string) error
	// ProposeChunk commits a chunk of a package.
	ProposeChunk(ctx context.Context, c fsm.Chunk) error
	// ReadIndex waits until the local store has every commit from before the call.
	ReadIndex(ctx context.Context) error

	Leading() bool
	Leadership() <-chan struct{}
	HandOver(ctx context.Context, to string) error
	Voters() []string
	// InContact reports on the leader whether a member answers its heartbeats and has announced no fault.
	InContact(member string) bool
	// Favor is called on the leader with the members that need the log without delay.
	Favor(members []string)
	// Peers asks every member whether it works, within a few seconds.
	Peers(ctx context.Context) ([]model.Peer, error)
	// Levels returns, by ID, the highest protocol level that each answering member reads.
	Levels(context.Context) map[string]int
	// Removed reports whether this member has learned of its removal. Its records then stay as they were.
	Removed() bool
	// Unable returns, by ID, the members that cannot work, each with reason and remedy.
	Unable() map[string]string
	// NoLeader returns why this member knows no leader, with a remedy, or "" if it knows one.
	NoLeader() string
	// SkipWithOthers makes this member's next start skip the entry at which its store stopped, if a
	// majority of the others has skipped it.
	SkipWithOthers(ctx context.Context) (bool, error)
	// Ping returns an error unless a member answers.
	Ping(ctx context.Context, member string) error

	// Purposed creates a key that the cluster's CA certifies for one purpose, given as a URI.
	Purposed(purpose string) (crypto.Signer, []*x509.Certificate, error)
	// Compact drops old log entries, including the stubs of package chunks. trailing is the number of
	// newest entries to keep.
	Compact(ctx context.Context, trailing uint64) error
	// Call calls a member, possibly this one, over the member port.
	Call(ctx context.Context, member, path string, in, out any) error
	// Handle registers the handler for a Call path.
	Handle(path string, answer func(context.Context, json.RawMessage) (any, error))
	// Fetch requests a byte stream from another member. The caller closes the body.
	Fetch(ctx context.Context, member, path string, in any) (body io.ReadCloser, size int64, err error)
	// HandleStream registers the handler for a Fetch path.
	HandleStream(path string, answer func(context.Context, json.RawMessage) (io.ReadCloser, int64, error))
}
