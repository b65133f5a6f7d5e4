package self

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/raftlog"
	"github.com/theseusd/theseus/store/replay"
)

// workspace holds the files and expected results of one trial run.
type workspace struct {
	*TrialRunner
	dir        string
	executable string
	version    string        // the version that the binary must report
	image      string        // of the binary; "" if unknown
	agreement  string        // path of the agreement file
	limit      time.Duration // for one self-check

	agreedElsewhere bool // see Executable.Agreed

	cluster  model.Cluster
	index    uint64 // of the current records
	digest   string // of the current records
	samples  []fsm.Command
	sampled  string // the expected digest after applying the sample commands
	commands *replay.Commands
	note     string // why the commands since the staging are not replayed
	outgrown bool   // there are too many commands to replay
}

// The files of a trial run.
const (
	fileNow      = "records.db"   // the current records
	fileStaged   = "staged.db"    // the records when the upgrade was staged
	fileBlank    = "blank.db"     // an empty store
	fileCommands = "commands"     // the commands since the staging, and samples
	fileScenario = "scenario"     // a cluster's whole history, from an empty store
	fileOwn      = "reference.db" // this version's result of the scenario
)

func (b *workspace) path(file string) string { return filepath.Join(b.dir, file) }

// prepare creates the copies. staged is the path of the copy kept at the staging.
func (b *workspace) prepare(staged string) error {
	if err := b.Store.Copy(b.path(fileNow), true); err != nil {
		return err
	}
	info, err := os.Stat(b.path(fileNow))
	if err != nil {
		return err
	}
	if err := b.readNow(); err != nil {
		return err
	}
	b.note, err = b.prepareStaged(staged)
	if err == nil {
		b.limit = selfCheckTimeout(info.Size(), uint64(b.commands.Count()))
	}
	return err
}

// readNow computes the digest of the copy of the current records, before and after applying the sample
// commands. It leaves the file unchanged for the other binary.
func (b *workspace) readNow() error {
	return onCopy(b.path(fileNow), func(c *replay.Copy) (err error) {
		if b.digest, err = c.Digest(); err != nil {
			return err
		}
		err = c.View(func(v *fsm.View) error {
			b.index = v.Index()
			b.cluster, err = v.Cluster()
			return err
		})
		if err != nil {
			return err
		}
		b.samples = fsm.Samples(b.cluster)
		b.sampled, err = c.DigestAfter((&replay.Commands{After: b.index}).Sampled(b.index, b.samples))
		return wrapOwnCheckError(err)
	})
}

func wrapOwnCheckError(err error) error {
	if err != nil {
		return fmt.Errorf("run the check with the current version: %w", err)
	}
	return nil
}

func onCopy(path string, do func(*replay.Copy) error) error {
	c, err := replay.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(do(c), c.Close())
}

// prepareStaged sets up the copy kept at the staging and the commands since. If that fails, it uses the
// current records and no commands, and note says why.
func (b *workspace) prepareStaged(staged string) (note string, err error) {
	after, err := b.index, copyFile(staged, b.path(fileStaged))
	if err == nil {
		after, err = indexOf(b.path(fileStaged))
	}
	if err == nil && after <= b.index {
		b.commands, err = replay.Since(b.Store.Log(), after, b.index, replayLimit)
	}
	if b.commands != nil {
		return "", nil
	}
	b.outgrown = errors.Is(err, raftlog.ErrTooMuch)
	switch {
	case errors.Is(err, os.ErrNotExist):
		note = "no copy was kept when it was staged"
	case b.outgrown:
		note = fmt.Sprintf("more than %d MiB of commands were applied since it was staged", replayLimit>>20)
	case err != nil:
		note = err.Error()
	default:
		note = "the copy that was kept at staging is newer than the records"
	}
	b.commands = &replay.Commands{After: b.index}
	return note, copyFile(b.path(fileNow), b.path(fileStaged))
}

func indexOf(path string) (index uint64, err error) {
	err = onCopy(path, func(c *replay.Copy) error {
		index, err = c.Index()
		return err
	})
	return index, err
}

// copyFile copies in the kernel, which shares the blocks where it can.
func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}
