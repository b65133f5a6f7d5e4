package upgrader

import (
	"context"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/wiring"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/self"
	servicejob "github.com/theseusd/theseus/upgrader/service"
)

// openServices creates the agent for this host's services.
func (u *Upgrader) openServices(root string) {
	here := host.Config{Root: root, Member: u.Self.Name, Trust: u.Keys.Now}
	calls := rootcall.Open(here)
	u.agent = wiring.New(&local.Config{Node: u.Node, Host: calls, System: calls, Offline: calls, ServiceRoot: root,
		Package: u.trustedArchive, Stamp: calls.Stamp,
		PackageStamp: func() string { return pkgmgr.StateKey(installer.Manager(system.Config{})) + pkgmgr.RefreshKey() },
		PackageSources: func(ctx context.Context) map[string]string {
			manager, err := calls.PackageManager(ctx)
			if err != nil {
				u.Log.Warn("could not find the sources of this host's packages", "error", err)
				return nil
			}
			return manager.Builds(ctx).Sources()
		},
		Quorum: func(ctx context.Context, p ledger.Picture) error { return u.Absence.CheckQuorum(ctx, p, u.Self.ID) }})
	u.migrator = servicejob.NewMigrator(u.agent.Services, calls)
	u.pruner = servicejob.NewPruner(u.agent.Services.Config, calls)
	u.keeper = servicejob.NewKeeper(u.agent.Executor, calls)
	u.Migrations.OnHosts = u.migrator.Migrate
	u.keyRelay = &servicejob.KeyRelay{Agent: u.agent.Services, Host: here}
	u.root = self.NewRootWatcher(u.Node, root, calls)
}

// WatchServices probes this host and its services, relays the cluster's key lists to the services, and has the
// root helper follow the cluster's version, until ctx is done.
func (u *Upgrader) WatchServices(ctx context.Context) error {
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() error { return u.agent.Run(ctx) })
	both.Go(func() error { return u.agent.WatchHost(ctx) })
	both.Go(func() error { return u.migrator.Run(ctx) })
	both.Go(func() error { return u.pruner.Run(ctx) })
	both.Go(func() error { return u.keyRelay.Run(ctx) })
	both.Go(func() error { return u.root.Run(ctx) })
	return both.Wait()
}

// Services returns the adopted and registered services of the cluster, with the state of each host.
func (u *Upgrader) Services(ctx context.Context) ([]model.Service, error) {
	return u.agent.Services.List(ctx)
}

// ClientNotes returns the steps of a client that cannot be tried at the instances of a service, by member name.
func (u *Upgrader) ClientNotes(ctx context.Context, service string) (map[string][]string, error) {
	return u.agent.Services.ClientNotes(ctx, service)
}

// ServiceBackups returns the backups of a service, by member name.
func (u *Upgrader) ServiceBackups(ctx context.Context, service string) (map[string]model.HostBackups, error) {
	return u.agent.Services.Backups(ctx, service)
}

// trustedArchive opens this member's copy of a package. It fails unless a currently trusted key has signed
// the package.
func (u *Upgrader) trustedArchive(ctx context.Context, a model.Archive) (io.ReaderAt, error) {
	archive, err := u.Store.Archive(a.Digest)
	if err != nil {
		return nil, fmt.Errorf("open its copy of the archive: %w", err)
	}
	return archive, u.Keys.Check(ctx, a)
}

// NetworkAtRisk reports whether the member with a data directory is in a turn that may have damaged its host's network.
func NetworkAtRisk(dataDir string) bool {
	j, _ := journal.Dir(dataDir).ReadHost() // the agent reports a damaged journal
	return j.Network.Stage != ""
}
