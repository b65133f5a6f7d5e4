package control

import (
	"context"
	"slices"
	"sync"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// CanTake returns an error if a member could not accept the package. It runs a start's checks before the
// upload, and ignores the findings that can be fixed between staging and start.
func (c *Checker) CanTake(ctx context.Context, p ledger.Picture, a model.Archive) error {
	if !kind.OfArchive(a).MovesCluster { // each member checks its disk space when the package is announced
		for id := range p.Members {
			if p.Separate(a) && p.InTurn(id, nil) { // the staging waits for it
				p = p.Without(id)
			}
		}
		return refuse(c.findUnreachable(ctx, p))
	}
	up := &model.Upgrade{Archive: a, Phase: model.PhaseStaged}
	p.Release = p.OwnOrRelease()
	p.Runs = []*model.Upgrade{up} // as it will be once the package is staged
	found, err := c.Members(ctx, p, up, model.Options{})
	if err != nil {
		return err
	}
	keeps := []string{preflight.Unreachable, preflight.Prerequisites, preflight.ReadOnly, preflight.Disk, preflight.Inodes}
	found = slices.DeleteFunc(found, func(f model.Finding) bool { return !slices.Contains(keeps, f.Name) })
	return refuse(found)
}

// findUnreachable returns findings for the members that are down or unhealthy.
func (c *Checker) findUnreachable(ctx context.Context, p ledger.Picture) (found []model.Finding) {
	var mu sync.Mutex // guards found
	peer.Everyone(ctx, p.Members, func(ctx context.Context, m model.Member) []string {
		if _, err := peer.Ask(ctx, c.Cluster, m.ID); err != nil {
			mu.Lock()
			defer mu.Unlock()
			f := unreachableMember(m, err)
			f.Member = m.Name
			found = append(found, f)
		}
		return nil
	})
	slices.SortFunc(found, func(a, b model.Finding) int { return natural.Compare(a.Member, b.Member) })
	return found
}

func refuse(found []model.Finding) error {
	if messages := preflight.Refusals(found); len(messages) > 0 {
		return &model.Problem{Kind: model.Refused, Messages: messages}
	}
	return nil
}
