package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// SetRole gives a member, by ID or name, a vote or takes it away. A leader hands over first. Repeating the call
// completes a change that was interrupted.
func (ms *Members) SetRole(ctx context.Context, member string, observer bool) error {
	ctx, cancel := context.WithTimeout(ctx, changeLimit)
	defer cancel()
	if err := ms.Commits.ReadIndex(ctx); err != nil {
		return err
	}
	id, err := ms.resolve(member)
	if err != nil {
		return err
	}
	c := fsm.MemberRole{ID: id, Observer: observer}
	if changes, err := ms.checkRole(ctx, c); err != nil || !changes {
		return err
	}
	role := "a voter"
	if observer {
		role = "an observer"
	}
	if err := ms.Commits.Note(ctx, model.AuditAdmin, fmt.Sprintf("asked for member %s (%s) to become %s", member, id, role)); err != nil {
		return err
	}
	if leader, _ := ms.Raft.Leader(); leader == id && observer {
		if err := ms.HandOver(ctx, ""); err != nil {
			return fmt.Errorf("take the leader's vote: %w", err)
		}
	}
	return ms.askForRole(ctx, c)
}

// voteAgrees reports whether Raft's configuration already has the member in that role.
func (ms *Members) voteAgrees(c fsm.MemberRole) bool {
	s, there := ms.Raft.Server(c.ID)
	return there && s.Voter != c.Observer
}

func (ms *Members) askForRole(ctx context.Context, c fsm.MemberRole) error {
	return ms.Router.Through(ctx, "change a member's role", func(ctx context.Context, leader string) error {
		return ms.Calls.Call(ctx, leader, pathRole, c, nil)
	})
}

// checkRole returns an error if a change of role is not safe now. changes is false if the member has that role.
func (ms *Members) checkRole(ctx context.Context, c fsm.MemberRole) (changes bool, err error) {
	m, err := ms.recordOf(c.ID)
	s, there := ms.Raft.Server(c.ID)
	if !there || errors.Is(err, fsm.ErrNotFound) {
		return false, model.Problemf(model.Conflict, "member %s is joining or being removed: wait until that has ended", c.ID)
	}
	if err != nil || m.Observer == c.Observer && s.Voter != c.Observer {
		return false, err
	}
	if err := ms.Store.View(rolesFrozen); err != nil {
		return false, err
	}
	alive := ms.Health.Alive(ctx)
	voters := slices.DeleteFunc(ms.Raft.Voters(), func(id string) bool { return id == c.ID })
	if !c.Observer {
		voters = append(voters, c.ID)
	}
	up := slices.DeleteFunc(slices.Clone(voters), func(id string) bool { return !slices.Contains(alive, id) })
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
	cluster, err := v.Cluster()
	if err != nil {
		return err
	}
	if fsm.Gate(fsm.OpMemberRole, cluster) != nil {
		return model.Problemf(model.Refused, "roles cannot be changed at protocol level %d: complete an upgrade of every member to this release",
			cluster.Level)
	}
	leases, err := v.Leases()
	if err != nil {
		return err
	}
	if len(leases) > 0 {
		return model.Problemf(model.Conflict, "roles cannot be changed while %s: wait until no host is out", leases[0])
	}
	return MembershipFrozen(v)
}

func (ms *Members) answerRole(ctx context.Context, _ string, body []byte) (any, error) {
	var c fsm.MemberRole
	if err := strictjson.Decode(body, &c); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the change of role: %w", err)
	}
	return struct{}{}, ms.setRoleHere(ctx, c)
}

func (ms *Members) setRoleHere(ctx context.Context, c fsm.MemberRole) error {
	if !ms.Raft.Leading() {
		return ms.Raft.NotLeader()
	}
	if c.Observer && c.ID == ms.Self.ID {
		return model.Problemf(model.Conflict, "%s has become the leader meanwhile: try again", ms.Self.Name)
	}
	release, err := ms.lockChanges(ctx)
	if err != nil {
		return err
	}
	defer release()
	if changes, err := ms.checkRole(ctx, c); err != nil || !changes {
		return err
	}
	if ms.voteAgrees(c) {
		return ms.recordRole(ctx, c)
	}
	if !c.Observer {
		return ms.promote(ctx, c.ID)
	}
	if err := ms.recordRole(ctx, c); err != nil {
		return err
	}
	return ms.Raft.Demote(ctx, "remove the vote of "+c.ID, c.ID)
}

// promote gives an observer a vote once it has caught up, and has the keys of a voter.
func (ms *Members) promote(ctx context.Context, id string) error {
	if err := ms.Commits.AwaitMember(ctx, id); err != nil {
		return model.Problemf(model.Conflict, "the member has not caught up (%v): see `theseus system ha peers`, and try again", err)
	}
	if err := ms.Entrust(ctx, id); err != nil {
		return fmt.Errorf("give the member the key of the API's CA: %w", err)
	}
	if err := ms.recordRole(ctx, fsm.MemberRole{ID: id}); err != nil {
		return err
	}
	s, _ := ms.Raft.Server(id)
	s.Voter = true
	return ms.Raft.Add(ctx, "give "+id+" a vote", s)
}

func (ms *Members) recordRole(ctx context.Context, c fsm.MemberRole) error {
	a, err := ms.Commits.Propose(ctx, fsm.New(fsm.OpMemberRole, c))
	if err != nil {
		return err
	}
	if errors.Is(a.Err(), fsm.ErrConflict) {
		return model.Problemf(model.Conflict, "a host has been taken out meanwhile: see `theseus host list`, and try again when it is back")
	}
	return a.Err()
}
