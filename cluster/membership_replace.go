package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// pathReplace is like pathRemove, but refuses a member that answers.
const pathReplace = "/replace"

// predecessor returns the ID of the member whose place a re-imaged host may take, or "". That member has the joiner's name. It
// also has its address or was announced as down, so that a clone cannot displace a host that merely reboots.
func predecessor(v *fsm.View, m model.Member) (string, error) {
	members, err := v.Members()
	i := slices.IndexFunc(members, func(old model.Member) bool { return old.Name == m.Name })
	returning := slices.ContainsFunc(members, func(old model.Member) bool { return old.ID == m.ID })
	if i < 0 || returning {
		return "", err
	}
	troubles, err := v.Troubles()
	if old := members[i]; old.Raft == m.Raft || troubles.DownSince(old.ID) != "" {
		return old.ID, err
	}
	return "", err
}

func (n *Node) checkSilent(ctx context.Context, id string) error {
	if !slices.Contains(n.alive(ctx), id) {
		return nil
	}
	return model.Problemf(model.Conflict, "join: member %s has this name, and still answers: set another name with --name", id)
}

// replace removes the predecessor of a joiner.
func (n *Node) replace(ctx context.Context, id, name string) error {
	ctx, cancel := context.WithTimeout(ctx, changeLimit)
	defer cancel()
	note := fmt.Sprintf("asked for member %s (%s) to be replaced by a new one with its name", name, id)
	if err := n.Note(ctx, model.AuditAdmin, note); err != nil {
		return err
	}
	err := n.callLeader(ctx, "replace a member", pathReplace, memberRequest{Member: id}, nil)
	if err != nil {
		return err
	}
	return n.ReadIndex(ctx)
}

func (n *Node) answerReplace(ctx context.Context, _ string, r memberRequest) (any, error) {
	if err := n.checkSilent(ctx, r.Member); err != nil { // the leader may reach a member that the asker cannot
		return nil, err
	}
	return struct{}{}, n.removeHere(ctx, r.Member)
}
