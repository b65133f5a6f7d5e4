//go:build thorough

package e2e

import (
	"net/http"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// A member is down during an upgrade of theseusd and then during one of a service. It returns while a restart
// waits for its window.
func TestService_MemberMissesBothUpgrades(t *testing.T) {
	t.Parallel()
	c, kv := newKV(t, nil)
	ctx, m, late := testContext(t), c.Members[0], kv.Hosts[2]
	check(t, late.Member.Stop(ctx))
	for _, file := range []string{archive(t, v110), kvPackage(t, "1.1.0", "")} {
		check(t, lab.Until(ctx, "the staging without n3", func() (bool, error) {
			_, err := c.CLI(ctx, m, "system", "upgrade", "stage", file, "--exclude", late.Name)
			return err == nil, err
		}))
		check(t, c.Run(ctx, m, `{"probation":"0s","ignore":["quorum"]}`))
		endsAs(t, statusWhen(t, c, m, "the end", func(s lab.Status) bool { return s.Outcome != "" }), model.OutcomeHeld, "n3")
		must[string](t)(c.CLI(ctx, m, "system", "upgrade", "complete", "--without", late.Name))
		statusWhen(t, c, m, "the completion", func(s lab.Status) bool { return s.Completed })
	}
	closed := time.Now().UTC().AddDate(0, 0, 3).Format("Mon") + " 02:00-05:00 UTC"
	options := `{"exclude":["` + late.Name + `"],"ignore":["quorum"],"window":"` + closed + `"}`
	a, err := c.Do(ctx, m, lab.Text("POST", "/api/v3/services/kv/restart", "", options))
	answered(t, a, err, http.StatusAccepted)
	check(t, late.Start())
	check(t, lab.Until(ctx, "n3 to catch up with both", func() (bool, error) {
		now, err := c.Look(ctx)
		return err == nil && now.Members[late.Name].Version == "1.1.0" && kv.Versions(ctx)[2] == "1.1.0", err
	}))
}
