package cli

import (
	"context"
	"net/http"
	"slices"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/model"
)

// A member lists its features even while they are off, so they identify its release. Its version would not do, because
// whoever builds a release chooses that.
const (
	featureOf17 = "migration-record" // release 1.8 has added none
	featureOf19 = "level-14"
)

// refuseOldServer returns an error if the member runs a release before 1.8, or refuses the login, which a further
// request would count as another failed one. A member that cannot answer is left to the command: that has its own
// patience, and `theseus logs` must work when the store does not.
func refuseOldServer(ctx context.Context, api *client.Client) error {
	var features []model.Feature
	_, err := api.Write(ctx, http.MethodGet, "features", nil, &features) // unlike Read, it does not retry
	if Answered("", http.StatusUnauthorized)(err) {
		return err
	}
	has := func(name string) bool {
		return slices.ContainsFunc(features, func(f model.Feature) bool { return f.Name == name })
	}
	if err != nil || has(featureOf19) {
		return nil
	}
	if has(featureOf17) && knowsUpgradeNames(ctx, api) {
		return nil
	}
	return model.Problemf(model.Refused, "the member runs a release before 1.8, which this CLI does not work with: "+
		"use that release's own CLI, also to upgrade the cluster")
}

// knowsUpgradeNames tells release 1.8 from 1.7, which rejects NAME@VERSION as the name of an upgrade.
func knowsUpgradeNames(ctx context.Context, api *client.Client) bool {
	_, err := api.ForUpgrade("theseus@0.0.0").Upgrade(ctx, false)
	return !Answered("", http.StatusBadRequest)(err)
}
