package self

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

const (
	pathWrite = "/upgrade/canary/write"
	pathRead  = "/upgrade/canary/read"
)

// Write writes the canary record through a member.
func (p *Canary) Write(ctx context.Context, member string, c model.Canary) error {
	return p.ask(ctx, member, pathWrite, c, nil)
}

// Read reads the last canary record through a member, with a consistent read.
func (p *Canary) Read(ctx context.Context, member string) (c model.Canary, err error) {
	err = p.ask(ctx, member, pathRead, struct{}{}, &c)
	return c, err
}

// writeThrough writes through member and reads through another one. The write counts as lost only if the
// read returns the previous value. Any other value may come from a former leader's later write.
func (p *Canary) writeThrough(ctx context.Context, on ledger.Picture, up *model.Upgrade, member string) (findings []string, err error) {
	c, through := model.Canary{Member: member, Nonce: rand.Text()}, on.Members[member].Name
	_, before, err := p.readElsewhere(ctx, on, up, member)
	if err != nil {
		return nil, fmt.Errorf("read before the write through %s: %w", through, err)
	}
	if err := p.Write(ctx, member, c); err != nil {
		return nil, fmt.Errorf("write through %s: %w", through, err)
	}
	reader, after, err := p.readElsewhere(ctx, on, up, member)
	if err != nil {
		return nil, fmt.Errorf("read back the write through %s: %w", through, err)
	}
	switch after {
	case c:
		return nil, nil
	case before:
		return []string{fmt.Sprintf("%s acknowledged a write that cannot be read through %s: its writes are lost", through, on.Members[reader].Name)}, nil
	}
	return nil, fmt.Errorf("read back the write through %s: a concurrent write replaced it", through)
}

// readElsewhere reads through the other member that answers first, or through the canary if it is alone.
func (p *Canary) readElsewhere(ctx context.Context, on ledger.Picture, up *model.Upgrade,
	canary string) (reader string, c model.Canary, err error) {
	type answer struct {
		from string
		read model.Canary
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	readerIDs := readers(up, canary)
	answers := make(chan answer, len(readerIDs))
	for _, id := range readerIDs {
		go func() {
			a := answer{from: id}
			a.read, a.err = p.Read(ctx, id)
			answers <- a
		}()
	}
	var errs []error
	for range readerIDs {
		a := <-answers
		if a.err == nil {
			return a.from, a.read, nil
		}
		errs = append(errs, fmt.Errorf("through %s: %w", on.Members[a.from].Name, a.err))
	}
	return "", c, errors.Join(errs...)
}

// passedNote returns the transcript note for a canary that passed. compared is whether its API was compared.
func passedNote(on ledger.Picture, up *model.Upgrade, canary string, compared bool) string {
	passed := on.Members[canary].Name + ": canary passed: write, remote read"
	if readers(up, canary)[0] == canary {
		passed = on.Members[canary].Name + ": canary passed: write, read"
	}
	if !compared {
		return passed + "; its API was not compared, since no member runs the previous version"
	}
	return passed + ", API compatibility"
}

// readers returns the members to read through: all participants except the canary, or the canary if it is
// alone.
func readers(up *model.Upgrade, canary string) (ids []string) {
	for _, row := range up.Members {
		if rollout.Included(row) && row.ID != canary {
			ids = append(ids, row.ID)
		}
	}
	if len(ids) == 0 {
		return []string{canary}
	}
	return ids
}

func (p *Canary) answerWrite(ctx context.Context, in json.RawMessage) (any, error) {
	var c model.Canary
	if err := json.Unmarshal(in, &c); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the request: %v", err)
	}
	a, err := p.Cluster.Propose(ctx, fsm.New(fsm.OpCanaryWrite, fsm.CanaryWrite{Canary: c}))
	if err == nil {
		err = a.Err()
	}
	return struct{}{}, err
}

func (p *Canary) answerRead(ctx context.Context, _ json.RawMessage) (any, error) {
	if err := p.Cluster.ReadIndex(ctx); err != nil {
		return nil, err
	}
	var c model.Canary
	err := p.Records.View(func(v *fsm.View) (err error) {
		c, _, err = v.Canary()
		return err
	})
	return c, err
}
