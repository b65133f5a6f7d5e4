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
	"github.com/theseusd/theseus/upgrader/node"
)

// RestoreServices starts and undrains the services that a stopped member has left out of service. It needs no cluster.
func RestoreServices(ctx context.Context, member, dataDir, serviceRoot string, log *slog.Logger) error {
	calls := rootcall.Open(host.Config{Root: serviceRoot, Member: member})
	n := &node.Node{Self: model.Member{Name: member}, DataDir: dataDir, Log: log}
	return agent.RestoreServices(ctx, &local.Config{Node: n, Host: calls, System: calls, Poll: time.Second})
}
