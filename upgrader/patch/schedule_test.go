package patch

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// withSchedule runs a test on a cluster that patches itself each night.
func withSchedule(t *testing.T, test func(*cluster)) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.SetSchedule(t.Context(), model.PatchSchedule{Window: "02:00-05:00 UTC", Security: true}, "eve"))
		test(c)
	})
}

// poll runs the schedule at the given day and hour, and returns the ID of the run on record, or "".
func (c *cluster) poll(day, hour int) string {
	c.t.Helper()
	all, err := c.readSchedules()
	for _, status := range all {
		_, startErr := c.startDue(c.t.Context(), status, time.Date(2030, 1, day, hour, 0, 0, 0, time.UTC))
		err = errors.Join(err, startErr)
	}
	c.ok(err)
	if up := c.picture().Default(); up != nil {
		return up.ID
	}
	return ""
}

func (c *cluster) finish() {
	c.t.Helper()
	up := c.picture().Default()
	c.move(model.PhaseFinished)
	c.must(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: up.ID, Without: []string{"1", "2", "3"}})
}

func (c *cluster) wantMessages(n int, lastRefusal string) {
	c.t.Helper()
	box, err := fsm.Past{View: c.records.View()}.Outbox()
	c.ok(err)
	status, err := c.NamedSchedule("")
	c.ok(err)
	if got := status.Last.Refusal; len(box.Notices) != n || !strings.Contains(got, lastRefusal) || (got == "") != (lastRefusal == "") {
		c.t.Errorf("%d messages, and the last refusal is %q; want %d and %q", len(box.Notices), got, n, lastRefusal)
	}
}

func TestSetSchedule_BadWindow(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		for _, window := range []string{"", "soon", "Sun 25:00-26:00", "Sun 02:00-05:00 Mars/Olympus"} {
			c.refused(c.SetSchedule(t.Context(), model.PatchSchedule{Window: window}, "eve"), model.Malformed, "")
		}
		c.ok(c.RemoveSchedule(t.Context(), "eve"))
		_, err := c.NamedSchedule("")
		c.refused(err, model.NotFound, "there is no patch schedule")
	})
}

func TestSchedule_OnePatchPerWindowOpening(t *testing.T) {
	withSchedule(t, func(c *cluster) {
		if c.poll(1, 1) != "" {
			t.Fatal("a patch has started before the window")
		}
		first := c.poll(1, 2)
		if up := c.picture().Default(); up == nil || !up.Archive.Hosts.Security || up.Options.Window == "" || up.By != "the schedule of eve" {
			t.Fatalf("in the window: %+v", up)
		}
		c.finish()
		if c.poll(1, 4) != first || c.poll(1, 6) != first {
			t.Error("a second patch has started on the same day")
		}
		second := c.poll(2, 2)
		if second == first || c.poll(3, 2) != second {
			t.Error("the next opening has no patch, or the one after it does not continue that")
		}
		if c.finish(); c.poll(3, 3) != second {
			t.Error("an opening has continued one patch, and started another")
		}
		c.wantMessages(0, "")
	})
}

func TestSchedule_OneMessagePerWindowOpening(t *testing.T) {
	withSchedule(t, func(c *cluster) {
		for _, what := range []string{"n2 is down", "n2 is down", "n3 is down"} {
			c.found = []model.Finding{{Name: "unreachable", Severity: model.Hard, What: what}}
			c.poll(1, 2)
			c.wantMessages(1, what)
		}
		c.poll(2, 2)
		c.wantMessages(2, "n3 is down")
		if c.found = nil; c.poll(2, 3) == "" {
			t.Error("a refused patch is not tried again")
		}
		c.wantMessages(2, "")
	})
}

func TestSchedule_AfterFailedPatch(t *testing.T) {
	withSchedule(t, func(c *cluster) {
		first := c.poll(1, 2)
		c.move(model.PhaseFailed)
		second := c.poll(2, 2)
		if second == first {
			t.Fatal("a patch that has failed in its checks blocks the schedule")
		}
		c.claim()
		c.ok(c.GiveUp(t.Context(), "n1", "eve"))
		c.move(model.PhaseFailed)
		if c.poll(3, 2) != second {
			t.Fatal("a patch that has failed on a host is taken to the next one")
		}
		c.wantMessages(1, "has left a host unhealthy")

		c.must(fsm.OpHostRepaired, fsm.UpgradeMember{ID: second, Member: "1"})
		if c.poll(3, 3) == second {
			t.Error("a failed patch blocks the schedule although its host is healthy again")
		}
	})
}

