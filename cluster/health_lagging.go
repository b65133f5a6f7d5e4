package cluster

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
)

// answerLagging reports which members are not appending entries. The answer comes from the leader, which
// knows this even for members that run an older release.
func (h *Health) answerLagging(ctx context.Context, _ string, body []byte) (any, error) {
	var q model.ReplicationQuestion
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the replication request: %w", err)
	}
	if q.Forwarded {
		return h.lagging(ctx, q.Members)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*model.ReplicationLimit)
	defer cancel()
	q.Forwarded = true
	for {
		leader, err := h.Raft.AwaitLeader(ctx)
		if err != nil {
			return nil, err
		}
		var a model.ReplicationAnswer
		err = h.Calls.Call(ctx, leader, model.ReplicationPath, q, &a)
		if !errors.As(err, new(*port.NotLeaderError)) && !errors.As(err, new(*port.UnreachableError)) {
			return a, err
		}
		if !sleep.For(ctx, lostRetryDelay) {
			return nil, err
		}
	}
}

func (h *Health) lagging(ctx context.Context, ids []string) (a model.ReplicationAnswer, err error) {
	ctx, cancel := context.WithTimeout(ctx, model.ReplicationLimit)
	defer cancel()
	a.Lagging, err = h.Raft.Lagging(ctx, ids)
	return a, err
}
