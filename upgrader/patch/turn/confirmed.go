package turn

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// confirmedRounds limits the dry runs of a freeze. Leaving a version out may uncover an earlier one that is new too.
const confirmedRounds = 8

// freezeConfirmed is freezeWithout for a patch whose plan was confirmed. It also leaves out the updates that have
// come since. Dry runs find those, because a list that is frozen stays as it is.
func (a *Agent) freezeConfirmed(ctx context.Context, id string, keep []string, q planRequest,
	list []model.PackageVersion) (host.Frozen, error) {
	var reallyWithheld []string
	for round := range confirmedRounds {
		f, err := a.freezeWithout(ctx, "", keep, q.HostRun, list)
		if err != nil {
			return f, err
		}
		if round == 0 {
			reallyWithheld = f.Needs.Withheld
		}
		others := q.confirmed.Beyond(f.Packages)
		if len(others) == 0 {
			break
		}
		list = slices.Concat(list, patch.WithheldFor(others, f.Sources))
	}
	f, err := a.freezeWithout(ctx, id, keep, q.HostRun, list)
	if err != nil {
		return f, err
	}
	if others := q.confirmed.Beyond(f.Packages); len(others) > 0 {
		return f, model.Problemf(model.Refused,
			"%s %s is not in the confirmed plan, and could not be left out: start a new patch", others[0].Name, others[0].To)
	}
	f.Unconfirmed = without(f.Needs.Withheld, reallyWithheld)
	f.Needs.Withheld = reallyWithheld
	return f, nil
}
