package membership

import (
	"context"
	"errors"
	"slices"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Run removes the records of members that are gone, each time that this member begins to
// lead, until ctx is over.
func (ms *Members) Run(ctx context.Context) {
	for last := uint64(0); ; {
		changed := ms.Raft.Leadership()
		if term, leading := ms.Raft.LeadingTerm(); leading && term != last {
			last = term
			ms.forgetGone(ctx)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// forgetGone removes the records of members that Raft's configuration does not
// know: the leader before died in the middle of a removal, or the configuration
// was replaced by a peers file.
func (ms *Members) forgetGone(ctx context.Context) {
	var members []model.Member
	err := ms.Store.View(func(v *fsm.View) (err error) {
		members, err = v.Members()
		return err
	})
	if err != nil {
		ms.Log.Warn("could not look for members that were removed", "error", err)
		return
	}
	servers := ms.Raft.Servers() // after the records: a newcomer is in the configuration first
	for _, m := range members {
		if slices.ContainsFunc(servers, func(s consensus.Server) bool { return s.ID == m.ID }) {
			continue
		}
		ms.Log.Info("could not delete the record of a removed member", "member", m.Name, "id", m.ID)
		if err := ms.forget(ctx, m); err != nil {
			ms.Log.Warn("could not delete the record of a removed member", "member", m.Name, "error", err)
		}
	}
}

// forget removes a member's record. Nobody has removed one that a peers file leaves out: it
// may have lost its log only, and is added again when it asks for that.
func (ms *Members) forget(ctx context.Context, m model.Member) error {
	ctx, cancel := context.WithTimeout(ctx, ms.Router.Limit())
	defer cancel()
	lost, key := false, ""
	err := ms.Store.View(func(v *fsm.View) error {
		c, err := v.Cluster()
		_, removal := v.Removal(m.ID)
		e, enrolment := v.Enrolment(m.ID)
		passing := errors.Is(enrolment, fsm.ErrNotFound) || e.Token != "" // that ends with the token
		lost = errors.Is(removal, fsm.ErrNotFound) && passing && fsm.Gate(fsm.OpMemberEnrol, c) == nil
		key = e.Key
		return err
	})
	if err == nil && lost {
		_, err = ms.Commits.Propose(ctx, fsm.New(fsm.OpMemberEnrol, fsm.MemberEnrol{Enrolment: model.Enrolment{
			ID: m.ID, Name: m.Name, Raft: m.Raft, Incarnation: m.Incarnation, Key: key}}))
	}
	if err == nil {
		_, err = ms.Commits.Propose(ctx, fsm.New(fsm.OpMemberRemove, fsm.MemberRemove{ID: m.ID}))
	}
	return err
}
