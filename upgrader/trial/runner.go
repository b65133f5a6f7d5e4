package trial

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/raftlog"
	"github.com/theseusd/theseus/upgrader/binary/selfcheck"
)

// Records are this member's, and the log that they come from.
type Records interface {
	// Copy writes the records as they are now to a file; one that is brief is removed soon.
	Copy(path string, brief bool) error
	// RecordsSize returns how many bytes they are.
	RecordsSize() (int64, error)
	Log() *raftlog.Log
}

// Config is what a Runner is made of.
type Config struct {
	Records Records
	DataDir string       // where the copies lie
	Self    model.Member // the version and the platform that others are compared with
	Argv    []string     // how the daemon was started: the self-check gets its arguments
	// Tried is given the report of every self-check that came to an end.
	Tried func(selfcheck.Report) error
	// Busy receives how long what follows may take.
	Busy func(time.Duration)
	Log  *slog.Logger
}

// Runner tries out executables, one at a time.
type Runner struct {
	Config
	running sync.Mutex // held for a run
	kept    *string    // path of the copy that is kept, or ""; nil: not looked at yet
}

// New makes a Runner.
func New(c Config) *Runner { return &Runner{Config: c} }

// dirPrefix begins the name of the directory that a run works in.
const dirPrefix = "self-check-"

// Executable is one to try.
type Executable struct {
	Path    string
	Version string // that it has to have
	// Image is the verified sha256:<hex> of a binary that has passed a trial run. Such a binary does
	// not hash itself, and skips a scenario that it has passed. With "" every check is made.
	Image string
}

// Run runs the self-check of an executable on copies of this member's records and
// compares what it makes of them with what this version made. The error is of
// this member: the executable could not be tried.
func (r *Runner) Run(ctx context.Context, x Executable, upgrade string) (result Result, err error) {
	r.running.Lock()
	defer r.running.Unlock()
	began := time.Now()
	dir, err := os.MkdirTemp(r.DataDir, dirPrefix)
	if err != nil {
		return result, fmt.Errorf("make a directory for the trial run: %w", err)
	}
	defer os.RemoveAll(dir)
	b := bench{Config: r.Config, dir: dir, executable: x.Path, version: x.Version, image: x.Image, agreement: r.agreementOf(upgrade)}
	if err := b.layOut(r.copyOf(upgrade)); err != nil {
		return result, fmt.Errorf("prepare the trial run: %w", err)
	}
	result = b.run(ctx)
	result.Took = time.Since(began)
	return result, ctx.Err()
}

// Clean removes what a run that was killed left behind.
func (r *Runner) Clean() error {
	entries, err := os.ReadDir(r.DataDir)
	if err != nil {
		return fmt.Errorf("look for what a trial run left: %w", err)
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), dirPrefix) {
			continue
		}
		if err := os.RemoveAll(filepath.Join(r.DataDir, e.Name())); err != nil {
			return fmt.Errorf("remove what a trial run left: %w", err)
		}
	}
	return nil
}

const (
	// selfCheckLimit is how long a self-check may take on little state, and
	// checkedIn a second how many bytes of records are to be gone through.
	selfCheckLimit = 60 * time.Second
	checkedIn      = 4 << 20
	// replayLimit bounds the commands that are replayed, in bytes: about 100,000 small
	// ones. replayedIn a second is what a machine does that has much else to do.
	replayLimit = 16 << 20
	replayedIn  = 200
)

// selfCheckWithin grows with the state, and with the commands to replay.
func selfCheckWithin(size int64, commands uint64) time.Duration {
	return selfCheckLimit + time.Duration(size/checkedIn+int64(commands/replayedIn))*time.Second
}

// Limit is how long a whole run may take: three self-checks, and making the copies.
func (r *Runner) Limit() time.Duration {
	size, err := r.Records.RecordsSize()
	if err != nil {
		size = 0
	}
	return 4 * selfCheckWithin(size, r.Records.Log().Retained())
}

// Room is how many bytes the copy that is kept and those of a run take.
func (r *Runner) Room() uint64 {
	size, err := r.Records.RecordsSize()
	if err != nil {
		return 0 // the store is closing, or finds out itself what is wrong
	}
	return 4 * uint64(size)
}
