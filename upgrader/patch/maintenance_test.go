package patch

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestMaintenance_RunningAttempt(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		work := &model.ServiceJob{Package: "shop", Service: "shop",
			Clusters: []model.MigrationTarget{{Hosts: []string{"1"}}}}
		c.must(fsm.OpJobMigrate,
			fsm.JobMigrate{Upgrade: "u", Action: "fill", Phase: model.Migrate, Service: work, Past: true})
		jobs, err := c.records.View().Jobs()
		c.ok(err)
		job := jobs[0].ID
		c.must(fsm.OpJobTake, fsm.JobTake{ID: job, Runner: "2"})
		c.must(fsm.OpAttemptBegin, fsm.AttemptBegin{Job: job, Epoch: 1, Member: "1"})

		c.refused(c.Enter(t.Context(), "n1", newDisk, "eve"), model.Conflict,
			"the migration fill of shop runs on n1: wait for its end, or kill it with `theseus jobs cancel "+job+"`")

		attempt := c.picture().ServiceData.Attempts[0]
		c.must(fsm.OpAttemptReport, fsm.AttemptReport{ID: attempt.ID, Member: "1", Gone: true})
		c.ok(c.Enter(t.Context(), "n1", newDisk, "eve"))
	})
}
