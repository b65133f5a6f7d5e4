package schedule

import (
	"fmt"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/window"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Grace is how late a start without a window may be.
const Grace = 15 * time.Minute

// What the lines of the transcript that tell of a schedule begin with.
const (
	NoteScheduled = "scheduled by "
	NoteCancelled = "schedule cancelled by "
	NoteRefused   = "scheduled start, not yet: "
	NoteDropped   = "schedule dropped: "
	NoteStarted   = "started"
	NoteWindow    = "waits: "
)

// Hour is how the time of a scheduled start stands to now.
type Hour string

const (
	Early Hour = "early"
	Due   Hour = "due"
	Late  Hour = "late" // it has no window, and the grace is over
)

// HourOf says how s stands to now, and when it is due, or was.
func HourOf(s *model.Schedule, now time.Time) (Hour, time.Time, error) {
	at := now
	if s.At != "" {
		var err error
		if at, err = time.Parse(time.RFC3339, s.At); err != nil {
			return Early, at, fmt.Errorf("read when the start is scheduled: %w", err)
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

// Lines are the lines of the transcript, without their stamps, since
// the last start that was scheduled.
func Lines(up *model.Upgrade) (lines []string) {
	for _, line := range up.Transcript {
		text := told(line)
		if strings.HasPrefix(text, NoteScheduled) {
			lines = nil
		}
		lines = append(lines, text)
	}
	return lines
}

// told is a line of the transcript without its stamp.
func told(line string) string {
	_, text, _ := strings.Cut(line, " ")
	return text
}

// Issues are why the schedule of up has not led to a start, or was
// dropped; of one that was cancelled or has started there are none.
func Issues(up *model.Upgrade) (issues []string) {
	if up.Phase != model.PhaseStaged && up.Phase != model.PhaseFailed {
		return nil
	}
	for _, text := range Lines(up) {
		refusal, refused := strings.CutPrefix(text, NoteRefused)
		switch {
		case refused:
			issues = append(issues, refusal)
		case strings.HasPrefix(text, NoteDropped):
			issues = []string{text}
		case strings.HasPrefix(text, NoteCancelled), strings.HasPrefix(text, NoteStarted):
			issues = nil
		}
	}
	return issues
}

// Open is open for a run with these options. A window that this version
// cannot read is closed.
func Open(o model.Options, now time.Time) bool {
	if o.Window == "" {
		return true
	}
	w, err := window.Parse(o.Window)
	return err == nil && w.Open(now)
}

// TooLate is why a start that was due at a time is given up.
func TooLate(up *model.Upgrade, at time.Time) string {
	reason := "no member led then"
	if refused := Issues(up); len(refused) > 0 {
		reason = refused[len(refused)-1]
	}
	return fmt.Sprintf("it could not start within %s of %s: %s", rollout.Span(Grace), at.UTC().Format(time.RFC3339), reason)
}

// Text says what an upgrade waits for whose start is scheduled.
func Text(s *model.Schedule, now time.Time) string {
	return "its start, scheduled by " + s.By + ": " + WhenText(s, now)
}

// WhenText is when a scheduled start is due, for people.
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

// WindowText reports whether members may go now, and until or from when.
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
