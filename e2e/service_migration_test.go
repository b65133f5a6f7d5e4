package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// sharedData is a directory that stands for a service's database. Each attempt adds a line to its journal.
type sharedData struct {
	*testing.T
	dir string
}

func newSharedData(t *testing.T) sharedData {
	dir := must[string](t)(os.MkdirTemp("", "theseus-data-"))
	t.Cleanup(func() { os.RemoveAll(dir) })
	check(t, os.Chmod(dir, 0o777))
	return sharedData{t, dir}
}

// migrations returns the manifest's field. fill waits for the file "go", and for no longer than the directory exists.
func (d sharedData) migrations() string {
	return fmt.Sprintf(`migrations:
  - name: add
    phase: expand
    check: none
    run: echo add $(cat "$THESEUS_NEW/opt/kv/release" "$THESEUS_OLD/opt/kv/release") >>%[1]s/journal
  - name: fill
    phase: migrate
    check: test -e %[1]s/filled
    run: |
      echo fill $(cat "$THESEUS_ROOT/opt/kv/release") >>%[1]s/journal
      echo $THESEUS_MEMBER >%[1]s/host; echo progress 1 4
      while [ -d %[1]s ] && [ ! -e %[1]s/go ]; do sleep 0.1; done
      echo the last rows >&2; touch %[1]s/filled
  - {name: drop, phase: contract, check: none, run: echo drop >>%[1]s/journal}`, d.dir)
}

func (d sharedData) read(name string) string {
	return strings.TrimSpace(string(must[[]byte](d.T)(os.ReadFile(d.dir + "/" + name))))
}

func (d sharedData) hasHad(want ...string) {
	d.Helper()
	if got := d.read("journal"); got != strings.Join(want, "\n") {
		d.Fatalf("the migrations were %q, want %q", got, want)
	}
}

// migrationWhen waits until the progress of a migration fits.
func migrationWhen(t *testing.T, c *lab.Cluster, name string,
	fits func(model.MigrationProgress) bool) (m model.MigrationProgress) {
	t.Helper()
	var r model.MigrationReport
	err := lab.Until(testContext(t), "the migration "+name, func() (bool, error) {
		if c.Get(testContext(t), c.Members[0], "/api/v3/system/upgrade/progress", &r) != nil {
			return false, nil // a member is starting
		}
		for _, m = range r.Migrations {
			if m.Name == name {
				return fits(m), nil
			}
		}
		return false, nil
	})
	if err != nil {
		t.Fatalf("%v: %+v", err, r)
	}
	return m
}

func isAQuarterDone(m model.MigrationProgress) bool { return m.Percent == 25 }
func isMigrated(m model.MigrationProgress) bool     { return m.State == "done" }

func TestService_Migrations(t *testing.T) {
	t.Parallel()
	c, kv := newKV(t, nil)
	ctx, m, data := testContext(t), c.Members[0], newSharedData(t)
	check(t, c.Staged(ctx, m, kvPackage(t, "1.1.0", "", data.migrations())))
	check(t, c.Run(ctx, m, `{"probation":"0s","hold":true}`))

	fill := migrationWhen(t, c, "fill", isAQuarterDone)
	runsKV(t, kv, "1.1.0", "1.1.0", "1.1.0")
	check(t, c.CreateProfile(ctx, m, "writes-go-on"))
	host := c.Named(data.read("host"))
	check(t, host.Signal(syscall.SIGKILL))
	check(t, lab.Until(ctx, "the end of the daemon", func() (bool, error) {
		_, runs := host.Daemon()
		return !runs, nil
	}))
	check(t, host.Start())
	check(t, host.AwaitReady(ctx))
	check(t, os.WriteFile(data.dir+"/go", nil, 0o644))

	s := statusWhen(t, c, m, "the hold", func(s lab.Status) bool { return s.Outcome != "" })
	endsAs(t, s, model.OutcomeHeld)
	data.hasHad("add 1.1.0 1.0.0", "fill 1.1.0")
	prints(t, c, "jobs log "+fill.Job, "progress 1 4", "the last rows")

	must[string](t)(c.CLI(ctx, m, "system", "upgrade", "complete"))
	migrationWhen(t, c, "drop", isMigrated)
	if r := checkKVReceipt(t, c, model.OutcomeCompleted, "1.0.0", "1.1.0"); !slices.Contains(r.Migrated, "fill") {
		t.Errorf("the receipt says %+v", r)
	}
	unstageNow(t, c)
	prints(t, c, "jobs run fill --follow", "its check found nothing to do")
	data.hasHad("add 1.1.0 1.0.0", "fill 1.1.0", "drop")
}