func TestSchedule_Options(t *testing.T) {
	set := func(c *cluster, o model.PatchOptions) error {
		return c.SetSchedule(t.Context(), model.PatchSchedule{Window: "02:00-05:00 UTC", NoReboot: true, RestartOthers: true, Options: &o}, "eve")
	}
	inCluster(t, fsm.Level, func(c *cluster) {
		c.refused(set(c, model.PatchOptions{Probation: "soon"}), model.Malformed, "probation")
		for _, name := range []string{"speed", "bake", ""} {
			c.refused(set(c, model.PatchOptions{More: map[string]string{name: "1h"}}), model.Malformed, "unknown field")
		}
		for want, o := range map[string]model.PatchOptions{
			"no finding": {Ignore: []string{"weather"}}, "n9": {Exclude: []string{"n9"}},
			"no host is left": {Exclude: []string{"n1", "n2", "3"}}, "holdAfter": {HoldAfter: 3},
		} {
			c.refused(set(c, o), model.Refused, want)
		}
		c.ok(set(c, model.PatchOptions{Deadline: "2h", Probation: "0s", HealthWait: "9s", Await: "1m", HoldAfter: 1,
			Exclude: []string{"n3"}, Ignore: []string{"quorum"}}))
		c.poll(1, 2)
		up := c.picture().Default()
		want := model.Options{Deadline: 2 * time.Hour, Await: time.Minute, HoldAfter: 1, Window: "02:00-05:00 UTC",
			Exclude: []string{"3"}, Ignore: []string{"quorum"}, More: map[string]string{model.OptionHealthWait: "9s"}}
		order := model.HostRun{Patch: true, RestartOthers: true, Reboot: model.RebootNever, Scheduled: &model.ScheduledPatch{Purpose: model.PatchRegular}}
		status, err := c.NamedSchedule("")
		c.ok(err)
		order.Scheduled.SetAt = status.Since
		if diff := cmp.Diff(want, up.Options) + cmp.Diff(order, *up.Archive.Hosts); diff != "" {
			t.Error(diff)
		}
	})
}

// failAt fails the run on record at an hour of the first day.
func (c *cluster) failAt(hour int) {
	c.t.Helper()
	up := c.picture().Default()
	fail := fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: up.ID, From: up.Phase, To: model.PhaseFailed})
	fail.At = stamp(time.Date(2030, 1, 1, hour, 0, 0, 0, time.UTC))
	c.ok(c.records.Apply(fail))
}

func TestSchedule_RetriesBeforeAnyTurn(t *testing.T) {
	withSchedule(t, func(c *cluster) {
		for range 30 {
			failed := c.poll(1, 2)
			c.failAt(2)
			if c.poll(1, 2) != failed || c.poll(1, 5) != failed {
				t.Fatal("retried without a pause, or after the window")
			}
			c.found = []model.Finding{{Name: "unreachable", Severity: model.Hard, What: "n2 is down"}}
			c.poll(1, 3)
			c.wantMessages(0, "n2 is down")
			c.found = nil
			if c.poll(1, 3) == failed {
				t.Fatal("not retried")
			}
		}
		history, err := c.records.View().History()
		c.ok(err)
		if len(history) != 1 || history[0].ScheduledTry != 1 {
			t.Errorf("the history has %d entries, want only the first failure", len(history))
		}
	})
}

