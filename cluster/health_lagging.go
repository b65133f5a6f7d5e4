package cluster

import (
	"context"
	"errors"

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
)

// answerLagging reports which members are not appending entries. Only the leader knows that.
func (n *Node) answerLagging(ctx context.Context, _ string, q model.ReplicationQuestion) (any, error) {
	if q.Forwarded {
		return n.lagging(ctx, q.Members)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*model.ReplicationLimit)
	defer cancel()
	q.Forwarded = true
	for {
		leader, err := n.raft.AwaitLeader(ctx)
		if err != nil {
			return nil, err
		}
		var a model.ReplicationAnswer
		err = n.calls.Call(ctx, leader, model.ReplicationPath, q, &a)
		if !errors.As(err, new(*port.NotLeaderError)) && !errors.As(err, new(*port.UnreachableError)) {
			return a, err
		}
		if !sleep.For(ctx, lostRetryDelay) {
			return nil, err
		}
	}
}

func (n *Node) lagging(ctx context.Context, ids []string) (a model.ReplicationAnswer, err error) {
	ctx, cancel := context.WithTimeout(ctx, model.ReplicationLimit)
	defer cancel()
	a.Lagging, err = n.raft.Lagging(ctx, ids)
	return a, err
}
