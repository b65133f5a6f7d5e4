package membership

import (
	"context"
	"errors"
	"fmt"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/internal/strictjson"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// add makes m a member, on the leader: first without a vote, until it has
// caught up, so that it never holds up the cluster; an observer stays so. It may
// be called again.
func (ms *Members) add(ctx context.Context, m model.Member) error {
	release, err := ms.oneChange(ctx)
	if err != nil {
		return err
	}
	defer release()
	if err := ms.move(ctx, m); err != nil {
		return err
	}
	if ms.isMember(m) {
		return nil
	}
	if err := ms.welcome(ctx, m); err != nil {
		return err
	}
	if err := ms.Raft.Add(ctx, fmt.Sprintf("add %s without a vote", m.Name), consensus.Server{ID: m.ID, Address: m.Raft}); err != nil {
		return err
	}
	if err := ms.Commits.AwaitMember(ctx, m.ID); err != nil {
		return fmt.Errorf("wait until %s has caught up: %v", m.Name, err) // not the leader's failure to answer
	}
	if err := ms.PutOnRecord(ctx, m); err != nil {
		return err
	}
	if !m.Observer {
		if err := ms.Entrust(ctx, m.ID); err != nil {
			ms.Log.Warn("a new member gets the API's CA key once it is a voter", "member", m.Name, "error", err)
		}
		if err := ms.Raft.Add(ctx, fmt.Sprintf("give %s a vote", m.Name), consensus.Server{ID: m.ID, Address: m.Raft, Voter: true}); err != nil {
			return err
		}
	}
	ms.Log.Info("member joined", "member", m.Name, "id", m.ID, "raft", m.Raft, "observer", m.Observer)
	return nil
}

// welcome is why m cannot become a member, or nil. What it was told when it
// enrolled may have been long ago.
func (ms *Members) welcome(ctx context.Context, m model.Member) error {
	var record model.Cluster
	err := ms.Store.View(func(v *fsm.View) (err error) {
		if record, err = v.Cluster(); err != nil {
			return err
		}
		return errors.Join(frozenFor(v, m), taken(v, m), ms.enrolled(v, m, record), ms.suits(m, record))
	})
	if err != nil {
		return err
	}
	return ms.legible(ctx, m, record)
}

// isMember reports whether m is one already, as it wants to be.
func (ms *Members) isMember(m model.Member) bool {
	s, there := ms.Raft.Server(m.ID)
	if !there || s.Address != m.Raft {
		return false
	}
	if !m.Observer {
		return s.Voter
	}
	return ms.Store.View(func(v *fsm.View) error {
		_, err := v.Member(m.ID)
		return err
	}) == nil
}

// PutOnRecord records a newcomer. An upgrade may have been started since it was
// let in, and its plan is made: then it is taken out again and told why (S21).
func (ms *Members) PutOnRecord(ctx context.Context, m model.Member) error {
	a, err := ms.Commits.Propose(ctx, fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: m}))
	if err == nil {
		err = a.Err()
	}
	if !errors.Is(err, fsm.ErrConflict) {
		if err != nil {
			return fmt.Errorf("record member %s: %w", m.Name, err)
		}
		return nil
	}
	if err := ms.Raft.Remove(ctx, fmt.Sprintf("remove %s again", m.Name), m.ID); err != nil {
		return err
	}
	if err := ms.Store.View(Frozen); err != nil {
		return err
	}
	return model.Problemf(model.Conflict, "join: an upgrade was in progress: try again")
}

// answerJoin passes a joiner's wish on to the leader.
func (ms *Members) answerJoin(ctx context.Context, peer string, body []byte) (any, error) {
	m, err := readJoiner(body)
	if err != nil {
		return nil, err
	}
	if m.ID != peer {
		return nil, model.Problemf(model.Forbidden, "join: %s asks for %s", peer, m.ID)
	}
	if err := ms.belongs(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, JoinLimit)
	defer cancel()
	return struct{}{}, ms.Router.Through(ctx, "join", func(ctx context.Context, leader string) error {
		return ms.Calls.Call(ctx, leader, pathAdd, m, nil)
	})
}

// belongs refuses for a member that is none, not yet or not any more: no leader listens to it, and
// who joins would wait for that until it gives up.
func (ms *Members) belongs() error {
	switch {
	case len(ms.Raft.Servers()) == 0:
		return model.Problemf(model.Unavailable, "join: %s has not joined yet itself: ask another member", ms.Self.Name)
	case ms.Health.Removed():
		return model.Problemf(model.Unavailable, "join: %s was removed from the cluster itself: ask another member", ms.Self.Name)
	}
	return nil
}

func (ms *Members) answerAdd(ctx context.Context, _ string, body []byte) (any, error) {
	m, err := readJoiner(body)
	if err != nil {
		return nil, err
	}
	if !ms.Raft.Leading() {
		return nil, ms.Raft.NotLeader()
	}
	if err = ms.add(ctx, m); err != nil && !ms.Raft.Leading() {
		return nil, ms.Raft.NotLeader() // who leads now goes on, and has the last word on a refusal
	}
	return struct{}{}, err
}

func readJoiner(body []byte) (m model.Member, err error) {
	if err = strictjson.Decode(body, &m); err != nil {
		err = model.Problemf(model.Malformed, "join: read the joiner: %w", err)
	}
	return m, err
}
