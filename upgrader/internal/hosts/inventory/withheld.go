package inventory

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/estate/withheld"
	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
	"github.com/theseusd/theseus/upgrader/peer"
)

// shareWithheld gives this host the cluster's withheld versions, unless it is freezing a patch.
func (w *Watcher) shareWithheld(ctx context.Context) error {
	select {
	case w.sharing <- struct{}{}:
		defer func() { <-w.sharing }()
	default:
		return nil
	}
	entries, err := fsm.Read(w.Records, (*fsm.View).Withheld)
	if err != nil {
		return err
	}
	return w.System.Withhold(ctx, "", withheld.Versions(entries), nil)
}

// Withholding calls freeze while this host leaves out exactly the versions in list.
func (w *Watcher) Withholding(ctx context.Context, list []model.PackageVersion, freeze func() (host.Frozen, error)) (host.Frozen, error) {
	select {
	case w.sharing <- struct{}{}:
		defer func() { <-w.sharing }()
	case <-ctx.Done():
		return host.Frozen{}, model.Problemf(model.Conflict, "another patch is being prepared")
	}
	if err := w.System.Withhold(ctx, "", list, nil); err != nil {
		return host.Frozen{}, err
	}
	return freeze()
}

// pathHostPackage asks a member about one package of its host.
const pathHostPackage = "/host/package"

// Package is a host's answer about a binary or a source package.
type Package struct {
	Source  string   // "" if the host has no such package installed
	Pending []string // the versions of the last known updates of that source
}

func (w *Watcher) answerPackage(ctx context.Context, name string) (p Package, err error) {
	sources := w.PackageSources(ctx)
	p.Source = sources[name]
	if p.Source == "" && slices.Contains(slices.Collect(maps.Values(sources)), name) {
		p.Source = name
	}
	for _, one := range cmp.Or(w.HostStatus(), &model.HostStatus{}).Packages {
		if p.Source != "" && sources[system.BareName(one.Name)] == p.Source {
			p.Pending = append(p.Pending, one.To)
		}
	}
	return p, ctx.Err()
}

// Packages asks every member about a package. Members that do not answer are missing.
func (w *Watcher) Packages(ctx context.Context, members map[string]model.Member, name string) map[string]Package {
	ctx, cancel := context.WithTimeout(ctx, 2*peer.Limit)
	defer cancel()
	return local.AskAll(members, func(id string) (p Package, answered bool) {
		err := w.Cluster.Call(ctx, id, pathHostPackage, name, &p)
		return p, err == nil
	})
}
