package inventory

import (
	"context"

	"github.com/theseusd/theseus/internal/estate/withheld"
	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// shareWithheld gives this host the cluster's withheld versions, unless it is freezing a patch.
func (w *Watcher) shareWithheld(ctx context.Context) error {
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
	return w.System.Withhold(ctx, "", w.WithFlavours(ctx, withheld.Versions(entries)), nil)
}

// Withholding calls freeze while this host leaves out exactly the versions in list.
func (w *Watcher) Withholding(ctx context.Context, list []model.PackageVersion, freeze func() (host.Frozen, error)) (host.Frozen, error) {
	select {
	case w.sharing <- struct{}{}:
		defer func() { <-w.sharing }()
	case <-ctx.Done():
		return host.Frozen{}, model.Problemf(model.Conflict, "another patch is being prepared")
	}
	if err := w.System.Withhold(ctx, "", w.WithFlavours(ctx, list), nil); err != nil {
		return host.Frozen{}, err
	}
	return freeze()
}
