package fsm

import (
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
)

// A restore brings the owed migrations. It brings no attempt, which no member of the new cluster could report gone.
func TestRestore_OwedMigrations(t *testing.T) {
	old := newCommands(t).atLevel(Level)
	work := &model.ServiceJob{Package: "shop", Service: "shop", Version: "2.0", Image: "tree",
		Clusters: []model.MigrationTarget{{Cluster: "eu", Hosts: []string{"n1"}}}}
	old.must(OpMemberReport, MemberReport{Member: model.Member{ID: "n1", Name: "n1"}})
	old.must(OpJobMigrate, JobMigrate{Upgrade: "u", Action: "fill", Phase: model.Migrate, Service: work, Past: true})
	job := MigrationJob("fill", old.next-1)
	old.must(OpJobTake, JobTake{ID: job, Runner: "n1"})
	old.must(OpAttemptBegin, AttemptBegin{Job: job, Epoch: 1, Cluster: "eu", Member: "n1"})
	all, found, err := readAll(old.backup())
	if err != nil {
		t.Fatal(err)
	}

	c := fresh(t)
	c.put("r", all)
	c.must(OpRestoreCommit, RestoreCommit{ID: "r", Records: found.Records, Digest: found.Digest, Cluster: "newer"})
	want := []model.OwedMigration{
		{Name: "fill", Phase: model.Migrate, Service: "shop", Version: "2.0", Image: "tree", Cluster: "eu"}}
	if d, err := Read(c, (*View).ServiceData); !slices.Equal(d.Owed, want) || len(d.Attempts) > 0 || err != nil {
		t.Errorf("the restored cluster has %+v: %v", d, err)
	}
}