func TestSchedule_NoRetry(t *testing.T) {
	for name, end := range map[string]func(*cluster){
		"after a turn": func(c *cluster) {
			c.claim()
			c.ok(c.GiveUp(t.Context(), "n1", "eve"))
			c.failAt(2)
		},
		"after unstage": func(c *cluster) {
			c.failAt(2)
			c.must(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: c.picture().Default().ID})
		},
		"of an operator's reboot": func(c *cluster) {
			c.failAt(2)
			c.ok(c.tryStart(t.Context(), model.HostRun{Reboot: model.RebootAlways}, nil, "eve"))
			c.failAt(2)
		},
	} {
		inCluster(t, fsm.Level, func(c *cluster) {
			c.ok(c.SetSchedule(t.Context(), model.PatchSchedule{Window: "02:00-05:00 UTC"}, "eve"))
			c.poll(1, 2)
			end(c)
			if before := c.poll(1, 1); c.poll(1, 4) != before {
				t.Errorf("a retry %s", name)
			}
			status, err := c.NamedSchedule("")
			c.ok(err)
			stale := opening{Picture: c.picture(), Opening: fsm.Opening{Closes: status.Last.Closes}, schedule: scheduleFacts{PatchScheduleStatus: status}}
			c.refused(c.startScheduled(t.Context(), stale, regularPatch), model.Conflict, "") // as from a leader with stale records
		})
	}
}

func TestNextAttempt_StartMovedAfterItsPatch(t *testing.T) {
	w, err := timetext.ParseWindow("Wed 04:00-06:00")
	status := model.PatchScheduleStatus{Last: &model.PatchAttempt{Upgrade: "u", Closes: "2026-12-30T06:00:00Z"}}
	s := scheduleFacts{attempt: *status.Last, open: w}
	s.Options = &model.PatchOptions{}
	next := s.nextAttempt(ledger.Picture{}, time.Date(2026, 12, 30, 3, 0, 0, 0, time.UTC))
	if err != nil || stamp(next) != "2027-01-06T04:00:00Z" {
		t.Errorf("got %s, %v", next, err)
	}
}

func TestSchedule_NoNextTimeWhileBlocked(t *testing.T) {
	withSchedule(t, func(c *cluster) {
		id := c.poll(1, 2)
		c.must(fsm.OpUpgradePause, fsm.UpgradePause{ID: id, By: "eve"})
		if s, err := c.NamedSchedule(""); err != nil || s.Next == "" || !strings.Contains(s.Waits, "is paused: see `theseus run why "+id[:12]+"`") {
			t.Errorf("paused: %+v, %v", s, err)
		}
		c.must(fsm.OpUpgradeResume, fsm.UpgradeRef{ID: id})
		if s, err := c.NamedSchedule(""); err != nil || s.Next == "" || s.Waits != "" {
			t.Errorf("resumed: %+v, %v", s, err)
		}
	})
}

func TestSchedule_CallsInSecondRefusedOpening(t *testing.T) {
	withSchedule(t, func(c *cluster) {
		c.found = []model.Finding{{Name: "unreachable", Severity: model.Hard, What: "n2 is down"}}
		for day, want := range []int{0, 1, 0} {
			if day == 2 {
				c.found = nil
			}
			c.poll(day+1, 2)
			if calls, err := c.Calls(time.Now()); err != nil || len(calls) > 0 {
				t.Errorf("in opening %d, before a retry: %v, %v", day+1, calls, err)
			}
			if calls, err := c.Calls(time.Now().Add(2 * refusalPause)); err != nil || len(calls) != want {
				t.Errorf("in opening %d: %v, %v", day+1, calls, err)
			}
		}
	})
}

func TestSchedule_NoCallWhileAnotherRunWorks(t *testing.T) {
	withSchedule(t, func(c *cluster) {
		c.ok(c.tryStart(t.Context(), model.HostRun{Reboot: model.RebootAlways}, nil, "eve"))
		c.poll(1, 2)
		c.poll(2, 2)
		s, err := c.NamedSchedule("")
		c.ok(err)
		if calls, err := c.Calls(time.Now().Add(2 * refusalPause)); err != nil || len(calls) > 0 || s.Last.Refusal == "" {
			t.Errorf("after %+v: %v, %v", s.Last, calls, err)
		}
	})
}

func TestSetSchedule_StoresShortForms(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		for _, bake := range []string{"1 week", "168h"} {
			options := &model.PatchOptions{First: "n1", Bake: bake}
			c.ok(c.SetSchedule(t.Context(), model.PatchSchedule{Window: "weekdays 2am-5am", Options: options}, "ann"))
			s, err := c.NamedSchedule("")
			c.ok(err)
			if s.Window != "Mon-Fri 02:00-05:00" || s.Options.Bake != "7d" {
				t.Errorf("after %s it is stored as %q with a bake of %q", bake, s.Window, s.Options.Bake)
			}
		}
	})
}
