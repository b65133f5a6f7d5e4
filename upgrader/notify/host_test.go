package notify

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func patchPicture() ledger.Picture {
	u := sample.Asking(sample.Rollout(), started)
	u.From, u.Archive = "", model.Archive{Hosts: &model.HostRun{Patch: true}}
	for i := range u.Members {
		u.Members[i].Image, u.Members[i].Host = "", &model.HostWork{Packages: []model.PackageChange{{Name: "libc6"}}}
	}
	return ledger.Picture{Members: sample.Members(), Runs: []*model.Upgrade{u}}
}

func TestDueNotices_Patch(t *testing.T) {
	for want, change := range map[string]func(*model.Upgrade){
		"Patched 3 hosts: 1 update installed.\n": func(u *model.Upgrade) {
			sample.Done(u, "n1", "n2", "n3").Phase, u.Completed = model.PhaseFinished, true
		},
		"\nCause: n2: dpkg failed\nRun: u1, the patch of the hosts": func(u *model.Upgrade) {
			u.Phase, u.Final = model.PhaseFailed, "n2: dpkg failed"
		},
		"\n- theseus run resume u1\n- theseus run stop u1: stop after the current step": func(u *model.Upgrade) {
			u.Paused = &model.Pause{By: "eve"}
		},
	} {
		p := patchPicture()
		change(p.Default())
		if got := worded(p, nil); len(got) != 1 || !strings.Contains(got[0].Text, want) {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
}

// The leader records the wait repeatedly, and its computed start may differ by a second each time. Only
// one alarm may be sent.
func TestWaiting_OneAlarmForAbsentHost(t *testing.T) {
	p := patchPicture()
	u := sample.Turn(p.Default(), "n2", model.StepLeaving)
	u.Wait = model.Wait{For: rollout.WaitKey(u, true), Why: "n2 has not returned", Unanswered: true, At: "2026-12-22T00:15:00Z", Passed: 15 * time.Minute}
	first := waiting(p, p.Default())
	u.Wait.At, u.Wait.Passed = "2026-12-22T00:18:01Z", 18*time.Minute
	second := waiting(p, p.Default())
	if len(first) != 1 || len(second) != 1 || first[0].ID != second[0].ID || !strings.Contains(mustText(p, u), "theseus host give-up n2") {
		t.Errorf("got %+v, and then %+v", first, second)
	}
}

func TestMaintenanceReminder_Daily(t *testing.T) {
	since := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	p := ledger.Picture{Members: sample.Members(), Maintenances: []model.Maintenance{{ID: "m", Member: "n2", By: "eve", Reason: "a new disk", Since: model.Stamp(since)}}}
	var hours []int
	sent := map[string]bool{}
	for hour := range 72 {
		for _, n := range maintenanceReminder(p, since.Add(time.Duration(hour)*time.Hour)) {
			if !sent[n.ID] {
				sent[n.ID], hours = true, append(hours, hour)
			}
			if n.Type != model.NoticeMaintenance || !strings.Contains(n.Text, "n2 is in maintenance by eve") || !strings.Contains(n.Text, "a new disk") {
				t.Fatalf("got %+v", n)
			}
		}
	}
	if len(hours) != 2 || hours[0] != 24 || hours[1] != 48 {
		t.Errorf("reminders after %v hours", hours)
	}
}

func TestDueNotices_RetriedPatch(t *testing.T) {
	p := patchPicture()
	u := p.Default()
	u.Phase, u.Runs, u.ScheduledTry = model.PhaseFailed, 1, 1
	u.Archive.Hosts.Scheduled = &model.ScheduledPatch{}
	if got := worded(p, nil); len(got) != 1 || !strings.Contains(got[0].Text, "tries again") {
		t.Errorf("the first failure: %+v", got)
	}
	u.ScheduledTry = 2
	if got := worded(p, nil); len(got) != 0 {
		t.Errorf("the second failure: %+v", got)
	}
	u.Members[0].Claimed = u.Started
	if got := worded(p, nil); len(got) != 1 {
		t.Errorf("a failure in a turn: %+v", got)
	}
}
