package rollout

import (
	"fmt"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/legacy"
)

// The code in schedule*.go decides whether a scheduled start is due and whether the maintenance window is
// open. Operators set both, so they use the wall clock. All other waits in an upgrade use a
// monotonic clock; see package rollout.

// StartGrace is how late a start without a window may be.
const StartGrace = 15 * time.Minute

// Prefixes of the transcript lines about a schedule.
const (
	NoteScheduled = legacy.Scheduled
	NoteCancelled = legacy.Cancelled
	NoteRefused   = legacy.Refused
	NoteDropped   = legacy.Dropped
	NoteStarted   = legacy.Started
	NoteWindow    = "waits: "
)

// StartHour says whether a scheduled start is early, due or late.
type StartHour string

const (
	StartEarly StartHour = "early"
	StartDue   StartHour = "due"
	StartLate  StartHour = "late" // there is no window, and StartGrace has passed
)

// HourOf returns the state of s at now, and the time at which it is or was due.
func HourOf(s *model.Schedule, now time.Time) (StartHour, time.Time, error) {
	at := now
	if s.At != "" {
		var err error
		if at, err = time.Parse(time.RFC3339, s.At); err != nil {
			return StartEarly, at, fmt.Errorf("parse the scheduled start time: %w", err)
		}
	}
	if s.Options.Window != "" {
		w, err := timetext.ParseWindow(s.Options.Window)
		if err != nil {
			return StartEarly, at, err
		}
		at = w.Next(latest(at, now))
	}
	switch {
	case now.Before(at):
		return StartEarly, at, nil
	case now.Sub(at) > StartGrace:
		return StartLate, at, nil
	}
	return StartDue, at, nil
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// ScheduleState returns the state of an upgrade's last schedule, or the zero value if it has had none.
func ScheduleState(up *model.Upgrade) model.ScheduleState {
	if up.ScheduleState != nil {
		return *up.ScheduleState
	}
	return legacy.ScheduleState(up.Transcript)
}

// ScheduleLines returns the transcript since the start was last scheduled, without the times.
func ScheduleLines(up *model.Upgrade) (lines []string) {
	made := ScheduleState(up).Made
	for _, line := range up.Transcript {
		at, text, _ := strings.Cut(line, " ")
		if at == made {
			lines, made = nil, ""
		}
		lines = append(lines, text)
	}
	return lines
}

// ScheduleIssues returns why a schedule has not led to a start, or was dropped. A schedule that was cancelled or has
// started has no issues.
func ScheduleIssues(up *model.Upgrade) []string {
	if up.Phase != model.PhaseStaged && up.Phase != model.PhaseFailed {
		return nil
	}
	return ScheduleState(up).Issues
}

// InWindow reports whether a run's window is open, or the run has none. A window that this version cannot parse
// is closed.
func InWindow(o model.Options, now time.Time) bool {
	if o.Window == "" {
		return true
	}
	w, err := timetext.ParseWindow(o.Window)
	return err == nil && w.Open(now)
}

// TooLate returns the reason for dropping a start that was due at the given time.
func TooLate(up *model.Upgrade, at time.Time) string {
	reason := "the cluster had no leader at that time"
	if refused := ScheduleIssues(up); len(refused) > 0 {
		reason = refused[len(refused)-1]
	}
	return fmt.Sprintf("it could not start within %s of %s: %s", timetext.Span(StartGrace), at.UTC().Format(time.RFC3339), reason)
}

// ScheduleText describes the wait for a scheduled start.
func ScheduleText(s *model.Schedule, now time.Time) string {
	return "its start, scheduled by " + s.By + ": " + WhenText(s, now)
}

// WhenText formats the time at which a scheduled start is due.
func WhenText(s *model.Schedule, now time.Time) string {
	h, at, err := HourOf(s, now)
	if err != nil {
		return err.Error()
	}
	text := "at " + at.UTC().Format(time.RFC3339)
	if h != StartEarly {
		text = "due"
	}
	if s.Options.Window != "" {
		text += ", in the window " + s.Options.Window
	}
	return text
}

// WindowText says until when a window is open, or when it opens next.
func WindowText(text string, now time.Time) string {
	w, err := timetext.ParseWindow(text)
	switch {
	case err != nil:
		return err.Error()
	case w.Open(now):
		return fmt.Sprintf("the window %s is open until %s", text, w.Until(now).UTC().Format(time.RFC3339))
	}
	return fmt.Sprintf("the window %s opens at %s", text, w.Next(now).UTC().Format(time.RFC3339))
}
