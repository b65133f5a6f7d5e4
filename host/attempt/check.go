package attempt

import (
	"context"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/shell"
)

// Check asks whether a migration has work to do, outside an attempt. One without a check command always has.
func Check(ctx context.Context, l records.Local, service, image, migration string) (host.Result, error) {
	p := place{l.Service(service)}
	if err := CheckServiceIdle(ctx, p.Service); err != nil {
		return host.Result{}, err
	}
	c, err := p.commands(ctx, order{Migration: migration, Image: image, Member: l.Member})
	if err != nil {
		return host.Result{Failure: err.Error()}, ctx.Err()
	}
	if c.Check == "" {
		return host.Result{Pending: true, NoCheck: true}, nil
	}
	a := c.ask(func(name, line string, limit time.Duration) shell.Outcome {
		return c.stream.Run(ctx, shell.Command{Name: name, Line: line, Timeout: limit, Env: c.env, Private: true})
	})
	if a.failure == "" || a.pending {
		return host.Result{Pending: a.pending}, nil
	}
	return host.Result{Failure: a.failure}, ctx.Err()
}

// answer is the result of asking the data whether a migration has work to do.
type answer struct {
	failure string // "" if nothing is left to do
	pending bool   // the failure means work; otherwise the data has given no answer
	exited  bool   // the last command has ended with an exit code of its own, so another attempt may follow
}

// ask runs a migration's check. Most tools exit with 1 both for pending work and for a lost connection, and a needless
// run can migrate backwards. So a failure means work only if the manifest's own check then passes, and it fails again.
func (m migration) ask(do execute) answer {
	first := do("check", m.Check, m.checkLimit)
	if first.Failure == "" || !answered(first) {
		return answer{failure: first.Failure}
	}
	if m.ownCheck != "" {
		own := do("the manifest's check", m.ownCheck, m.checkLimit)
		if own.Failure != "" {
			return answer{failure: own.Failure, exited: answered(own)}
		}
	}
	second := do("check", m.Check, m.checkLimit)
	if second.Failure == "" || !answered(second) {
		return answer{failure: second.Failure}
	}
	return answer{failure: second.Failure, pending: true, exited: true}
}

func answered(o shell.Outcome) bool { return !o.NoAnswer && !o.CutOff }
