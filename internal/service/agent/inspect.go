package agent

import (
	"context"

	"github.com/theseusd/theseus/model"
)

// Inspect probes every instance of a service now, and reads its tree for drift. Both results are
// by member id.
func (a *Agent) Inspect(ctx context.Context, members map[string]model.Member, service string) (instances map[string]model.Instance, silent map[string]error) {
	now := a.ask(ctx, members, service, func(string) probeQuestion { return probeQuestion{Service: service, Drift: true} })
	instances = map[string]model.Instance{}
	for id, answer := range now.of {
		instances[id] = answer.Instance
	}
	return instances, now.silent
}
