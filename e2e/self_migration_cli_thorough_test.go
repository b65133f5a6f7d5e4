//go:build thorough

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// Runs an upgrade in background mode, pauses, speeds up and follows its migration, and completes it.
func TestMigration_CLI(t *testing.T) {
	t.Parallel()
	const name = "item-form-0"
	faster := fmt.Sprint(allItems / 10)
	c := newCluster(t, single)
	ctx := testContext(t)
	seedAllItems(t, c)
	m := c.Members[0]
	theseus := func(args ...string) string {
		t.Helper()
		return must[string](t)(c.CLI(ctx, m, args...))
	}
	says := func(said string, words ...string) {
		t.Helper()
		for _, w := range words {
			if !strings.Contains(strings.Join(strings.Fields(said), " "), w) {
				t.Errorf("output lacks %q:\n%s", w, said)
			}
		}
	}

	theseus("system", "upgrade", migrating(t, v110, name), "--mode", "background", "--throttle", slow, "--probation", "0s")

	if s := must[lab.Status](t)(c.Status(ctx, m)); s.Status != "finished" || s.Completed {
		t.Errorf("final state: %+v", s)
	}
	j := awaitMigration(t, c, m, name, "some items to be moved", func(j model.Job) bool { return j.Done > 0 })
	says(theseus("jobs", "show", j.ID, "-o", "table"), "migration migrate", "at most "+slow+"/s")
	theseus("jobs", "pause", j.ID)
	says(theseus("system", "upgrade", "progress", "-o", "table"), "version 1.1.0", "mode background", "state paused", "as admin requested", name+" migrate paused")
	if _, err := c.CLI(ctx, m, "system", "upgrade", "complete"); err == nil {
		t.Error("an upgrade whose migration rests is completed")
	}
	// The faster rate must still take seconds: speed is reported only from the second checkpoint.
	says(theseus("jobs", "pace", j.ID, "--rate", faster, "-o", "table"), "paused by admin", "at most "+faster+"/s")
	theseus("jobs", "resume", j.ID)
	says(theseus("system", "upgrade", "progress", "--follow"), "data: "+name+": ", fmt.Sprintf(" of %d, ", allItems), "/s, ", "left", "theseus system upgrade complete")
	says(theseus("system", "upgrade", "complete", "-o", "table"), "finished, completed")
	says(theseus("system", "upgrade", "progress", "-o", "table"), "state completed", "done 100 %")
	movedOnce(t, c, m)
}
