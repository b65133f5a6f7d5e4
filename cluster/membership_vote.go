package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// SetRole gives a member, by ID or name, a vote or takes it away. A leader hands over first. Repeating the call
// completes a change that was interrupted.
func (n *Node) SetRole(ctx context.Context, member string, observer bool) error {
	ctx, cancel := context.WithTimeout(ctx, changeLimit)
	defer cancel()
	if err := n.ReadIndex(ctx); err != nil {
		return err
	}
	id, err := n.resolve(member)
	if err != nil {
		return err
	}
	c := fsm.MemberRole{ID: id, Observer: observer}
	if changes, err := n.checkRole(ctx, c); err != nil || !changes {
		return err
	}
	role := "a voter"
	if observer {
		role = "an observer"
	}
	if err := n.Note(ctx, model.AuditAdmin, fmt.Sprintf("asked for member %s (%s) to become %s", member, id, role)); err != nil {
		return err
	}
	if leader, _ := n.raft.Leader(); leader == id && observer {
		if err := n.HandOver(ctx, ""); err != nil {
			return fmt.Errorf("take the leader's vote: %w", err)
		}
	}
	return n.askForRole(ctx, c)
}

// voteAgrees reports whether Raft's configuration already has the member in that role.
func (n *Node) voteAgrees(c fsm.MemberRole) bool {
	s, there := n.raft.Server(c.ID)
	return there && s.Voter != c.Observer
}

func (n *Node) askForRole(ctx context.Context, c fsm.MemberRole) error {
	return n.callLeader(ctx, "change a member's role", pathRole, c, nil)
}

// checkRole returns an error if a change of role is not safe now. changes is false if the member has that role.
func (n *Node) checkRole(ctx context.Context, c fsm.MemberRole) (changes bool, err error) {
	m, err := n.recordOf(c.ID)
	s, there := n.raft.Server(c.ID)
	if !there || errors.Is(err, fsm.ErrNotFound) {
		return false, model.Problemf(model.Conflict, "member %s is joining or being removed: wait until that has ended", c.ID)
	}
	if err != nil || m.Observer == c.Observer && s.Voter != c.Observer {
		return false, err
	}
	if err := n.Store.View(rolesFrozen); err != nil {
		return false, err
	}
	alive := n.alive(ctx)
	voters := slices.DeleteFunc(n.raft.Voters(), func(id string) bool { return id == c.ID })
	if !c.Observer {
		voters = append(voters, c.ID)
	}
	up := lists.Without(voters, func(id string) bool { return !slices.Contains(alive, id) })
	switch {
	case len(voters) == 0:
		return false, model.Problemf(model.Conflict, "%s is the only voter: make another member a voter first", m.Name)
	case !c.Observer && !slices.Contains(up, c.ID):
		return false, model.Problemf(model.Conflict, "%s does not answer, so its vote would weaken the quorum: start it first", m.Name)
	case len(up) <= len(voters)/2:
		return false, model.Problemf(model.Conflict, "of the %d voters after that change only %d answer, too few for a quorum: "+
			"start the others first, or make those observers", len(voters), len(up))
	}
	return true, nil
}

func rolesFrozen(v *fsm.View) error {
	leases, err := v.Leases()
	if err != nil {
		return err
	}
	if len(leases) > 0 {
		return model.Problemf(model.Conflict, "roles cannot be changed while %s: wait until no host is out", leases[0])
	}
	return membershipFrozen(v)
}

func (n *Node) answerRole(ctx context.Context, _ string, c fsm.MemberRole) (any, error) {
	return struct{}{}, n.setRoleHere(ctx, c)
}

func (n *Node) setRoleHere(ctx context.Context, c fsm.MemberRole) error {
	if !n.raft.Leading() {
		return n.raft.NotLeader()
	}
	if c.Observer && c.ID == n.Self.ID {
		return model.Problemf(model.Conflict, "%s has become the leader meanwhile: try again", n.Self.Name)
	}
	release, err := n.lockChanges(ctx)
	if err != nil {
		return err
	}
	defer release()
	if changes, err := n.checkRole(ctx, c); err != nil || !changes {
		return err
	}
	if n.voteAgrees(c) {
		return n.recordRole(ctx, c)
	}
	if !c.Observer {
		return n.promote(ctx, c.ID)
	}
	if err := n.recordRole(ctx, c); err != nil {
		return err
	}
	return n.raft.Demote(ctx, "remove the vote of "+c.ID, c.ID)
}

// promote gives an observer a vote once it has caught up, and has the keys of a voter.
func (n *Node) promote(ctx context.Context, id string) error {
	if err := n.awaitMember(ctx, id); err != nil {
		return model.Problemf(model.Conflict, "the member has not caught up (%v): see `theseus system ha peers`, and try again", err)
	}
	if err := n.entrust(ctx, id); err != nil {
		return fmt.Errorf("give the member the key of the API's CA: %w", err)
	}
	if err := n.recordRole(ctx, fsm.MemberRole{ID: id}); err != nil {
		return err
	}
	s, _ := n.raft.Server(id)
	s.Voter = true
	return n.raft.Add(ctx, "give "+id+" a vote", s)
}

func (n *Node) recordRole(ctx context.Context, c fsm.MemberRole) error {
	a, err := n.Propose(ctx, fsm.New(fsm.OpMemberRole, c))
	if err != nil {
		return err
	}
	if errors.Is(a.Err(), fsm.ErrConflict) {
		return model.Problemf(model.Conflict, "a host has been taken out meanwhile: see `theseus host list`, and try again when it is back")
	}
	return a.Err()
}
