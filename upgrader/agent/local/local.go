// Package local gives the parts of the agent access to this member's host, records and cluster. It has no state.
package local

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// Cluster is the agent's interface to the cluster.
type Cluster interface {
	ledger.Proposer
	peer.Caller
	// ReadIndex waits until the local store has every commit from before the call.
	ReadIndex(ctx context.Context) error
	// Handle answers the calls of other members.
	Handle(path string, answer func(context.Context, json.RawMessage) (any, error))
}

// Raft reports whether this member leads, lists the voters, and hands leadership over.
type Raft interface {
	Leading() bool
	Voters() []string
	HandOver(ctx context.Context, to string) error
}

// Config configures the agent. It does not change after the start.
type Config struct {
	Self    model.Member
	Host    host.Host
	Records ledger.Records
	Cluster Cluster
	DataDir string // holds the journals
	// ServiceRoot is the prefix of the services' host paths; "" for none.
	ServiceRoot string

	// The following fields are used for patches, reboots and maintenance. Quorum returns an error unless the
	// other voters can write without this member.
	System  host.System
	Offline host.Offline
	Raft    Raft
	Quorum  func(context.Context, ledger.Picture) error

	// Package opens this member's copy of an archive, after checking it against the keys that
	// the member trusts now.
	Package func(context.Context, model.Archive) (io.ReaderAt, error)
	// Stamp, if not nil, returns a text that changes when an operator changes the services of the host.
	Stamp func() string
	// PackageStamp is like Stamp for the installed packages and their lists.
	PackageStamp func() string
	// PackageSources returns the source package of each installed package, by name.
	PackageSources func(context.Context) map[string]string
	// Removed, if not nil, reports whether this member has learned of its removal from the cluster.
	Removed func() bool
	// Wake makes the main loop run another iteration.
	Wake func()
	// Poll is the time between two probes during a turn or a soak; wiring.New turns 0 into one second.
	Poll time.Duration
	Log  *slog.Logger
}

// AppendMissing appends the names that list does not have yet.
func AppendMissing(list []string, names ...string) []string {
	for _, name := range names {
		if !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
}

// Journals returns the directory of the journals.
func (c *Config) Journals() journal.Dir { return journal.Dir(c.DataDir) }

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

// AskAll calls ask for all keys of hosts at once, and returns the answers that it keeps.
func AskAll[H, A any](hosts map[string]H, ask func(id string) (answer A, keep bool)) map[string]A {
	all := map[string]A{}
	var wg sync.WaitGroup
	var mu sync.Mutex // guards all
	for id := range hosts {
		wg.Go(func() {
			if answer, keep := ask(id); keep {
				mu.Lock()
				defer mu.Unlock()
				all[id] = answer
			}
		})
	}
	wg.Wait()
	return all
}
