package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/model"
)

// The schedule survives a killed leader, and that member prunes its backup files when it restarts. Then
// profiles are restored from a scheduled backup, and from the backups of each release.
func TestBackupSchedule(t *testing.T) {
	t.Parallel()
	c, ctx := newCluster(t, nil), testContext(t)
	first := leaderOf(t, c, c.Members[0])
	m := allBut(c, first)[0]
	run := func(args ...string) string { t.Helper(); return must[string](t)(c.CLI(ctx, m, args...)) }
	awaitBackup := func(after uint64) model.Backup {
		t.Helper()
		var s model.BackupScheduleStatus
		check(t, lab.Until(ctx, "a scheduled backup", func() (bool, error) {
			err := c.Get(ctx, m, "/api/v3/backups/schedule?consistent=true", &s)
			return err == nil && s.Last != nil && s.Last.Index > after, err
		}))
		return *s.Last
	}
	check(t, c.CreateProfile(ctx, m, "web"))
	run("backup", "create")
	run("backup", "schedule", "set", "--every", "1s", "--keep", "2")
	awaitBackup(0)
	check(t, first.Kill(ctx))
	awaitBackup(awaitBackup(awaitBackup(0).Index).Index)
	check(t, first.Start())
	check(t, first.AwaitReady(ctx))
	run("backup", "schedule", "set", "--every", "366d", "--keep", "2")

	var list model.BackupList
	var s model.BackupScheduleStatus
	check(t, lab.Until(ctx, "the retention to leave one manual and two scheduled backups", func() (bool, error) {
		list = model.BackupList{}
		if err := c.Get(ctx, m, "/api/v3/backups", &list); err != nil {
			return false, err
		}
		if err := c.Get(ctx, m, "/api/v3/backups/schedule?consistent=true", &s); err != nil {
			return false, err
		}
		manual := slices.ContainsFunc(list.Backups, func(b model.Backup) bool { return strings.HasPrefix(b.Name, "manual-") })
		// Setting the schedule may have triggered one extra backup.
		if !manual || len(list.Backups) != 3 || len(list.Silent) > 0 || unixOf(t, s.Next) < unixOf(t, s.Last.Made)+86400 {
			return false, fmt.Errorf("%+v, next at %s", list, s.Next)
		}
		return true, nil
	}))
	for _, member := range c.Members {
		got := awaitMetrics(t, c, member, scraped{"theseus_backup_last_success_timestamp_seconds": unixOf(t, s.Last.Made), "theseus_backup_due_timestamp_seconds": unixOf(t, s.Next)})
		for _, name := range scheduleMetrics {
			if _, has := got[name]; !has {
				t.Errorf("%s lacks %s", member.Name, name)
			}
		}
	}

	a, err := c.Do(ctx, m, lab.Text("DELETE", "/api/v3/profiles/web", "", ""))
	answered(t, a, err, http.StatusOK)
	var result model.ProfileRestore
	check(t, json.Unmarshal([]byte(run("backup", "restore", s.Last.Name, "--profile", "web", "--yes", "--format", "json")), &result))
	if _, has := profilesOf(t, c, first)["web"]; !has || !result.Restored || result.Profiles[0].Action != "create" {
		t.Errorf("restored %+v; the profile exists: %t", result, has)
	}

	for _, r := range released.All {
		restore := []string{"backup", "restore", unpacked(t, fixture(r, "backup.gz")), "--yes", "--force", "--profile"}
		run(append(restore, "kept", "--profile", "kept empty")...)
		_, err := c.CLI(ctx, m, append(restore, "kept-large")...)
		if r.Level == 3 && err != nil && strings.Contains(err.Error(), "send the request to the leader") {
			_, err = c.CLI(ctx, leaderOf(t, c, m), append(restore, "kept-large")...)
		}
		check(t, err)
		var value json.RawMessage
		if check(t, c.Get(ctx, m, "/api/v3/profiles/kept-large/params/value?consistent=true", &value)); string(value) != largestParam(r) {
			t.Errorf("%s: the large param has %d bytes after the restore", r.Name(), len(value))
		}
	}
}

func unixOf(t *testing.T, stamp string) float64 {
	t.Helper()
	return float64(must[time.Time](t)(time.Parse(time.RFC3339, stamp)).Unix())
}
