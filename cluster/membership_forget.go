package cluster

import (
	"context"
	"errors"
	"slices"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// forgetRemoved deletes the records of removed members whenever this member becomes the leader, until ctx is done.
func (n *Node) forgetRemoved(ctx context.Context) {
	for last := uint64(0); ; {
		changed := n.raft.Leadership()
		if term, leading := n.raft.LeadingTerm(); leading && term != last {
			last = term
			n.forgetGone(ctx)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// forgetGone deletes the records of members that are not in Raft's configuration. Such records are left
// behind if the previous leader died during a removal, or if a peers file replaced the configuration.
func (n *Node) forgetGone(ctx context.Context) {
	members, err := fsm.Read(n.Store, (*fsm.View).Members)
	if err != nil {
		n.Log.Warn("could not check for removed members", "error", err)
		return
	}
	servers := n.raft.Servers() // read after the records, because a joiner enters the configuration first
	for _, m := range members {
		if slices.ContainsFunc(servers, func(s consensus.Server) bool { return s.ID == m.ID }) {
			continue
		}
		n.Log.Info("deleting the record of a removed member", "member", m.Name, "id", m.ID)
		if err := n.forget(ctx, m); err != nil {
			n.Log.Warn("could not delete the record of a removed member", "member", m.Name, "error", err)
		}
	}
}

// forget deletes a member's record. A member omitted from a peers file keeps its enrolment: it may only have
// lost its log, and can ask to be added again.
func (n *Node) forget(ctx context.Context, m model.Member) error {
	ctx, cancel := context.WithTimeout(ctx, n.router.limit())
	defer cancel()
	lost, key := false, ""
	err := n.Store.View(func(v *fsm.View) error {
		c, err := v.Cluster()
		_, removal := v.Removal(m.ID)
		e, enrolment := v.Enrolment(m.ID)
		temporary := errors.Is(enrolment, fsm.ErrNotFound) || e.Token != "" // an enrolment that has a join token is deleted together with that token
		lost = errors.Is(removal, fsm.ErrNotFound) && temporary && fsm.Gate(fsm.OpMemberEnrol, c) == nil
		key = e.Key
		return err
	})
	if err == nil && lost {
		_, err = n.Propose(ctx, fsm.New(fsm.OpMemberEnrol, fsm.MemberEnrol{Enrolment: model.Enrolment{
			ID: m.ID, Name: m.Name, Raft: m.Raft, Incarnation: m.Incarnation, Key: key}}))
	}
	if err == nil {
		_, err = n.Propose(ctx, fsm.New(fsm.OpMemberRemove, fsm.MemberRemove{ID: m.ID}))
	}
	return err
}
