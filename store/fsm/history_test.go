package fsm

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
)

// staged stages an upgrade.
func (c *commands) staged(id string) {
	c.t.Helper()
	archive := model.Archive{Digest: id}
	c.must(OpStageAnnounce, StageAnnounce{Staging: model.Staging{ID: id, Archive: archive}})
	c.must(OpStageCommit, StageCommit{ID: id, Upgrade: model.Upgrade{ID: id, Archive: archive, Phase: model.PhaseStaged}})
}

// ended runs an upgrade and ends it in the given phase.
func (c *commands) ended(id string, phase model.Phase) {
	c.t.Helper()
	c.staged(id)
	c.must(OpUpgradeStart, UpgradeStart{ID: id})
	c.must(OpUpgradeMove, UpgradeMove{ID: id, From: model.PhaseChecking, To: phase, Final: "it ended"})
}

func (c *commands) history() (ids []string) {
	c.t.Helper()
	err := c.View(func(v *View) error {
		all, err := v.History()
		for _, u := range all {
			ids = append(ids, u.ID)
		}
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return ids
}

func (c *commands) wantHistory(ids ...string) {
	c.t.Helper()
	if got := c.history(); !slices.Equal(got, ids) {
		c.t.Errorf("the history is %v, want %v", got, ids)
	}
}

func TestHistory_KeepsEndedUpgrades(t *testing.T) {
	c := newCommands(t)
	c.must(OpClusterInit, ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: Level}, Admin: model.User{Name: "admin"}})
	c.staged("never started")
	c.wantHistory()
	c.must(OpUpgradeClear, UpgradeRef{ID: "never started"})
	c.wantHistory()
	c.ended("a", model.PhaseFailed)
	c.wantHistory("a")
	c.must(OpUpgradeClear, UpgradeRef{ID: "a"})
	c.wantHistory("a")
	c.ended("b", model.PhaseFinished)
	c.must(OpUpgradeComplete, UpgradeComplete{ID: "b"})
	c.staged("c") // replaces b
	c.wantHistory("b", "a")
	c.must(OpUpgradeStart, UpgradeStart{ID: "c"})
	c.must(OpUpgradeStop, UpgradeRef{ID: "c"})
	c.must(OpUpgradeClear, UpgradeRef{ID: "c"})
	c.wantHistory("c", "b", "a")

	err := c.View(func(v *View) error {
		u, err := itemOf(v, "c")
		if u.Ended == "" || u.Final == "" {
			t.Errorf("c ended at %q: %q", u.Ended, u.Final)
		}
		if _, missing := itemOf(v, "never started"); !errors.Is(missing, ErrNotFound) {
			t.Errorf("upgrade that never started: got %v, want ErrNotFound", missing)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	before := c.digest()
	c.reopen()
	c.wantHistory("c", "b", "a")
	if after := c.digest(); after != before {
		t.Error("the digest changed over a restart")
	}
}

func TestHistory_EvictsOldest(t *testing.T) {
	c := newCommands(t)
	var want []string
	for i := range historyKept + 3 {
		id := fmt.Sprintf("u%d", i)
		c.ended(id, model.PhaseFailed)
		c.must(OpUpgradeClear, UpgradeRef{ID: id})
		want = append([]string{id}, want...)
	}
	c.wantHistory(want[:historyKept]...)
}

func TestHistory_LaggingMembers(t *testing.T) {
	c := newCommands(t)
	c.ended("a", model.PhaseFinished)
	c.must(OpUpgradeClear, UpgradeRef{ID: "a"})
	c.must(OpUpgradeNote, UpgradeRef{ID: "a", Note: "n3: done"}) // the note is added to the release record
	err := c.View(func(v *View) error {
		u, err := itemOf(v, "a")
		if len(u.Transcript) != 1 {
			t.Errorf("transcript %q", u.Transcript)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	c.wantHistory("a")
}

func TestHistory_SupersededRelease(t *testing.T) {
	c := newCommands(t)
	c.must(OpClusterInit, ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: Level}, Admin: model.User{Name: "admin"}})
	for _, id := range []string{"a", "b"} {
		c.ended(id, model.PhaseFinished)
		c.must(OpUpgradeClear, UpgradeRef{ID: id})
		c.must(OpUpgradeComplete, UpgradeComplete{ID: id}) // after the last member has caught up
	}
	err := c.View(func(v *View) error {
		u, err := itemOf(v, "a")
		if !u.Completed {
			t.Error("the history does not mark upgrade a as completed")
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	c.wantHistory("b", "a")
}

func TestCheck_ReadsHistory(t *testing.T) {
	c := newCommands(t)
	c.ended("a", model.PhaseFailed)
	c.must(OpUpgradeClear, UpgradeRef{ID: "a"})
	refused := errors.New("not kept")
	err := c.db.Update(func(tx *bolt.Tx) error {
		if err := NewView(tx).Check(); err != nil {
			t.Error(err)
		}
		if err := tx.Bucket(bucketHistory).Put([]byte("x"), []byte(`{"from-the-future":1}`)); err != nil {
			return err
		}
		if err := NewView(tx).Check(); err == nil {
			t.Error("an unreadable history record was ignored")
		}
		return refused
	})
	if !errors.Is(err, refused) {
		t.Error(err)
	}
}

func TestHistory_EntryPerRun(t *testing.T) {
	c := newCommands(t)
	c.must(OpClusterInit, ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: Level}, Admin: model.User{Name: "admin"}})
	c.ended("a", model.PhaseFailed)
	c.must(OpUpgradeStart, UpgradeStart{ID: "a"})
	c.wantHistory("a") // the second run is in progress
	c.must(OpUpgradeMove, UpgradeMove{ID: "a", From: model.PhaseChecking, To: model.PhaseFinished, Final: "all is well"})
	c.wantHistory("a", "a")
	c.must(OpUpgradeClear, UpgradeRef{ID: "a"})
	c.must(OpUpgradeComplete, UpgradeComplete{ID: "a"})
	c.wantHistory("a", "a")
	for id, final := range map[string]string{"a": "it ended", "a-2": "all is well"} {
		err := c.View(func(v *View) error {
			u, err := itemOf(v, id)
			if u.Final != final || u.Completed != (id == "a-2") || u.RunID() != id {
				t.Errorf("%s ended with %q, completed %t", id, u.Final, u.Completed)
			}
			return err
		})
		if err != nil {
			t.Errorf("%s: %v", id, err)
		}
	}
}

func itemOf(v *View, id string) (model.Upgrade, error) {
	all, err := v.History()
	if err != nil {
		return model.Upgrade{}, err
	}
	u, found := HistoryItem(all, id)
	if !found {
		err = ErrNotFound
	}
	return u, err
}
