package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
)

// Inspect implements host.Host.
func Inspect(ctx context.Context, l records.Local, name, image string) (in host.Inspection, err error) {
	s := l.Service(name)
	v, err := s.View()
	if err != nil {
		return in, err
	}
	next, err := s.Usable(v, image)
	if err == nil && v.HasLeft(image) {
		err = checkEarlier(l, s, v, image)
	}
	if err != nil {
		return in, err
	}
	r, err := instance.NewRunner(s, v.RunAs, l.Member)
	if err != nil {
		return in, err
	}
	addRecipe(&in, next.Manifest)
	addEnv(s, &in)
	for _, warning := range r.DrainWarnings(ctx, next.Manifest) {
		in.Add(service.FindingCommands, model.Advice, warning, "")
	}
	if err := addDropped(s, &in, image); err != nil {
		return in, err
	}
	if v.Unit != "" {
		if err := inspectUnit(ctx, s, &in, v.Current, next); err != nil {
			return in, err
		}
	}
	for _, missing := range r.MissingPrograms(ctx, next.Manifest, s.FilesOf(next)) {
		in.Add(service.FindingCommands, model.Soft, missing, "install it, or correct the manifest")
	}
	found, err := r.MigrationFindings(ctx, next)
	if err != nil {
		return in, err
	}
	in.Findings = append(in.Findings, found...)
	if err := compareProbes(ctx, r, v.Current.Manifest, next.Manifest); err != nil {
		in.Add(service.FindingCommands, model.Soft, err.Error(), "correct the manifest, unless that command works only with the new version")
	}
	return in, nil
}

func addRecipe(in *host.Inspection, m manifest.Service) {
	if flaw := recipe.Flaw(m); flaw != "" {
		in.Add(service.FindingRecipe, model.Hard, flaw, "")
	} else if lack := recipe.Lacks(m); lack != "" {
		in.Add(service.FindingRecipe, model.Advice, lack, "")
	}
}

// compareProbes runs the probes of the next manifest against the running instance, and returns an
// error if their results differ from those of the current manifest.
func compareProbes(ctx context.Context, r instance.Runner, current, next manifest.Service) (err error) {
	if !slices.ContainsFunc(instance.Probes, func(c manifest.Command) bool { return current.Commands[c] != next.Commands[c] }) {
		return nil
	}
	next.Version = current.Version // for THESEUS_VERSION
	for range next.Threshold() {   // retry, because an election between the two probes changes their results
		switch old, new := r.Probe(ctx, current), r.Probe(ctx, next); {
		case !old.Healthy:
			return nil
		case !new.Healthy:
			err = fmt.Errorf("the instance is healthy, but with the new manifest, %s", new.Reason)
		case new.NoVersion != "":
			err = fmt.Errorf("with the new manifest, %s", new.NoVersion)
		case old.Version != "" && !manifest.SameVersion(new.Version, old.Version):
			err = fmt.Errorf("the instance runs %s, but the new manifest's running-version prints %q", old.Version, new.Version)
		case new.Leader != old.Leader && current.Commands[manifest.Leader] != "" && next.Commands[manifest.Leader] != "":
			err = fmt.Errorf("the new manifest's leader command answers %t, and the current one %t", new.Leader, old.Leader)
		default:
			return nil
		}
		if ctx.Err() != nil {
			break
		}
	}
	return err
}

// addEnv adds the warnings about the service's env file to the inspection before an upgrade.
func addEnv(s records.Service, in *host.Inspection) {
	for _, warning := range shell.EnvWarnings(s.EnvFile()) {
		in.Add(service.FindingEnv, model.Advice, warning, "")
	}
}
