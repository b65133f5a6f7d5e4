package service

import (
	"context"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// strayPolls is the pause before a failed hold is tried again, in units of Config.Poll.
const strayPolls = 10

// holdStrays stops and holds the instances of this host that must not run on their data, and are in no outage.
func (k *Keeper) holdStrays(ctx context.Context, p ledger.Picture) {
	for _, in := range p.Members[k.executor.Self.ID].Services {
		if t := k.strays[in.Service]; t != nil {
			if t.Running() || time.Since(t.Ended) < strayPolls*k.executor.Poll {
				continue
			}
			delete(k.strays, in.Service)
		}
		if k.stray(p, in.Service) == "" {
			continue
		}
		k.strays[in.Service] = k.executor.StartTask(ctx, p, nil, "", "stray", func(ctx context.Context, t *agent.Task) error {
			err := k.holdStray(ctx, t, in)
			if err != nil && ctx.Err() == nil {
				t.Log.Warn("could not hold a service whose version may not fit its data", "service", in.Service, "error", err)
			}
			return err
		})
	}
}

// stray returns why this host's instance of a service must be held, or "".
func (k *Keeper) stray(p ledger.Picture, service string) string {
	in := p.Members[k.executor.Self.ID].Instance(service)
	if in == nil || in.Hold != nil {
		return ""
	}
	return outage.Stray(k.executor.Self.ID, *in, p.Outages(), p.ServiceData.Points)
}

func (k *Keeper) holdStray(ctx context.Context, t *agent.Task, in model.Instance) error {
	var why string
	current, err := t.Confirm(ctx, func(p ledger.Picture) bool {
		why = k.stray(p, in.Service)
		return why != ""
	})
	if err != nil || !current {
		return err
	}
	s, err := t.Service(ctx, in.Service)
	if err != nil || s.Image != in.Image { // the member's report is out of date
		return err
	}
	t.Log.Warn("stopping and holding a service", "service", in.Service, "reason", why)
	// Without an image to go back to, the hold is not taken for that of an outage.
	if err := step.ResultError(k.host.TakeStep(ctx, in.Service, "", host.OutageOrder{Step: host.StepRecall})); err != nil {
		return err
	}
	t.Monitor.Forget(in.Service)
	_, err = t.Monitor.Probe(ctx, in.Service)
	return err
}
