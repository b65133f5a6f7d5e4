package schedule

import (
	"fmt"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/member/legacy"
	"github.com/theseusd/theseus/internal/text/window"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Grace is how late a start without a window may be.
const Grace = 15 * time.Minute

// Prefixes of the transcript lines about a schedule.
const (
	NoteScheduled = legacy.Scheduled
	NoteCancelled = legacy.Cancelled
	NoteRefused   = legacy.Refused
	NoteDropped   = legacy.Dropped
	NoteStarted   = legacy.Started
	NoteWindow    = "waits: "
)

// Hour says whether a scheduled start is early, due or late.
type Hour string

const (
	Early Hour = "early"
	Due   Hour = "due"
	Late  Hour = "late" // there is no window, and Grace has passed
)

// HourOf returns the state of s at now, and the time at which it is or was due.
func HourOf(s *model.Schedule, now time.Time) (Hour, time.Time, error) {
	at := now
	if s.At != "" {
		var err error
		if at, err = time.Parse(time.RFC3339, s.At); err != nil {
			return Early, at, fmt.Errorf("parse the scheduled start time: %w", err)
		}
	}
	if s.Options.Window != "" {
		w, err := window.Parse(s.Options.Window)
		if err != nil {
			return Early, at, err
		}
		at = w.Next(latest(at, now))
	}
	switch {
	case now.Before(at):
		return Early, at, nil
	case now.Sub(at) > Grace:
		return Late, at, nil
	}
	return Due, at, nil
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// State returns the state of an upgrade's last schedule, or the zero value if it has had none.
func State(up *model.Upgrade) model.ScheduleState {
	if up.ScheduleState != nil {
		return *up.ScheduleState
	}
	return legacy.ScheduleState(up.Transcript)
}

// Lines returns the transcript since the start was last scheduled, without the times.
func Lines(up *model.Upgrade) (lines []string) {
	made := State(up).Made
	for _, line := range up.Transcript {
		at, text, _ := strings.Cut(line, " ")
		if at == made {
			lines, made = nil, ""
		}
		lines = append(lines, text)
	}
	return lines
}

// Issues returns why a schedule has not led to a start, or was dropped. A schedule that was cancelled or has
// started has no issues.
func Issues(up *model.Upgrade) []string {
	if up.Phase != model.PhaseStaged && up.Phase != model.PhaseFailed {
		return nil
	}
	return State(up).Issues
}

// Open reports whether a run's window is open, or the run has none. A window that this version cannot parse
// is closed.
func Open(o model.Options, now time.Time) bool {
	if o.Window == "" {
		return true
	}
	w, err := window.Parse(o.Window)
	return err == nil && w.Open(now)
}

// TooLate returns the reason for dropping a start that was due at the given time.
func TooLate(up *model.Upgrade, at time.Time) string {
	reason := "the cluster had no leader at that time"
	if refused := Issues(up); len(refused) > 0 {
		reason = refused[len(refused)-1]
	}
	return fmt.Sprintf("it could not start within %s of %s: %s", rollout.Span(Grace), at.UTC().Format(time.RFC3339), reason)
}

// Text describes the wait for a scheduled start.
func Text(s *model.Schedule, now time.Time) string {
	return "its start, scheduled by " + s.By + ": " + WhenText(s, now)
}

// WhenText formats the time at which a scheduled start is due.
func WhenText(s *model.Schedule, now time.Time) string {
	h, at, err := HourOf(s, now)
	if err != nil {
		return err.Error()
	}
	text := "at " + at.UTC().Format(time.RFC3339)
	if h != Early {
		text = "due"
	}
	if s.Options.Window != "" {
		text += ", in the window " + s.Options.Window
	}
	return text
}

// WindowText says until when a window is open, or when it opens next.
func WindowText(text string, now time.Time) string {
	w, err := window.Parse(text)
	switch {
	case err != nil:
		return err.Error()
	case w.Open(now):
		return fmt.Sprintf("the window %s is open until %s", text, w.Until(now).UTC().Format(time.RFC3339))
	}
	return fmt.Sprintf("the window %s opens at %s", text, w.Next(now).UTC().Format(time.RFC3339))
}
