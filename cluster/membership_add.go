package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// addMember makes an applicant a member. It runs on the leader and is idempotent. The member gets its vote only after it has
// caught up, so it never delays commits. An observer gets no vote.
func (n *Node) addMember(ctx context.Context, a application) error {
	release, err := n.lockChanges(ctx)
	if err != nil {
		return err
	}
	defer release()
	m, err := n.withRole(a)
	if err != nil {
		return err
	}
	if err := n.move(ctx, m); err != nil {
		return err
	}
	if n.isMember(m) {
		return nil
	}
	if err := n.checkJoiner(ctx, m); err != nil {
		return err
	}
	if err := n.raft.Add(ctx, fmt.Sprintf("add %s without a vote", m.Name), consensus.Server{ID: m.ID, Address: m.Raft}); err != nil {
		return err
	}
	if err := n.awaitMember(ctx, m.ID); err != nil {
		return fmt.Errorf("wait until %s has caught up: %v", m.Name, err) // %v, so that this is not mistaken for an unreachable leader
	}
	if err := n.putOnRecord(ctx, m); err != nil {
		return err
	}
	if !m.Observer {
		if err := n.entrust(ctx, m.ID); err != nil {
			n.Log.Warn("a new member gets the API's CA key once it is a voter", "member", m.Name, "error", err)
		}
		if err := n.raft.Add(ctx, fmt.Sprintf("give %s a vote", m.Name), consensus.Server{ID: m.ID, Address: m.Raft, Voter: true}); err != nil {
			return err
		}
	}
	n.Log.Info("member joined", "name", m.Name, "id", m.ID, "raft", m.Raft, "observer", m.Observer)
	return nil
}

// checkJoiner returns an error if m cannot join. It repeats the checks made at enrolment, because the
// enrolment may be old.
func (n *Node) checkJoiner(ctx context.Context, m model.Member) error {
	var record model.Cluster
	err := n.Store.View(func(v *fsm.View) (err error) {
		if record, err = v.Cluster(); err != nil {
			return err
		}
		return errors.Join(frozenFor(v, m), checkUnique(v, m, ""), n.checkEnrolled(v, m), n.checkVersion(m, record))
	})
	if err != nil {
		return err
	}
	return n.checkLevel(ctx, m, record)
}

// isMember reports whether m is already a member with the requested address and role.
func (n *Node) isMember(m model.Member) bool {
	s, there := n.raft.Server(m.ID)
	if !there || s.Address != m.Raft {
		return false
	}
	if !m.Observer {
		return s.Voter
	}
	_, err := n.recordOf(m.ID)
	return err == nil
}

// putOnRecord records a new member. If an upgrade has started in the meantime, its plan is fixed, so the
// member is removed again and gets an error (S21).
func (n *Node) putOnRecord(ctx context.Context, m model.Member) error {
	a, err := n.Propose(ctx, fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: m}))
	if err == nil {
		err = a.Err()
	}
	if !errors.Is(err, fsm.ErrConflict) {
		if err != nil {
			return fmt.Errorf("save the record of member %s: %w", m.Name, err)
		}
		return nil
	}
	if err := n.raft.Remove(ctx, fmt.Sprintf("undo adding %s", m.Name), m.ID); err != nil {
		return err
	}
	if err := n.Store.View(membershipFrozen); err != nil {
		return err
	}
	return model.Problemf(model.Conflict, "join: an upgrade was in progress: try again")
}

// answerJoin forwards a join request to the leader.
func (n *Node) answerJoin(ctx context.Context, peer string, a application) error {
	if a.Member.ID != peer {
		return model.Problemf(model.Forbidden, "join: %s cannot join on behalf of %s", peer, a.Member.ID)
	}
	if err := n.checkSelfIsMember(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinLimit)
	defer cancel()
	return n.router.write(ctx, "join", func(ctx context.Context, leader string) error {
		return a.send(ctx, n.calls, leader, pathAdd)
	})
}

// checkSelfIsMember returns an error if this member has not joined yet or was removed. The leader would
// reject its calls, and the joiner would wait until it timed out.
func (n *Node) checkSelfIsMember() error {
	switch {
	case len(n.raft.Servers()) == 0:
		return model.Problemf(model.Unavailable, "join: %s itself has not joined yet: ask another member", n.Self.Name)
	case n.Removed():
		return model.Problemf(model.Unavailable, "join: %s itself was removed from the cluster: ask another member", n.Self.Name)
	}
	return nil
}

func (n *Node) answerAdd(ctx context.Context, _ string, a application) error {
	if !n.raft.Leading() {
		return n.raft.NotLeader()
	}
	err := n.addMember(ctx, a)
	if err != nil && !n.raft.Leading() {
		return n.raft.NotLeader() // the request is retried on the new leader, which decides whether to refuse it
	}
	return err
}
