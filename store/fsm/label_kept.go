package fsm

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
)

// keptLabels are the labels of a host that is no member. They wait for a member with its name.
type keptLabels struct {
	Host   string       `json:"host"`
	Labels model.Labels `json:"labels"`
}

// keptLabelsLimit is the number of such hosts. The oldest are forgotten.
const keptLabelsLimit = 1024

var keyKeptLabels = []byte("kept-labels")

func (v *View) keptLabels() ([]keptLabels, error) {
	all, _, err := get[[]keptLabels](v.tx, bucketRecords, keyKeptLabels)
	return all, err
}

func keepLabels(e entry, more ...keptLabels) error {
	all, err := NewView(e.tx).keptLabels()
	if err != nil {
		return err
	}
	for _, one := range more {
		all = slices.DeleteFunc(all, func(old keptLabels) bool { return old.Host == one.Host })
		all = append(all, one)
	}
	return putList(e, keyKeptLabels, all[max(0, len(all)-keptLabelsLimit):])
}

// releaseLabels takes the labels from a member that is being removed.
func releaseLabels(e entry, b behaviour, id string) error {
	m, known, err := get[model.Member](e.tx, bucketMembers, []byte(id))
	if err != nil {
		return err
	}
	return changeLabels(e, func(all map[string]model.Labels) error {
		labels := all[id]
		delete(all, id)
		if !b.keepsSetUp || !known || len(labels) == 0 {
			return nil
		}
		return keepLabels(e, keptLabels{Host: m.Name, Labels: labels})
	})
}

// claimLabels gives a member the labels that were kept for its name. Its own take precedence.
func claimLabels(e entry, m model.Member) error {
	kept, err := NewView(e.tx).keptLabels()
	i := slices.IndexFunc(kept, func(one keptLabels) bool { return one.Host == m.Name })
	if i < 0 {
		return err
	}
	err = changeLabels(e, func(all map[string]model.Labels) error {
		own := model.Labels{}
		maps.Copy(own, all[m.ID])
		for _, name := range slices.Sorted(maps.Keys(kept[i].Labels)) {
			if own[name] == "" && len(own) < label.Limit {
				own[name] = kept[i].Labels[name]
			}
		}
		all[m.ID] = own
		return nil
	})
	if err != nil {
		return err
	}
	return putList(e, keyKeptLabels, slices.Delete(kept, i, i+1))
}
