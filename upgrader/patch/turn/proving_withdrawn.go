package turn

import (
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// Review is like Look, and also records which updates of a run were withdrawn. run is a result of DownloadsOf.
func (k *ProofKeeper) Review(ctx context.Context, run string) (host.Review, error) {
	review, err := k.System.Review(ctx, run)
	if err != nil {
		return review, err
	}
	named := func(one model.PackageChange) bool { return slices.Contains(review.Withdrawn, one.Name) }
	return review, k.change(ctx, func(ctx context.Context, d *draft) (err error) {
		if k.inTurn(d.Picture) {
			return nil
		}
		if err := k.observe(ctx, d); err != nil {
			return err
		}
		var known []patch.Update // a host that cannot ask its repositories believes any host that could
		if review.Unknown != "" {
			known, err = ReadProofFacts(k.Records, time.Now(), func(f ProofFacts) ([]patch.Update, error) { return f.withdrawnOn(d.Host.Platform) })
		}
		for _, up := range d.Runs {
			planned := PlannedUpdates(up, k.Self.ID)
			for i, o := range d.Host.Offers {
				if DownloadsOf(up, k.Self.ID) == run && slices.ContainsFunc(planned, o.Is) {
					d.Host.Offers[i].Withdrawn = slices.ContainsFunc(o.Binaries, named) || slices.ContainsFunc(known, o.Is)
				}
			}
		}
		return err
	})
}

// withdrawnOn returns the updates that hosts of a platform have found withdrawn, before or at their turns in the open runs.
func (f ProofFacts) withdrawnOn(platform patch.Platform) (all []patch.Update, err error) {
	for id := range f.Members {
		h, err := f.Host(id)
		if err != nil {
			return nil, err
		}
		if h.Platform != platform {
			continue
		}
		for _, o := range h.Offers {
			if o.Withdrawn {
				all = append(all, o.Update)
			}
		}
		for _, up := range f.Runs {
			all = append(all, withdrawnAtTurn(up.Member(id))...)
		}
	}
	return all, nil
}

func withdrawnAtTurn(row *model.Progress) (all []patch.Update) {
	if row == nil || row.Host == nil {
		return nil
	}
	for _, u := range row.Host.NotAdmitted {
		if u.State == model.UpdateWithdrawn {
			all = append(all, patch.Update{Source: u.Source, Binaries: []model.PackageChange{{To: u.Version}}})
		}
	}
	return all
}
