package rollout

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func noon() time.Time { return time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC) }

func TestSchedule_EarlyDueOrLate(t *testing.T) {
	for _, c := range []struct {
		at, window string
		now        time.Duration // from noon
		want       StartHour
		due        string
	}{
		{"2026-11-21T12:00:00Z", "", -time.Nanosecond, StartEarly, "2026-11-21T12:00:00Z"},
		{"2026-11-21T12:00:00Z", "", 0, StartDue, "2026-11-21T12:00:00Z"},
		{"2026-11-21T12:00:00Z", "", StartGrace, StartDue, "2026-11-21T12:00:00Z"},
		{"2026-11-21T12:00:00Z", "", StartGrace + 1, StartLate, "2026-11-21T12:00:00Z"},
		{"2026-11-21T13:00:00+01:00", "", 0, StartDue, "2026-11-21T12:00:00Z"},

		// A start is due while its window is open, and again in the next window.
		{"", "13:00-14:00", 0, StartEarly, "2026-11-21T13:00:00Z"},
		{"", "13:00-14:00", 100 * time.Minute, StartDue, "2026-11-21T13:40:00Z"},
		{"", "13:00-14:00", 2 * time.Hour, StartEarly, "2026-11-22T13:00:00Z"},
		{"2026-11-21T13:30:00Z", "13:00-14:00", 80 * time.Minute, StartEarly, "2026-11-21T13:30:00Z"},
		{"2026-11-21T13:30:00Z", "13:00-14:00", 90 * time.Minute, StartDue, "2026-11-21T13:30:00Z"},
		{"2026-11-21T15:00:00Z", "13:00-14:00", 90 * time.Minute, StartEarly, "2026-11-22T13:00:00Z"},
		{"2026-11-20T15:00:00Z", "13:00-14:00", 90 * time.Minute, StartDue, "2026-11-21T13:30:00Z"},
	} {
		s := &model.Schedule{At: c.at, Options: model.Options{Window: c.window}}
		got, when, err := HourOf(s, noon().Add(c.now))
		if err != nil || got != c.want || when.UTC().Format(time.RFC3339) != c.due {
			t.Errorf("at %q in %q, %s from noon: %s at %s, %v, want %s at %s", c.at, c.window, c.now, got, when.UTC(), err, c.want, c.due)
		}
	}
	for _, s := range []model.Schedule{{At: "soon"}, {Options: model.Options{Window: "at night"}}} {
		if h, _, err := HourOf(&s, noon()); h != StartEarly || err == nil {
			t.Errorf("invalid schedule %+v: %s, %v", s, h, err)
		}
	}
}

func TestText_DescribesScheduledStart(t *testing.T) {
	s := &model.Schedule{At: "2026-11-21T13:00:00+01:00", By: "admin"}
	if got := ScheduleText(s, noon().Add(-time.Hour)); got != "its start, scheduled by admin: at 2026-11-21T12:00:00Z" {
		t.Error(got)
	}
	if got := ScheduleText(s, noon()); got != "its start, scheduled by admin: due" {
		t.Error(got)
	}
	s = &model.Schedule{By: "admin", Options: model.Options{Window: "Mon 22:00-04:00 Europe/Berlin"}}
	if got := ScheduleText(s, noon()); got != "its start, scheduled by admin: at 2026-11-23T21:00:00Z, in the window Mon 22:00-04:00 Europe/Berlin" {
		t.Error(got)
	}
	if got := WindowText("12:00-13:00", noon()); got != "the window 12:00-13:00 is open until 2026-11-21T13:00:00Z" {
		t.Error(got)
	}
	if got := WindowText("11:00-12:00", noon()); got != "the window 11:00-12:00 opens at 2026-11-22T11:00:00Z" {
		t.Error(got)
	}
}

func TestIssues_DelayedOrDroppedSchedule(t *testing.T) {
	const scheduled, refused, dropped = "1 scheduled by admin: at 2", "2 scheduled start, not yet: n3: is down", "3 schedule dropped: n3: is down"
	for _, c := range []struct {
		phase model.Phase
		lines []string
		want  []string
	}{
		{model.PhaseStaged, nil, nil},
		{model.PhaseStaged, []string{"0 1.0.0 staged", scheduled}, nil},
		{model.PhaseStaged, []string{scheduled, refused}, []string{"n3: is down"}},
		{model.PhaseStaged, []string{scheduled, refused, dropped}, []string{"schedule dropped: n3: is down"}},
		{model.PhaseFailed, []string{scheduled, refused, dropped}, []string{"schedule dropped: n3: is down"}},
		{model.PhaseStaged, []string{scheduled, refused, dropped, scheduled}, nil},
		{model.PhaseStaged, []string{scheduled, refused, "3 schedule cancelled by admin"}, nil},
		{model.PhaseFailed, []string{scheduled, refused, "3 started by admin, as scheduled: 1.0.0 -> 1.1.0"}, nil},
		{model.PhaseRolling, []string{scheduled, refused}, nil},
	} {
		u := &model.Upgrade{Phase: c.phase, Transcript: c.lines}
		if got := ScheduleIssues(u); !slices.Equal(got, c.want) {
			t.Errorf("%s, %q: %q, want %q", c.phase, c.lines, got, c.want)
		}
	}
}

func TestTooLate_ExplainsMissedStart(t *testing.T) {
	u := &model.Upgrade{Phase: model.PhaseStaged, Transcript: []string{"1 scheduled by admin: at 2"}}
	if got := TooLate(u, noon()); got != "it could not start within 15m of 2026-11-21T12:00:00Z: the cluster had no leader at that time" {
		t.Error(got)
	}
	u.Transcript = append(u.Transcript, "2 "+NoteRefused+"n2: is full", "3 "+NoteRefused+"n3: is down")
	if got := TooLate(u, noon()); !strings.HasSuffix(got, ": n3: is down") {
		t.Error(got)
	}
}
