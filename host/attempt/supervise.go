package attempt

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model/manifest"
)

// tendEvery is how often the supervisor publishes its state, and looks for a request to stop.
const tendEvery = 250 * time.Millisecond

// Supervise runs the commands of a recorded attempt, and writes its result. The end of ctx kills them.
func Supervise(ctx context.Context, root, service, id string) error {
	p := place{records.Service{Root: disk.AbsoluteRoot(root), Name: service}}
	o, err := p.claim(ctx, id)
	if err != nil {
		return err
	}
	if o.Unit == "" {
		syscall.CloseOnExec(aliveDescriptor)
	}
	result, err := p.supervise(ctx, o)
	if err != nil {
		result = notStarted(err)
	}
	return disk.WriteJSON(p.file(resultFile), result)
}

// claim returns the order, unless the attempt has begun before or was reported gone.
func (p place) claim(ctx context.Context, id string) (order, error) {
	unlock, err := p.lock(ctx)
	if err != nil {
		return order{}, err
	}
	defer unlock()
	o, err := disk.ReadJSON[order](p.file(orderFile))
	if err != nil {
		return o, err
	}
	if o.ID != id || disk.Exists(p.file(begunFile)) || disk.Exists(p.file(resultFile)) {
		return o, fmt.Errorf("the attempt %s is over, and does not run again: use `theseus jobs run`", id)
	}
	return o, durable.WriteBytes(p.file(begunFile), 0o600, nil)
}

func (p place) supervise(ctx context.Context, o order) (host.AttemptState, error) {
	c, err := p.commands(ctx, o)
	if err != nil {
		return host.AttemptState{}, err
	}
	out := newOutput(c.stream.Secrets())
	ctx, cancel := context.WithCancel(ctx)
	var tending sync.WaitGroup
	tending.Go(func() { p.tend(ctx, out, cancel) })
	work := c.migrate
	if o.Undo {
		work = c.undo
	} else if o.Checked {
		work = c.run
	}
	if o.BackUp {
		work = withBackup(work, func() error { return p.backUp(ctx, o, out) })
	}
	end := work(func(name, line string, limit time.Duration) shell.Outcome {
		from := out.lineCount()
		o := c.stream.Run(ctx, shell.Command{Name: name, Line: line, Timeout: limit, Output: out, Env: c.env})
		out.endLine()
		if o.Failure != "" {
			o.Failure = out.withCause(o.Failure, from)
		}
		return o
	})
	cancel()
	tending.Wait()
	s := out.state()
	s.Gone = true
	s.Skipped, s.NotRun, s.Failure = end.Skipped, end.NotRun, end.Failure
	return s, nil
}

// commands is a migration with the environment of its commands.
type commands struct {
	migration
	stream instance.Stream
	env    shell.Env
}

func (p place) commands(ctx context.Context, o order) (commands, error) {
	m, tree, err := p.migration(o)
	if err != nil {
		return commands{}, err
	}
	own := tree.Manifest
	c := commands{migration: migration{Migration: m, ownCheck: own.Commands[manifest.Check], checkLimit: own.Timeout}}
	if o.Backup != "" {
		dir, err := deploy.BackupForUndo(p.Service, o.Backup)
		if err != nil {
			return c, err
		}
		c.env = append(c.env, "THESEUS_BACKUP="+dir)
	}
	adoption, err := p.ReadFinished()
	if err != nil {
		return c, err
	}
	runner, err := instance.NewRunner(p.Service, adoption.RunAs, o.Member)
	if err != nil {
		return c, err
	}
	c.stream, err = runner.Stream(ctx, tree)
	return c, err
}

// tend publishes the output until ctx ends, and calls stop when an operator asks for that.
func (p place) tend(ctx context.Context, out *output, stop func()) {
	for published := int64(0); sleep.For(ctx, tendEvery); {
		if disk.Exists(p.file(stopFile)) {
			stop()
		}
		if out.lineCount() == published {
			continue
		}
		// A full disk must not end the migration. The next pass tries again.
		if s := out.state(); p.publish(s) == nil {
			published = s.Count
		}
	}
}

func (p place) publish(s host.AttemptState) error {
	raw, err := json.Marshal(s)
	if err != nil {
		return err
	}
	next := p.file(stateFile + ".new")
	if err := os.WriteFile(next, raw, 0o600); err != nil {
		return err
	}
	return os.Rename(next, p.file(stateFile))
}
