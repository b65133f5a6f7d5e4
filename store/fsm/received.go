package fsm

import (
	"reflect"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// This file stores the updates that each host has received. Backups leave them out, since a restored cluster has other members.

func receivedKey(member string) []byte { return []byte("received/" + member) }

// Received returns the installations of members' hosts by their IDs, with those of the open runs. Below ServingLevel they
// follow from the history.
func (v *View) Received(members ...string) (map[string]patch.Received, error) {
	serving, err := atServingLevel(v)
	if err != nil || len(members) == 0 {
		return nil, err
	}
	runs, err := v.Brief().Runs()
	if err != nil {
		return nil, err
	}
	if !serving {
		history, err := v.History()
		if err != nil {
			return nil, err
		}
		for i := range history {
			runs = slices.Insert(slices.Clip(runs), 0, &history[i])
		}
	}
	all := map[string]patch.Received{}
	for _, id := range members {
		h, _, err := get[patch.Received](v.tx, bucketRecords, receivedKey(id))
		if err != nil {
			return nil, err
		}
		for _, u := range runs {
			if row := u.Member(id); row != nil {
				h = h.With(u, *row)
			}
		}
		all[id] = h
	}
	return all, nil
}

func atServingLevel(v *View) (bool, error) {
	r, err := v.Recorded("")
	return r.Level >= ServingLevel, err
}

// noteReceived adds a run that has ended to the records of its hosts.
func noteReceived(e entry, u *model.Upgrade) error {
	if serving, err := atServingLevel(NewView(e.tx)); err != nil || !serving {
		return err
	}
	for _, row := range u.Members {
		old, _, err := get[patch.Received](e.tx, bucketRecords, receivedKey(row.ID))
		if err != nil {
			return err
		}
		h := old.With(u, row).Bounded()
		if reflect.DeepEqual(h, old) || recordIn(e.tx, bucketMembers, []byte(row.ID)) == nil {
			continue
		}
		if err := put(e.tx, bucketRecords, receivedKey(row.ID), h); err != nil {
			return err
		}
	}
	return nil
}

// carryReceived fills the hosts' records from the history, when a cluster reaches ServingLevel.
func carryReceived(e entry, from, to int) error {
	if from >= ServingLevel || to < ServingLevel {
		return nil
	}
	history, err := list[model.Upgrade](e.tx, bucketHistory)
	for _, u := range slices.Backward(history) {
		if err := noteReceived(e, &u); err != nil {
			return err
		}
	}
	return err
}
