package cluster

import (
	"context"
	"errors"
	"slices"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// pathSkipped is the call that asks a member whether it has skipped a log entry.
const pathSkipped = "/records/skipped"

type skippedAnswer struct {
	Skipped bool `json:"skipped"`
}

func (n *Node) answerSkipped(_ context.Context, _ string, e datadir.LogEntry) (any, error) {
	var a skippedAnswer
	err := n.Store.View(func(v *fsm.View) error {
		acts, err := v.Acts(e.Index+1, 1)
		a.Skipped = fsm.IsSkipped(acts, e.Index, e.Digest)
		return err
	})
	return a, err
}

// SkipWithOthers makes the next start skip the log entry that stopped this member's store, if a majority of
// the other voters has skipped it. Requiring a majority keeps one member from making others skip arbitrary
// entries.
func (n *Node) SkipWithOthers(ctx context.Context) (skips bool, err error) {
	var stop *store.StoppedError
	if !errors.As(n.Store.Fault(), &stop) || stop.Digest == "" {
		return false, nil
	}
	e := datadir.LogEntry{Index: stop.Index, Digest: stop.Digest}
	others := slices.DeleteFunc(n.raft.Voters(), func(id string) bool { return id == n.Self.ID })
	count := 0
	for _, id := range others {
		if n.hasSkipped(ctx, id, e) {
			count++
		}
	}
	if count <= len(others)/2 {
		return false, nil
	}
	return true, datadir.AskToSkip(n.Dir, e)
}

// hasSkipped reports whether a member has skipped e. It returns false if the call fails.
func (n *Node) hasSkipped(ctx context.Context, member string, e datadir.LogEntry) bool {
	ctx, cancel := context.WithTimeout(ctx, busyLimit)
	defer cancel()
	var a skippedAnswer
	return n.calls.Call(ctx, member, pathSkipped, e, &a) == nil && a.Skipped
}
