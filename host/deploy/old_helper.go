package deploy

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
)

// InspectForOld does the work of Inspect in this process, for a level 0 helper, which lacks that operation.
func InspectForOld(ctx context.Context, s records.Service, image string) (in host.Inspection, err error) {
	t, err := s.Tree(image)
	if err != nil {
		return in, err
	}
	addRecipe(&in, t.Manifest)
	addEnv(s, &in)
	if err := addDropped(s, &in, image); err != nil {
		return in, err
	}
	lacks := "try the new manifest's commands, follow a new key list without a package, or prove which files the service runs"
	if t.Manifest.Unit != "" {
		survey, err := unit.Unit{Name: t.Manifest.Unit, Timeout: time.Minute}.Survey(ctx)
		if err != nil {
			in.Add(service.FindingHelper, model.Soft, "the root helper is older than theseusd, and would leave the units stopped that depend on "+t.Manifest.Unit+
				"; theseusd cannot look for them ("+err.Error()+")", host.UpdateHelper)
		}
		addSurvey(ctx, s, &in, survey)
	}
	if len(in.Companions) > 0 {
		in.Add(service.FindingHelper, model.Hard, "the root helper is older than theseusd, and cannot stop and start "+strings.Join(in.Companions, ", ")+" with the service", host.UpdateHelper)
		in.Companions = nil
	}
	in.Add(service.FindingHelper, model.Advice, "the root helper is older than theseusd, and does not "+lacks, host.UpdateHelper)
	return in, nil
}

// AddUnknownCommands refuses a switch that needs a command which a helper below systemLevel cannot run. The
// current tree counts too, because a revert runs its after-start.
func AddUnknownCommands(s records.Service, in *host.Inspection, image string) {
	next, _ := s.Tree(image) // ignore the errors: the inspection has just read both records
	current, _ := s.ReadCurrent()
	for _, c := range slices.Concat(slices.Sorted(maps.Keys(next.Manifest.Commands)), slices.Sorted(maps.Keys(current.Manifest.Commands))) {
		if manifest.Level8(string(c)) != "" {
			in.Add(service.FindingHelper, model.Hard, "the root helper is older than theseusd, and cannot run the manifest's "+string(c), host.UpdateHelper)
			return
		}
	}
}
