package simulation

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// The methods in this file give a process access to the records and to the other members.

var (
	errDown     = errors.New("connection refused")
	errNoLeader = errors.New("no leader")
)

// pause gives a call into the world a deterministic order. It fails if the call is canceled or the process
// has exited.
func (p *process) pause(ctx context.Context, l lane) error {
	if cmp.Or(ctx.Err(), p.ctx.Err()) == nil {
		p.w.clock.pause(p.m.index, l)
	}
	return cmp.Or(ctx.Err(), p.ctx.Err())
}

func (p *process) View(read func(*fsm.View) error) error {
	defer p.w.lock()()
	return read(p.w.records.View())
}

func (p *process) Look() (ledger.Picture, error) { return p.KeptPicture(), nil }

func (p *process) KeptPicture() ledger.Picture {
	defer p.w.lock()()
	return p.w.Picture
}

func (p *process) Jobs() ([]model.Job, error) {
	defer p.w.lock()()
	return p.w.jobs, nil
}

func (p *process) Applied() uint64 {
	defer p.w.lock()()
	return p.w.applied
}

func (p *process) Leading() bool {
	defer p.w.lock()()
	return p.w.leader == p.m
}

func (p *process) Voters() (ids []string) {
	for _, m := range p.w.members[:p.w.voters] {
		ids = append(ids, m.id)
	}
	return ids
}

func (p *process) ReadIndex(context.Context) error {
	defer p.w.lock()()
	if p.w.leader == nil || p.m.cutOff {
		return errNoLeader
	}
	return nil
}

func (p *process) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	if p.w.judge != nil && c.Op == fsm.OpHostsStart { // the short ID of a run is its millisecond
		time.Sleep(time.Millisecond)
	}
	if err := cmp.Or(p.pause(ctx, lanePropose), p.ReadIndex(ctx)); err != nil {
		return fsm.Answer{}, err
	}
	defer p.w.lock()()
	if traced(c.Op) {
		clear(p.noted)
	}
	defer p.w.checkMeant(ctx, p.w.state)
	return fsm.Answer{}, p.w.apply(p.m.id, c)
}

func (p *process) propose(op fsm.Op, body any) error {
	return p.node.Propose(p.ctx, op, body)
}

func (p *process) HandOver(_ context.Context, to string) error {
	defer p.w.lock()()
	for _, m := range p.w.votersUp(p.m) {
		if p.w.leader == p.m && (to == "" || to == m.id) {
			p.w.leader = m
			p.w.note(p.m.id, "hands over to", m.id)
			return nil
		}
	}
	return errDown
}

func (p *process) processOf(id string) *process {
	defer p.w.lock()()
	m := p.w.member(id)
	if m != p.m && (m.cutOff || p.m.cutOff) {
		return nil
	}
	return m.process
}

func (p *process) Ping(_ context.Context, id string) error {
	if p.processOf(id) == nil {
		return errDown
	}
	return nil
}

func (p *process) Call(ctx context.Context, id, path string, in, out any) error {
	if !slices.ContainsFunc(p.w.members, func(m *member) bool { return m.id == id }) { // it was re-imaged
		return errDown
	}
	l := laneCall + lane(p.w.member(id).index)
	if l >= laneSystem {
		l *= 16 * lanes // beyond the lanes of all members
	}
	if err := p.pause(ctx, l); err != nil {
		return err
	}
	to := p.processOf(id)
	if to == nil || id == p.unheard {
		return errDown
	}
	raw, err := to.Answer(ctx, path, in)
	if err := cmp.Or(p.pause(ctx, l), err); err != nil {
		return err
	}
	return json.Unmarshal(raw, out)
}

func (p *process) health(context.Context, json.RawMessage) (any, error) {
	defer p.w.lock()()
	if p.busy {
		return nil, model.Problemf(model.Unavailable, "its loop is busy")
	}
	return peer.Health{Boot: p.self.Boot, Image: p.self.Image, Applied: p.w.applied}, nil
}

func (p *process) InContact(id string) bool { return p.processOf(id) != nil }

func (*process) WaitApplied(context.Context, uint64) error { return nil }
