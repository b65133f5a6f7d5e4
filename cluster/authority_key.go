package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// putKey adds this member's public key to the records if it is missing, which happens if the member joined at
// a protocol level that did not record keys. Other members reject a member whose key differs from the
// recorded one.
func (n *Node) putKey(ctx context.Context) error {
	key := n.Keys.MemberKey()
	if _, there := n.raft.Server(n.Self.ID); !there || key == "" {
		return nil
	}
	var e model.Enrolment
	known := false
	err := n.Store.View(func(v *fsm.View) error {
		c, err := v.Cluster()
		if err != nil {
			return err
		}
		e, err = v.Enrolment(n.Self.ID)
		known = e.Key == key || fsm.Gate(fsm.OpMemberEnrol, c) != nil
		if errors.Is(err, fsm.ErrNotFound) {
			return nil
		}
		return err
	})
	if errors.Is(err, fsm.ErrNotFound) || known {
		return nil
	}
	if err != nil {
		return err
	}
	answer, err := n.Propose(ctx, fsm.New(fsm.OpMemberEnrol, fsm.MemberEnrol{Enrolment: model.Enrolment{
		ID: n.Self.ID, Name: n.Self.Name, Raft: n.Self.Raft, Incarnation: n.Self.Incarnation, Key: key, Token: e.Token}}))
	if err = errors.Join(err, answer.Err()); err != nil {
		return fmt.Errorf("record this member's key: %w", err)
	}
	return nil
}
