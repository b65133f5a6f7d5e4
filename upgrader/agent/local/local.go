// Package local gives the parts of the agent access to this member's host, records and cluster. It has no state.
package local

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
)

// Config configures the agent. It does not change after the start.
type Config struct {
	*node.Node
	Host host.Host
	// ServiceRoot is the prefix of the services' host paths; "" for none.
	ServiceRoot string

	// The following fields are used for patches, reboots and maintenance. Quorum returns an error unless the
	// other voters can write without this member.
	System  host.System
	Offline host.Offline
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
	// Poll is the time between two probes during a turn or a soak; wiring.New turns 0 into one second.
	Poll time.Duration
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
