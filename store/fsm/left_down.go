package fsm

import (
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// This file stores the services that runs have left down. Backups leave them out, since a restored cluster has other members.

var keyLeftDown = []byte("left-down")

// LeftDown returns the instances that have not been healthy since a run that is no longer on record.
func (v *View) LeftDown() ([]model.LeftDown, error) {
	all, _, err := get[[]model.LeftDown](v.tx, bucketRecords, keyLeftDown)
	return all, err
}

// noteLeftDown is called for a try that leaves the record. The first run keeps the blame for an instance.
func noteLeftDown(e entry, u *model.Upgrade) error {
	b, err := behaviourIn(e.tx)
	if err != nil || !b.keepsResults {
		return err
	}
	all, err := NewView(e.tx).LeftDown()
	if err != nil {
		return err
	}
	known := len(all)
	for _, row := range u.Members {
		m, _, err := get[model.Member](e.tx, bucketMembers, []byte(row.ID))
		if err != nil {
			return err
		}
		for _, service := range kind.LeftDown(u, row, m) {
			same := func(old model.LeftDown) bool { return old.Member == row.ID && old.Service == service }
			if !slices.ContainsFunc(all, same) {
				all = append(slices.Clip(all), model.LeftDown{Member: row.ID, Service: service, Run: u.ID, Since: row.Since,
					OfHosts: kind.Of(u).TakesHost})
			}
		}
	}
	if len(all) == known {
		return nil
	}
	return putList(e, keyLeftDown, all)
}

// dropRecovered forgets those instances of a member that are healthy or gone. A removed member has only its ID.
func dropRecovered(e entry, m model.Member) error {
	all, err := NewView(e.tx).LeftDown()
	if err != nil {
		return err
	}
	rest := lists.Without(all, func(one model.LeftDown) bool {
		if one.Member != m.ID {
			return false
		}
		in := m.Instance(one.Service)
		return in == nil || in.Healthy
	})
	if len(rest) == len(all) {
		return nil
	}
	return putList(e, keyLeftDown, rest)
}
