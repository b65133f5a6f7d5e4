package backup

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/testrecords"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

// fixture is a member with a simulated clock and disk.
type fixture struct {
	nodetest.NoCluster
	*testrecords.Records
	t        *testing.T
	runner   *Scheduler
	follower bool
	diskErr  error
	attempts []string // their times of day
	pruned   int
}

func newFixture(t *testing.T, s model.BackupSchedule) *fixture {
	f := &fixture{Records: testrecords.New(t, fsm.Level), t: t}
	f.Now = f.Now.Add(400 * time.Millisecond) // Backup.Made has whole seconds
	f.Do(fsm.OpBackupSchedule, fsm.BackupSchedule{Schedule: s})
	f.restart()
	return f
}

func (f *fixture) restart() {
	f.runner = &Scheduler{Node: &node.Node{Self: model.Member{Name: "n1"}, Records: f, Cluster: f, Log: slog.New(slog.DiscardHandler)}, Files: f}
}

func (f *fixture) Leading() bool { return !f.follower }

func (f *fixture) MakeScheduled(context.Context) (model.Backup, error) {
	f.attempts = append(f.attempts, f.Now.Format(time.TimeOnly))
	return model.Backup{Name: f.Now.Format(time.DateTime), Made: f.Now.Format(time.RFC3339)}, f.diskErr
}

func (f *fixture) PruneScheduled() error { f.pruned++; return nil }

// run advances the clock, and checks when backups were attempted.
func (f *fixture) run(d, step time.Duration, want string) {
	f.t.Helper()
	f.attempts = nil
	for end := f.Now.Add(d); f.Now.Before(end); f.Now = f.Now.Add(step) {
		if err := f.runner.pass(f.t.Context(), f.Now); err != nil {
			f.t.Fatal(err)
		}
	}
	if got := strings.Join(f.attempts, " "); got != want {
		f.t.Errorf("attempts at %q, want %q", got, want)
	}
}

func (f *fixture) record() fsm.ScheduledBackups {
	return testrecords.Read(f.Records, (*fsm.View).ScheduledBackups)
}

func TestRunner_RestartsAndMissedTimes(t *testing.T) {
	hourly := model.BackupSchedule{Every: "1h", Keep: 3}
	f := newFixture(t, hourly)
	f.run(90*time.Minute, time.Minute, "12:00:00 13:00:00")
	f.restart()
	f.Do(fsm.OpBackupSchedule, fsm.BackupSchedule{Schedule: hourly})
	f.run(time.Hour, time.Minute, "14:00:00")
	f.follower = true
	f.run(5*time.Hour, time.Minute, "")
	f.follower = false
	f.run(time.Hour, time.Minute, "19:30:00 20:00:00")
	if kept := f.record().Kept; len(kept) != 3 || kept[0] != "2026-03-02 20:00:00" {
		t.Errorf("kept %q", kept)
	}
	f.Do(fsm.OpBackupUnschedule, fsm.BackupUnschedule{})
	f.run(2*time.Hour, time.Minute, "")

	f.follower, f.pruned = true, 0
	f.restart()
	if f.run(time.Hour, time.Minute, ""); f.pruned != 1 {
		t.Errorf("a follower that returned pruned %d times", f.pruned)
	}
}

func TestRunner_RetriesAndReportsFailedBackup(t *testing.T) {
	f := newFixture(t, model.BackupSchedule{At: "12:01 UTC", Keep: 1})
	f.run(time.Minute, time.Second, "12:00:00")
	f.diskErr = errors.New("disk full")
	f.run(time.Minute, time.Second, "12:01:00 12:01:10 12:01:30")
	issues := testrecords.Read(f.Records, ScheduleIssues)
	if len(issues) != 1 || !strings.Contains(issues[0], "failed on n1 (3 attempts since 2026-03-02T12:01:00") || !strings.Contains(issues[0], "disk full") {
		t.Errorf("issues: %q", issues)
	}
	if due, err := Due(f.record(), f.Now); err != nil || due.UTC().Format(time.RFC3339) != "2026-03-02T12:01:00Z" || f.record().Kept[0] != "2026-03-02 12:00:00" {
		t.Errorf("while it fails: due %s, %v, with %+v", due, err, f.record())
	}
	f.restart()
	f.diskErr = nil
	f.run(time.Hour, time.Second, "12:02:10")
	if issues := testrecords.Read(f.Records, ScheduleIssues); len(issues) > 0 {
		t.Errorf("issues after a good backup: %q", issues)
	}
}

func TestRunner_ClockSetBack(t *testing.T) {
	f := newFixture(t, model.BackupSchedule{Every: "1h", Keep: 1})
	f.run(time.Minute, time.Minute, "12:00:00")
	f.Now = f.Now.AddDate(-1, 0, 0)
	f.run(90*time.Minute, time.Minute, "12:01:00 13:00:00")
}
