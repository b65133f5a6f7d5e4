//go:build thorough

package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// An operator kills a background migration and unstages its upgrade. The next package continues it.
func TestService_MigrationCanceledAndContinued(t *testing.T) {
	t.Parallel()
	c, _ := newKV(t, nil)
	ctx, m, data := testContext(t), c.Members[0], newSharedData(t)
	check(t, c.Staged(ctx, m, kvPackage(t, "1.1.0", "", data.migrations())))
	check(t, c.Run(ctx, m, `{"probation":"0s","mode":"background"}`))
	fill := migrationWhen(t, c, "fill", isAQuarterDone)
	statusWhen(t, c, m, "the end of the turns", func(s lab.Status) bool { return s.Status == "finished" })
	if out, err := c.CLI(ctx, m, "system", "upgrade", "complete"); err == nil {
		t.Fatalf("the upgrade was completed before its migration: %s", out)
	}

	must[string](t)(c.CLI(ctx, m, "jobs", "cancel", fill.Job))
	fill = migrationWhen(t, c, "fill", func(m model.MigrationProgress) bool { return m.State == "failed" })
	if fill.Attempts != 1 || !strings.Contains(fill.Error, "canceled by admin") {
		t.Errorf("after the cancellation: %+v", fill)
	}
	unstageNow(t, c)
	out, _ := c.CLI(ctx, m, "status", "-o", "table") // an issue may set the exit code
	if !strings.Contains(out, "the migration fill of kv 1.1.0 is unfinished") {
		t.Errorf("the status lacks the migration:\n%s", out)
	}

	check(t, c.Staged(ctx, m, kvPackage(t, "1.2.0", "")))
	if err := c.Run(ctx, m, noProbation); err == nil || !strings.Contains(err.Error(), "does not declare it") {
		t.Fatalf("a package without the migration: %v", err)
	}
	unstageNow(t, c)

	check(t, os.WriteFile(data.dir+"/go", nil, 0o644))
	check(t, c.Staged(ctx, m, kvPackage(t, "1.2.0", "", data.migrations())))
	check(t, c.Run(ctx, m, noProbation))
	migrationWhen(t, c, "drop", isMigrated)
	data.hasHad("add 1.1.0 1.0.0", "fill 1.1.0", "add 1.2.0 1.1.0", "fill 1.2.0", "drop")
	if out, _ := c.CLI(ctx, m, "status", "-o", "table"); strings.Contains(out, "unfinished") {
		t.Errorf("the status still has a migration:\n%s", out)
	}
}
