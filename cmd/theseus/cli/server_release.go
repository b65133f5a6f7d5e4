package cli

import (
	"context"
	"net/http"
	"slices"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/model"
)

// oldestFeature is a feature of release 1.7, the oldest that this CLI works with. A member lists it even while it is
// off. Its version would not do, because whoever builds a release chooses that.
const oldestFeature = "migration-record"

// refuseOldServer returns an error if the member runs a release before 1.7, or refuses the login, which a further
// request would count as another failed one. A member that cannot answer is left to the command: that has its own
// patience, and `theseus logs` must work when the store does not.
func refuseOldServer(ctx context.Context, api *client.Client) error {
	var features []model.Feature
	_, err := api.Write(ctx, http.MethodGet, "features", nil, &features) // unlike Read, it does not retry
	if Answered("", http.StatusUnauthorized)(err) {
		return err
	}
	if err != nil || slices.ContainsFunc(features, func(f model.Feature) bool { return f.Name == oldestFeature }) {
		return nil
	}
	return model.Problemf(model.Refused, "the member runs a release before 1.7, which this CLI does not work with: "+
		"use that release's own CLI, also to upgrade the cluster")
}
