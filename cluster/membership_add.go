package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// add makes an applicant a member. It runs on the leader and is idempotent. The member gets its vote only after it has
// caught up, so it never delays commits. An observer gets no vote.
func (ms *Members) add(ctx context.Context, a application) error {
	release, err := ms.lockChanges(ctx)
	if err != nil {
		return err
	}
	defer release()
	m, err := ms.withRole(a)
	if err != nil {
		return err
	}
	if err := ms.move(ctx, m); err != nil {
		return err
	}
	if ms.isMember(m) {
		return nil
	}
	if err := ms.checkJoiner(ctx, m); err != nil {
		return err
	}
	if err := ms.Raft.Add(ctx, fmt.Sprintf("add %s without a vote", m.Name), consensus.Server{ID: m.ID, Address: m.Raft}); err != nil {
		return err
	}
	if err := ms.Commits.AwaitMember(ctx, m.ID); err != nil {
		return fmt.Errorf("wait until %s has caught up: %v", m.Name, err) // %v, so that this is not mistaken for an unreachable leader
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
	ms.Log.Info("member joined", "name", m.Name, "id", m.ID, "raft", m.Raft, "observer", m.Observer)
	return nil
}

// checkJoiner returns an error if m cannot join. It repeats the checks made at enrolment, because the
// enrolment may be old.
func (ms *Members) checkJoiner(ctx context.Context, m model.Member) error {
	var record model.Cluster
	err := ms.Store.View(func(v *fsm.View) (err error) {
		if record, err = v.Cluster(); err != nil {
			return err
		}
		return errors.Join(frozenFor(v, m), checkUnique(v, m, ""), ms.checkEnrolled(v, m, record), ms.checkVersion(m, record))
	})
	if err != nil {
		return err
	}
	return ms.checkLevel(ctx, m, record)
}

// isMember reports whether m is already a member with the requested address and role.
func (ms *Members) isMember(m model.Member) bool {
	s, there := ms.Raft.Server(m.ID)
	if !there || s.Address != m.Raft {
		return false
	}
	if !m.Observer {
		return s.Voter
	}
	_, err := ms.recordOf(m.ID)
	return err == nil
}

// PutOnRecord records a new member. If an upgrade has started in the meantime, its plan is fixed, so the
// member is removed again and gets an error (S21).
func (ms *Members) PutOnRecord(ctx context.Context, m model.Member) error {
	a, err := ms.Commits.Propose(ctx, fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: m}))
	if err == nil {
		err = a.Err()
	}
	if !errors.Is(err, fsm.ErrConflict) {
		if err != nil {
			return fmt.Errorf("save the record of member %s: %w", m.Name, err)
		}
		return nil
	}
	if err := ms.Raft.Remove(ctx, fmt.Sprintf("undo adding %s", m.Name), m.ID); err != nil {
		return err
	}
	if err := ms.Store.View(MembershipFrozen); err != nil {
		return err
	}
	return model.Problemf(model.Conflict, "join: an upgrade was in progress: try again")
}

// answerJoin forwards a join request to the leader.
func (ms *Members) answerJoin(ctx context.Context, peer string, a application) error {
	if a.Member.ID != peer {
		return model.Problemf(model.Forbidden, "join: %s cannot join on behalf of %s", peer, a.Member.ID)
	}
	if err := ms.checkSelfIsMember(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, JoinLimit)
	defer cancel()
	return ms.Router.Through(ctx, "join", func(ctx context.Context, leader string) error {
		return a.send(ctx, ms.Calls, leader, pathAdd)
	})
}

// checkSelfIsMember returns an error if this member has not joined yet or was removed. The leader would
// reject its calls, and the joiner would wait until it timed out.
func (ms *Members) checkSelfIsMember() error {
	switch {
	case len(ms.Raft.Servers()) == 0:
		return model.Problemf(model.Unavailable, "join: %s itself has not joined yet: ask another member", ms.Self.Name)
	case ms.Health.Removed():
		return model.Problemf(model.Unavailable, "join: %s itself was removed from the cluster: ask another member", ms.Self.Name)
	}
	return nil
}

func (ms *Members) answerAdd(ctx context.Context, _ string, a application) error {
	if !ms.Raft.Leading() {
		return ms.Raft.NotLeader()
	}
	err := ms.add(ctx, a)
	if err != nil && !ms.Raft.Leading() {
		return ms.Raft.NotLeader() // the request is retried on the new leader, which decides whether to refuse it
	}
	return err
}
