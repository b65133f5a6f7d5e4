package ledger

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// WithFormer returns members and the removed members that runs refer to. Those have only an ID and a name, for display.
func WithFormer(v *fsm.View, members map[string]model.Member, runs ...model.Upgrade) (map[string]model.Member, error) {
	all := map[string]model.Member{}
	maps.Copy(all, members)
	for _, up := range runs {
		ids := slices.Concat(up.Options.Exclude, up.Options.First)
		for _, row := range up.Members {
			ids = append(ids, row.ID)
		}
		for _, id := range ids {
			if _, known := all[id]; known {
				continue
			}
			removal, err := v.Removal(id)
			if err != nil && !errors.Is(err, fsm.ErrNotFound) { // a restored cluster has no record of the earlier members
				return nil, err
			}
			all[id] = model.Member{ID: id, Name: cmp.Or(removal.Name, id)}
		}
	}
	return all, nil
}

// Shown returns the members by which a report names the hosts of a run.
func (p Picture) Shown() map[string]model.Member {
	if p.Former == nil {
		return p.Members
	}
	return p.Former
}

// ReadFormer returns p with the removed members of its runs and of past in Former.
func ReadFormer(r Records, p Picture, past ...model.Upgrade) (Picture, error) {
	runs := slices.Clone(past)
	for _, up := range p.Runs {
		runs = append(runs, *up)
	}
	err := r.View(func(v *fsm.View) (err error) {
		p.Former, err = WithFormer(v, p.Members, runs...)
		return err
	})
	return p, err
}
