package fsm

import (
	"maps"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
)

// OpHostsLabel changes the labels of hosts.
const OpHostsLabel Op = "hosts.label"

// HostsLabel sets and removes labels on all of its members, or on none.
type HostsLabel struct {
	Members []string     `json:"members"`
	Set     model.Labels `json:"set,omitempty"`
	Remove  []string     `json:"remove,omitempty"`
	Note    string       `json:"note"`
}

// Labels are not part of a member's record, which the member overwrites with each report.
var keyLabels = []byte("labels")

// Labels returns the labels of the hosts by member ID.
func (v *View) Labels() (map[string]model.Labels, error) {
	all, _, err := get[map[string]model.Labels](v.tx, bucketRecords, keyLabels)
	return all, err
}

// labelHosts returns ErrInvalid if a host would have more labels than label.Limit.
func labelHosts(e entry, c HostsLabel) error {
	return changeLabels(e, func(all map[string]model.Labels) error {
		for _, id := range c.Members {
			if _, err := NewView(e.tx).Member(id); err != nil {
				return err
			}
			if all[id] == nil {
				all[id] = model.Labels{}
			}
			maps.Copy(all[id], c.Set)
			for _, name := range c.Remove {
				delete(all[id], name)
			}
			if len(all[id]) > label.Limit {
				return ErrInvalid
			}
		}
		return nil
	})
}

func changeLabels(e entry, change func(map[string]model.Labels) error) error {
	all, err := NewView(e.tx).Labels()
	if err != nil {
		return err
	}
	if all == nil {
		all = map[string]model.Labels{}
	}
	if err := change(all); err != nil {
		return err
	}
	maps.DeleteFunc(all, func(_ string, labels model.Labels) bool { return len(labels) == 0 })
	if len(all) == 0 {
		return e.drop(bucketRecords, keyLabels)
	}
	return e.put(bucketRecords, keyLabels, all)
}
