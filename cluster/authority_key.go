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
func (a *Authority) putKey(ctx context.Context) error {
	key := a.Keys.MemberKey()
	if _, there := a.Raft.Server(a.Self.ID); !there || key == "" {
		return nil
	}
	var e model.Enrolment
	known := false
	err := a.Store.View(func(v *fsm.View) error {
		c, err := v.Cluster()
		if err != nil {
			return err
		}
		e, err = v.Enrolment(a.Self.ID)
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
	answer, err := a.Commits.Propose(ctx, fsm.New(fsm.OpMemberEnrol, fsm.MemberEnrol{Enrolment: model.Enrolment{
		ID: a.Self.ID, Name: a.Self.Name, Raft: a.Self.Raft, Incarnation: a.Self.Incarnation, Key: key, Token: e.Token}}))
	if err = errors.Join(err, answer.Err()); err != nil {
		return fmt.Errorf("record this member's key: %w", err)
	}
	return nil
}
