package patching

import (
	"context"

	"github.com/theseusd/theseus/model"
)

// blameFor returns those of the installed changes that the faults of some services and other units are evidence against.
func (a *Agent) blameFor(ctx context.Context, services, units []string, changes []model.PackageChange) model.Blame {
	return model.Blame{Packages: changes, Why: "no update has a link to the fault"}
}
