package control

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Pipelines of several teams share a cluster. When one of them ends with a rollback, a completion or an unstaging, its own
// upgrade may be over, and another team's may be on record. This file keeps such a request from acting on that one.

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
	if name := target.PackageOf(up.Archive); name != "" {
		return kind.PackageCommand(name+"@"+up.Archive.Version, verb)
	}
	if kind.Of(up).HasPackage || up.Runs == 0 { // a package of debs
		return kind.PackageCommand("sha256:"+up.Archive.Digest, verb)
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
