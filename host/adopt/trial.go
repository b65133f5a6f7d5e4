package adopt

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model/manifest"
)

// tryTree runs the manifest's check command on the current tree. That command is written for the package's
// version, so a failure counts only if the installed files pass the same check.
func (a adopter) tryTree(ctx context.Context, t records.Tree) (notes []string, err error) {
	failure := a.runner.Run(ctx, t.Manifest, manifest.Check, "THESEUS_NEW="+a.TreeDir(t.Image)).Failure
	if failure == "" {
		return nil, nil
	}
	if a.runner.Run(ctx, t.Manifest, manifest.Check, "THESEUS_NEW="+cmp.Or(a.Root, "/")).Failure != "" {
		return []string{"warning: the first tree could not be tested, because the installed files fail the manifest's check too: " + failure}, ctx.Err()
	}
	return nil, host.Refused("%s was not adopted, because it would not start from a tree: the installed files pass the manifest's check, but in the copied files %s. Add the missing paths to the manifest's files field", a.Name, failure)
}

// probeAgain probes the service after its paths were replaced with links. It fails if the service is no
// longer healthy, or no longer reports the same version.
func (a adopter) probeAgain(ctx context.Context) (notes []string, err error) {
	for attempt := 1; ; attempt++ {
		now, why := a.runner.Probe(ctx, a.Manifest), ""
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case a.healthy && !now.Healthy:
			why = now.Reason
		case a.version != "" && now.Version != a.version:
			why = cmp.Or(now.NoVersion, fmt.Sprintf("running-version printed %q", now.Version))
		case !now.Healthy:
			return []string{"warning: the service was not healthy before the adoption, and is not now: " + now.Reason}, nil
		default:
			return nil, nil
		}
		if attempt >= a.Manifest.Threshold() {
			return nil, host.Refused("%s was not adopted, because after its paths were replaced with links, %s. Name only the service's programs and libraries in the manifest's files field", a.Name, why)
		}
		time.Sleep(time.Second)
	}
}

// proveUnit returns an error if the manifest names a new unit that does not run the adopted files. It is
// called after those files have been replaced with links.
func (a adopter) proveUnit(ctx context.Context, t records.Tree) error {
	name := a.Manifest.Unit
	if name == "" || name == a.earlier.Unit && a.earlier.Unfinished == "" {
		return nil
	}
	now, err := unit.Unit{Name: name, Timeout: time.Minute}.State(ctx)
	if err != nil {
		return err
	}
	_, why := instance.Proof(a.Service, t, now)
	why = cmp.Or(instance.NewProver(a.Service, t).StartsCopy(now), why)
	if !now.Active {
		why = now.Description
	}
	if why == "" {
		return nil
	}
	return host.Refused("%s was not adopted, because %s: name the unit that runs the service in the manifest's unit field, and the files that it runs in the files field; if the files that its processes use cannot be detected, set start and stop instead of unit", a.Name, why)
}
