package backup

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestPruneScheduled(t *testing.T) {
	c := newTestCluster(t, "a", "b", "c")
	c.done(fsm.OpBackupSchedule, fsm.BackupSchedule{Schedule: model.BackupSchedule{Every: "1d", Keep: 2}})
	made := func(b model.Backup, err error) model.Backup {
		t.Helper()
		c.do(err)
		return b
	}
	a := c.members["a"].keeper
	manual := made(a.Make(t.Context(), "", "admin"))
	beforeUpgrade := made(a.make(t.Context(), automatic, "", ""))
	made(a.MakeScheduled(t.Context())) // its leader died before recording it

	other := otherCluster(t)
	other.files.dataDir = a.DataDir // as if an operator had copied the file here
	foreign := made(other.write(scheduled, "", ""))

	var recorded []string
	for i := range automaticKept + 2 {
		leader := map[bool]string{true: "a", false: "b"}[i < automaticKept+1]
		b := made(c.members[leader].keeper.MakeScheduled(t.Context()))
		c.done(fsm.OpBackupAttempt, fsm.BackupAttempt{After: i, Backup: &b})
		recorded = append(recorded, b.Name)
	}
	c.done(fsm.OpBackupAttempt, fsm.BackupAttempt{After: len(recorded), Error: "disk full"})
	inProgress := made(c.members["b"].keeper.MakeScheduled(t.Context()))

	previous, last := recorded[len(recorded)-2], recorded[len(recorded)-1]
	for id, want := range map[string][]string{
		"a": {manual.Name, beforeUpgrade.Name, foreign.Name, previous},
		"b": {manual.Name, beforeUpgrade.Name, previous, last, inProgress.Name},
		"c": {last, inProgress.Name},
	} {
		k := c.members[id].keeper
		c.do(k.PruneScheduled())
		got, err := k.files.names()
		c.do(err)
		if diff := cmp.Diff(slices.Sorted(slices.Values(want)), got); diff != "" {
			t.Errorf("the files of %s: %s", id, diff)
		}
	}
}

// otherCluster returns the Keeper of a cluster whose ID differs from newTestCluster's.
func otherCluster(t *testing.T) *Keeper {
	c := &testCluster{t: t, members: map[string]*testMember{}}
	c.members["x"] = c.addMember("x")
	c.done(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "other", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}})
	return c.members["x"].keeper
}
