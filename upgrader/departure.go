package upgrader

import (
	"context"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
)

// RestoreServices starts and undrains the services that a stopped member has left out of service. It needs no cluster.
func RestoreServices(ctx context.Context, member, dataDir, serviceRoot string, log *slog.Logger) error {
	calls := rootcall.Open(host.Config{Root: serviceRoot, Member: member})
	return agent.RestoreServices(ctx, &local.Config{Self: model.Member{Name: member}, Host: calls, System: calls,
		DataDir: dataDir, Poll: time.Second, Log: log})
}

// removed reports whether this member has learned of its removal. Cluster is released, so the method is optional.
func (u *Upgrader) removed() bool {
	c, knows := u.Cluster.(interface{ Removed() bool })
	return knows && c.Removed()
}
