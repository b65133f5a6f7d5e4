package agent

import (
	"context"
	"encoding/json"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/peer"
)

// pathList asks a member for the last probes of its instances.
const pathList = "/service/list"

func (mon *Monitor) answerList(ctx context.Context, _ json.RawMessage) (any, error) {
	mon.RefreshIdle(ctx)
	all, _ := mon.Instances()
	mon.mu.Lock()
	defer mon.mu.Unlock()
	for i := range all {
		if in := mon.instances[all[i].Service]; in != nil && in.latest != "" {
			all[i].Reason = in.latest
		}
	}
	return all, nil
}

// AskList returns the last probes of the instances of a member.
func (mon *Monitor) AskList(ctx context.Context, id string) (all []model.Instance, err error) {
	ctx, cancel := context.WithTimeout(ctx, peer.Limit)
	defer cancel()
	err = mon.Cluster.Call(ctx, id, pathList, struct{}{}, &all)
	return all, err
}
