package backup

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// The code in schedule*.go validates a backup schedule, and derives the next backup and the status from its
// record.

const (
	// DefaultKeep is the number of backups to keep if a schedule names none.
	DefaultKeep = 7
	maxKeep     = 1000
	maxEvery    = 366 * 24 * time.Hour
)

// NormalizeSchedule returns a schedule in the form that is stored, or an error if it is invalid.
func NormalizeSchedule(s model.BackupSchedule) (model.BackupSchedule, error) {
	s.Every = timetext.ShortDuration(strings.TrimSpace(s.Every))
	s.At = strings.TrimSpace(s.At)
	if s.Keep < 1 || s.Keep > maxKeep {
		return s, fmt.Errorf("keep %d: expected 1 to %d backups", s.Keep, maxKeep)
	}
	at, err := timetext.NormalWindow(s.At)
	if err != nil {
		return s, fmt.Errorf("at: %w", err)
	}
	words := strings.Fields(at)
	if n := len(words); n > 0 && strings.Contains(words[n-1], ":") {
		words = append(words, "UTC")
	}
	s.At = strings.Join(words, " ")
	_, err = after(s, time.Time{}, time.Time{})
	return s, err
}

// after returns the first time of a schedule that is later than t. An interval counts from since.
func after(s model.BackupSchedule, since, t time.Time) (time.Time, error) {
	switch {
	case (s.Every == "") == (s.At == ""):
		return t, errors.New("set exactly one of \"every\" (an interval such as 6h) and \"at\" (a time of day such as 02:30)")
	case s.At != "":
		w, err := parseAt(s.At)
		return w.Next(w.Until(t)), err
	}
	every, err := timetext.Duration(s.Every)
	if err != nil || every < time.Second || every > maxEvery || every%time.Second != 0 {
		return t, fmt.Errorf("every %q: expected whole seconds from 1s to 366d, such as 6h or 1d", s.Every)
	}
	passed := t.Sub(since) % every
	if passed < 0 {
		passed += every
	}
	return t.Add(every - passed), nil
}

var atForm = lazyregexp.New(`^([A-Za-z,-]+ )?([0-9]{2}:[0-9]{2})( [^\s;]+)$`)

// parseAt returns a window that opens at the given time. The window lasts longer than any daylight saving
// jump, so if the jump skips that time, the window opens at the moment of the jump.
func parseAt(text string) (w timetext.Window, err error) {
	bad := fmt.Errorf("at %q: expected [DAYS ]HH:MM[ ZONE], such as 02:30 or Mon-Fri 02:30 Europe/Berlin", text)
	parts := atForm.FindStringSubmatch(text)
	if parts == nil {
		return w, bad
	}
	clock, err := time.Parse("15:04", parts[2])
	if err != nil {
		return w, bad
	}
	if w, err = timetext.ParseWindow(parts[1] + parts[2] + "-" + clock.Add(3*time.Hour).Format("15:04") + parts[3]); err != nil {
		return w, bad
	}
	return w, nil
}
