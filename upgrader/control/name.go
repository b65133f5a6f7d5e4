package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Pipelines of several teams share a cluster. When one of them ends with a rollback, a completion or an unstaging, its own
// upgrade may be over, and another team's may be on record. This file keeps such a request from acting on that one.

// meant returns a context that names the upgrade which a write without a name means: the only open one or, for a start, the
// only one that waits for its first. It fails if there are several.
func meant(ctx context.Context, p ledger.Picture, starts bool) (context.Context, error) {
	if target.Chosen(ctx) {
		return ctx, nil
	}
	open := lists.Without(p.Runs, func(up *model.Upgrade) bool { return up.Completed || !kind.Of(up).HasPackage && up.Runs > 0 })
	if s := p.Staging; s != nil && !starts {
		open = append(open, &model.Upgrade{ID: s.ID, Archive: s.Archive})
	}
	if !slices.ContainsFunc(open, func(up *model.Upgrade) bool { return p.Separate(up.Archive) }) {
		return ctx, nil
	}
	if staged := lists.Without(open, func(up *model.Upgrade) bool { return up.Runs > 0 }); starts && len(staged) > 0 {
		open = staged
	}
	switch read := target.Name(ctx); {
	case len(open) > 1:
		return ctx, refuseNameless("several upgrades are open", open)
	case read == "":
		return target.Implying(ctx, "sha256:"+open[0].Archive.Digest), nil
	case !target.Names(read, open[0]):
		return ctx, refuseNameless("the upgrade that it would mean is not the one that the status has shown", open)
	}
	return ctx, nil
}

func refuseNameless(why string, open []*model.Upgrade) error {
	var names []string
	for _, up := range open {
		names = append(names, nameOf(up))
	}
	natural.Sort(names)
	return model.Problemf(model.Conflict, "nothing was changed: the request names no upgrade, and %s; give one of these names: %s",
		why, strings.Join(names, ", "))
}

// nameOf returns NAME@VERSION for a package, or the digest if it has no name.
func nameOf(up *model.Upgrade) string {
	if name := target.PackageOf(up.Archive); name != "" {
		return name + "@" + up.Archive.Version
	}
	return "sha256:" + up.Archive.Digest
}

// requireName refuses a request without a name, unless up can only be the upgrade that the user by means.
// verb is the request's subcommand of `theseus system upgrade`.
func requireName(ctx context.Context, p ledger.Picture, up *model.Upgrade, verb, by string) error {
	adopted := adoptedServices(p)
	if target.Chosen(ctx) || len(adopted) == 0 {
		return nil
	}
	isOther := func(service string) bool { return up.Archive.Build(service) == nil }
	var why string
	switch {
	case target.Long(up.Archive) != "" && slices.ContainsFunc(adopted, isOther):
		why = "this cluster has several services"
	case !isOrderedBy(up, by):
		why = fmt.Sprintf("%s has neither staged nor started it", by)
	default:
		return nil
	}
	return model.Problemf(model.Conflict, "nothing was changed: the request does not name %s, and %s; if you mean it, run `%s`",
		kind.Of(up).Name(up.Archive), why, namingCommand(up, verb))
}

// adoptedServices returns the service of each adopted instance.
func adoptedServices(p ledger.Picture) (all []string) {
	for _, m := range p.Members {
		for _, in := range m.Services {
			if !in.Registered {
				all = append(all, in.Service)
			}
		}
	}
	return all
}

// isOrderedBy reports whether a user has staged a run, or has started or scheduled it.
func isOrderedBy(up *model.Upgrade, user string) bool {
	scheduled := up.Schedule != nil && up.Schedule.By == user
	return up.By == user || up.StartedBy == user || scheduled
}

// namingCommand is like kind.Command, but names every kind of run.
func namingCommand(up *model.Upgrade, verb string) string {
	if kind.Of(up).HasPackage || up.Runs == 0 { // a package of debs
		return kind.PackageCommand(nameOf(up), verb)
	}
	return kind.Command(up, verb)
}

// completedEarlier returns the completed upgrade in the history that a request names, if err says that it is not open.
// Otherwise it returns err. Without a version, a name means the newest upgrade of that package.
func (s *Service) completedEarlier(ctx context.Context, err error) (*model.Upgrade, error) {
	name := target.Name(ctx)
	if _, is := errors.AsType[ledger.NotOpen](err); !is || !target.IsPackage(name) {
		return nil, err
	}
	past, readErr := fsm.Read(s.Records, (*fsm.View).History)
	if readErr != nil {
		return nil, readErr
	}
	i := slices.IndexFunc(past, func(up model.Upgrade) bool { return target.NamesArchive(name, up.Archive) })
	if i < 0 || !past[i].Completed {
		return nil, err
	}
	return &past[i], nil
}
