package turn

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
)

// shareWithheld gives this host the cluster's withheld versions, unless it is freezing a patch. With onlyNew, it
// trusts that the host still has the last list.
func (w *Inventory) shareWithheld(ctx context.Context, onlyNew bool) error {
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
	list := patch.WithheldVersions(entries)
	if onlyNew && slices.Equal(list, w.given) {
		return nil
	}
	return w.give(ctx, list)
}

// give replaces the host's list. After a failure, the next refresh of the status repeats the call.
func (w *Inventory) give(ctx context.Context, list []model.PackageVersion) error {
	w.given = list
	return w.System.Withhold(ctx, "", w.WithFlavours(ctx, list), nil)
}

// Withholding calls freeze while this host leaves out exactly the versions in list.
func (w *Inventory) Withholding(ctx context.Context, list []model.PackageVersion, freeze func() (host.Frozen, error)) (host.Frozen, error) {
	select {
	case w.sharing <- struct{}{}:
		defer func() { <-w.sharing }()
	case <-ctx.Done():
		return host.Frozen{}, model.Problemf(model.Conflict, "another patch is being prepared")
	}
	if err := w.give(ctx, list); err != nil {
		return host.Frozen{}, err
	}
	return freeze()
}
