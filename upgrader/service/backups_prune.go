package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"reflect"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Without a change of the records, a Pruner looks again after these times, in units of Config.Poll.
const (
	prunePolls      = 3600
	pruneRetryPolls = 60
)

// Pruner deletes the surplus backups of this host's services. It is no part of Tidy, for which a turn waits.
type Pruner struct {
	*local.Config
	host   host.Backups
	nudged chan struct{}
	heeded map[string]backupUse // by service; only Heed uses it
}

// NewPruner returns a Pruner. Call Run too.
func NewPruner(c *local.Config, h host.Backups) *Pruner {
	return &Pruner{Config: c, host: h, nudged: make(chan struct{}, 1)}
}

// backupUse is what the records say about the backups of a service.
type backupUse struct {
	version    string   // on this host
	needed     []string // paths
	unfinished bool     // an upgrade or a migration is open
	busy       bool     // an outage or an attempt is at work, and should have the disk to itself
}

func useOf(p ledger.Picture, self, service string) (use backupUse) {
	if in := p.Members[self].Instance(service); in != nil {
		use.version = in.Version
	}
	for _, up := range p.Runs {
		if up.Archive.Build(service) == nil || up.Completed {
			continue
		}
		use.unfinished = true
		for _, b := range up.ServiceBackups {
			use.needed = append(use.needed, b.Path)
		}
	}
	for _, o := range p.Outages() {
		for _, in := range o.Instances {
			if in.Service == service {
				use.needed = append(use.needed, in.Backup)
				use.busy = use.busy || o.Active()
			}
		}
	}
	for _, owed := range p.ServiceData.Owed {
		use.unfinished = use.unfinished || owed.Service == service
	}
	for _, attempt := range p.ServiceData.Attempts {
		use.busy = use.busy || attempt.Service == service
	}
	return use
}

// Heed has Run look at the backups if their use has changed. The main loop calls it after each change of the records.
func (pr *Pruner) Heed(p ledger.Picture) {
	uses := map[string]backupUse{}
	for _, in := range p.Members[pr.Self.ID].Services {
		uses[in.Service] = useOf(p, pr.Self.ID, in.Service)
	}
	if reflect.DeepEqual(uses, pr.heeded) {
		return
	}
	pr.heeded = uses
	select {
	case pr.nudged <- struct{}{}:
	default:
	}
}

// Run deletes surplus backups until ctx ends.
func (pr *Pruner) Run(ctx context.Context) error {
	pause := prunePolls * pr.Poll
	return jobs.Poll(ctx, 0, pr.Log, "delete the old backups of a service", func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			return nil
		case <-pr.nudged:
		case <-time.After(pause):
		}
		err := pr.pruneAll(ctx)
		pause = prunePolls * pr.Poll
		if err != nil {
			pause = pruneRetryPolls * pr.Poll
		}
		return err
	})
}

func (pr *Pruner) pruneAll(ctx context.Context) error {
	p, err := pr.Look()
	if err != nil {
		return err
	}
	for _, in := range p.Members[pr.Self.ID].Services {
		err = errors.Join(err, pr.prune(ctx, p, in.Service))
	}
	return err
}

func (pr *Pruner) prune(ctx context.Context, p ledger.Picture, service string) error {
	use := useOf(p, pr.Self.ID, service)
	own, err := deploy.ListBackups(records.Service{Root: pr.ServiceRoot, Name: service})
	if err != nil || use.busy || len(own) == 0 {
		return err
	}
	if s, err := pr.Service(ctx, service); err != nil || s.Held { // the records may have forgotten that outage
		return err
	}
	answers := askBackups(ctx, pr.Cluster, p.Members, service)
	var names []string
	for _, c := range clustersOf(p.Members, service, answers) {
		c.Needed = use.needed
		c.Unsettled = c.Unsettled || use.unfinished
		for _, b := range c.Surplus() {
			if slices.ContainsFunc(own, func(mine model.StoredBackup) bool { return mine.Path == b.Path }) {
				names = append(names, path.Base(b.Path))
			}
		}
	}
	if len(names) == 0 {
		return nil
	}
	unchanged := func(now ledger.Picture) bool { return reflect.DeepEqual(useOf(now, pr.Self.ID, service), use) }
	if current, err := pr.Confirm(ctx, unchanged); !current {
		return err
	}
	pr.Log.Info("deleting old backups", "service", service, "backups", names)
	if err := pr.host.DeleteBackups(ctx, service, names); err != nil {
		return fmt.Errorf("%s: %w", service, err)
	}
	return nil
}

// clustersOf sorts the hosts' answers by cluster. It leaves out a host whose cluster command has never answered.
func clustersOf(members map[string]model.Member, service string,
	answers map[string]model.HostBackups) map[string]deploy.ClusterBackups {
	all := map[string]deploy.ClusterBackups{}
	for id, answer := range answers {
		in := members[id].Instance(service)
		if in.Cluster == "" && in.ClusterFrom == model.ClusterFromCommand {
			continue
		}
		c := all[in.Cluster]
		c.Versions = append(c.Versions, in.Version)
		c.Unsettled = c.Unsettled || answer.BackupsUnknown != ""
		all[in.Cluster] = c
		for _, b := range answer.Backups {
			name := cmp.Or(b.Cluster, in.Cluster) // the host may have moved to another cluster since
			c := all[name]
			c.Backups = append(c.Backups, b)
			all[name] = c
		}
	}
	for name, c := range all {
		if len(c.Versions) == 0 { // no host is left that could show a point of no return
			delete(all, name)
		}
	}
	return all
}
