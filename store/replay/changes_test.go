package replay

import (
	"encoding/json"
	"slices"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

type object struct{ kind, key string }

// shown returns the user-visible records, keyed as in the change feed.
func shown(tx *bolt.Tx) map[object]string {
	all := map[object]string{}
	for _, kind := range []string{"profiles", "members", "jobs", "users"} {
		c := tx.Bucket([]byte(kind)).Cursor()
		for key, value := c.First(); key != nil; key, value = c.Next() {
			all[object{kind, string(key)}] = string(value)
		}
	}
	if runs, _ := fsm.NewView(tx).Runs(); len(runs) > 0 {
		raw, _ := json.Marshal(runs)
		all[object{"profiles", model.TrackingProfile}] = string(raw)
	}
	return all
}

// difference returns the changes that the feed must report between two states.
func difference(was, is map[object]string) map[object]fsm.ChangeAction {
	all := map[object]fsm.ChangeAction{}
	for one, value := range is {
		before, there := was[one]
		switch {
		case !there:
			all[one] = fsm.Created
		case before != value:
			all[one] = fsm.Updated
		}
	}
	for one := range was {
		if _, there := is[one]; !there {
			all[one] = fsm.Deleted
		}
	}
	return all
}

func TestChangeFeed_Complete(t *testing.T) {
	c, table := newCopy(t), fsm.NewTable()
	err := c.db.Update(func(tx *bolt.Tx) error {
		was, lines := shown(tx), 0
		for _, e := range Scenario(model.Cluster{Version: scenarioOld, Level: fsm.Level}).entries {
			a, err := table.Apply(tx, e.Index, e.Data)
			if err != nil {
				return err
			}
			is, op := shown(tx), commandOf(t, e.Data).Op
			if op == fsm.OpRestoreCommit { // everything changes, so subscribers must reload
				if _, err := fsm.NewView(tx).Changes(e.Index-1, 1); err != fsm.ErrForgotten {
					t.Errorf("after a restore: got %v, want %v", err, fsm.ErrForgotten)
				}
				was = is
				continue
			}
			fed, err := fsm.NewView(tx).Changes(e.Index-1, 1)
			if err != nil {
				return err
			}
			var got []fsm.Change
			for _, entry := range fed {
				got = append(got, entry.Changes...)
			}
			for one, action := range difference(was, is) {
				if !slices.ContainsFunc(got, func(o fsm.Change) bool { return o.Kind == one.kind && o.Key == one.key && o.Action == action }) {
					t.Errorf("%s at %d: the feed lacks %s of %+v; it has %+v", op, e.Index, action, one, got)
				}
			}
			reported := len(slices.DeleteFunc(got, func(o fsm.Change) bool { return o.Kind != fsm.KindTranscript }))
			if reported != len(a.Lines) {
				t.Errorf("%s at %d: the feed has %d lines of the transcript, want %d", op, e.Index, reported, len(a.Lines))
			}
			was, lines = is, lines+reported
		}
		if lines == 0 {
			t.Error("no command of the scenario added a line to a transcript")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
