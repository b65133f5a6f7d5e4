// Package node has the one value that all parts of the engine and of the jobs share: a member, with its records, its
// cluster, its main loop and its log.
//
// Records, Cluster and Loop are interfaces because the simulator replaces them.
package node

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Node is this member. It does not change after the start.
type Node struct {
	Self    model.Member // its identity and version
	Records Records      // Store, except in the simulator
	Store   *store.Store // for what is not replicated: files of packages, copies, digests and faults
	Cluster Cluster
	Loop    Loop
	DataDir string
	Limits  archivefile.Limits // of a package
	Log     *slog.Logger
}

// Records is this member's copy of the replicated records.
type Records interface {
	ledger.Records
	// Applied returns the index of the last applied entry.
	Applied() uint64
	WaitApplied(ctx context.Context, index uint64) error
	// Changed returns a channel that is closed at the next change of the records.
	Changed() <-chan struct{}
}

// Loop is the member's main loop.
type Loop interface {
	// Busy tells the loop's watchdog how long the next step may take. Only the loop itself may call it.
	Busy(time.Duration)
	// Wake makes the loop run another pass.
	Wake()
}

// Look returns the current picture from the local records.
func (n *Node) Look() (ledger.Picture, error) { return ledger.Look(n.Records) }

// proposeLimit is the timeout of one proposal.
const proposeLimit = 10 * time.Second

// Propose commits a command. A refusal is returned as an error.
func (n *Node) Propose(ctx context.Context, op fsm.Op, body any) error {
	// Propose nothing after a cancellation, because the result of interrupted work is not reliable.
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("propose %s: %w", op, err)
	}
	ctx, cancel := context.WithTimeout(ctx, proposeLimit)
	defer cancel()
	a, err := n.Cluster.Propose(ctx, fsm.New(op, body))
	if err != nil {
		return fmt.Errorf("propose %s: %w", op, err)
	}
	return a.Err()
}

// OpenPackage opens this member's copy of a package. It does not check the signature.
func (n *Node) OpenPackage(ctx context.Context, a model.Archive) (*staging.Package, error) {
	archive, err := n.Store.Archive(a.Digest)
	if err != nil {
		return nil, fmt.Errorf("open its copy of the archive: %w", err)
	}
	return staging.OpenContext(ctx, archive, a.Size, n.Limits)
}

// Handle answers the calls of other members whose body is a Q.
func Handle[Q, A any](c Cluster, path string, answer func(context.Context, Q) (A, error)) {
	c.Handle(path, func(ctx context.Context, raw json.RawMessage) (any, error) {
		var question Q
		if err := json.Unmarshal(raw, &question); err != nil {
			return nil, model.Problemf(model.Malformed, "decode the request: %v", err)
		}
		return answer(ctx, question)
	})
}
