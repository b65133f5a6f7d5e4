package self

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// TrialRunner performs trial runs, one at a time.
type TrialRunner struct {
	*node.Node
	// Tried is called with the report of each completed self-check. The watcher judges the new binary's start by it.
	Tried func(binary.SelfCheckReport) error
	Argv  []string // the daemon's command line, whose arguments the self-check gets

	running sync.Mutex // held during a run
	kept    *string    // path of the kept copy, or ""; nil before the first KeepCopy
}

// dirPrefix starts the name of a run's working directory.
const dirPrefix = "self-check-"

// Executable is a binary to test.
type Executable struct {
	Path    string
	Version string // the version that it must report
	// Image is the binary's verified sha256:<hex>, if the caller knows it. The binary then
	// skips hashing itself and the scenarios that it has passed. If it is empty, all checks run.
	Image string
	// Agreed means that Image and this member's binary have passed the scenario on another member.
	Agreed bool
}

// Run runs a binary's self-check on copies of this member's records, and compares the results with this
// version's. An error means that this member could not perform the run; the binary's faults are findings.
func (r *TrialRunner) Run(ctx context.Context, x Executable, upgrade string) (result preflight.TrialResult, err error) {
	r.running.Lock()
	defer r.running.Unlock()
	began := time.Now()
	dir, err := os.MkdirTemp(r.DataDir, dirPrefix)
	if err != nil {
		return result, fmt.Errorf("make a directory for the trial run: %w", err)
	}
	defer os.RemoveAll(dir)
	b := workspace{TrialRunner: r, dir: dir, executable: x.Path, version: x.Version, image: x.Image,
		agreement: r.agreementOf(upgrade), agreedElsewhere: x.Agreed}
	if err := b.prepare(r.copyOf(upgrade)); err != nil {
		return result, fmt.Errorf("prepare the trial run: %w", err)
	}
	result = b.run(ctx)
	result.Took = time.Since(began)
	return result, ctx.Err()
}

// Clean removes the directories left by killed runs.
func (r *TrialRunner) Clean() error {
	entries, err := os.ReadDir(r.DataDir)
	if err != nil {
		return fmt.Errorf("look for leftover trial run files: %w", err)
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), dirPrefix) {
			continue
		}
		if err := os.RemoveAll(filepath.Join(r.DataDir, e.Name())); err != nil {
			return fmt.Errorf("remove leftover trial run files: %w", err)
		}
	}
	return nil
}

const (
	// selfCheckLimit is the base timeout of a self-check. bytesPerSecond is the assumed speed of reading
	// records.
	selfCheckLimit = 60 * time.Second
	bytesPerSecond = 4 << 20
	// replayLimit bounds the replayed commands in bytes: about 100,000 small ones. commandsPerSecond is the
	// assumed replay speed on a busy host.
	replayLimit       = 16 << 20
	commandsPerSecond = 200
)

// selfCheckTimeout grows with the size of the records and the number of commands to replay.
func selfCheckTimeout(size int64, commands uint64) time.Duration {
	return selfCheckLimit + time.Duration(size/bytesPerSecond+int64(commands/commandsPerSecond))*time.Second
}

// Limit returns the timeout of a whole run: three self-checks, plus making the copies.
func (r *TrialRunner) Limit() time.Duration {
	size, err := r.Store.RecordsSize()
	if err != nil {
		size = 0
	}
	return 4 * selfCheckTimeout(size, r.Store.Log().Retained())
}

// Room returns the disk space needed for the kept copy and the copies of one run.
func (r *TrialRunner) Room() uint64 {
	size, err := r.Store.RecordsSize()
	if err != nil {
		return 0 // the store is closing, or will report the fault itself
	}
	return 4 * uint64(size)
}
