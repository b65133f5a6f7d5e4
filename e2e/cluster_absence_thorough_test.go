//go:build thorough

package e2e

import (
	"net/http"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
)

// Checks each member's safe-to-stop answer by stopping it, during another member's turn and during a
// migration.
func TestSafeToStop_CorrectDuringTurnAndMigration(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 5 })
	ctx := testContext(t)
	seedAllItems(t, c)
	const name = "item-form-0"
	check(t, c.Staged(ctx, c.Members[0], migrating(t, v110, name)))
	check(t, c.Run(ctx, c.Members[0], `{"probation":"30s","mode":"background","throttle":`+slow+`}`))
	holder := ""
	until(t, c, c.Members[0], "a member to be on probation", func(s lab.Status) bool {
		for _, n := range s.Nodes {
			if n.Step == string(model.StepProbation) {
				holder = n.Name
			}
		}
		return holder != ""
	})
	a, err := c.Do(ctx, c.Members[0], get("/api/v3/system/consensus/safe-to-stop/"+holder))
	answered(t, a, err, http.StatusConflict)
	stopEach(t, c, lists.Without(c.Members, func(m *lab.Member) bool { return m.Name == holder }))

	awaitMigration(t, c, c.Members[0], name, "some items to be moved", func(j model.Job) bool { return j.Done > 0 })
	stopEach(t, c, c.Members)
	awaitMigration(t, c, c.Members[0], name, "the migration to be done", func(j model.Job) bool { return j.State == model.JobDone })
}
