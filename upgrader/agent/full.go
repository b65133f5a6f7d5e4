package agent

import (
	"context"
	"fmt"

	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// This file keeps a server that says that it is full, or limits its clients, from counting against an update.

// fullFailure ends a turn whose wait such a server has outlasted.
func fullFailure(err error) error {
	return step.Blameless(fmt.Errorf("%w; that is no evidence against the update: raise the limit or lower the load, and start again", err))
}

// NoteFull adds the services of this host to Journal.Full that turn a probe or a client check away now.
func (t *Turn) NoteFull(ctx context.Context) error {
	services, err := t.Host.Services(ctx)
	if err != nil {
		return err
	}
	for _, s := range services {
		q := ProbeQuestion{Service: s.Name, Clients: Comparison{Run: t.Upgrade.ID}}
		answer, err := t.Monitor.AskHost(ctx, t.Self.ID, s.Timeout, q)
		if err != nil {
			return step.FinalIfRefused(err)
		}
		if answer.Full || answer.TurnsAway {
			t.Journal.Full = local.AppendMissing(t.Journal.Full, s.Name)
		}
	}
	return nil
}
