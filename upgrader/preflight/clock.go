package preflight

import (
	"fmt"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// OffsetMost is the maximum allowed offset between members' clocks.
const OffsetMost = 500 * time.Millisecond

// Reading holds the timestamps of one request to a member and its response.
type Reading struct {
	Member   string
	Asked    time.Time // request sent, by the caller's clock
	Heard    time.Time // request received, by the member's clock
	Said     time.Time // response sent, by the member's clock
	Answered time.Time // response received, by the caller's clock
}

// offset returns how far the member's clock is ahead of the caller's, and the margin of error. The member's
// processing time is excluded.
func (r Reading) offset() (ahead, margin time.Duration) {
	ahead = (r.Heard.Sub(r.Asked) + r.Said.Sub(r.Answered)) / 2
	inTransit := r.Answered.Sub(r.Asked) - r.Said.Sub(r.Heard)
	return ahead, max(inTransit, 0) / 2
}

// Offsets returns findings for the members whose clocks are too far from the median. readings includes one
// for the caller itself.
func Offsets(readings []Reading) []model.Finding {
	if len(readings) < 2 {
		return nil
	}
	median := medianReading(readings)
	at, _ := median.offset()
	var found []model.Finding
	for _, r := range readings {
		ahead, margin := r.offset()
		if r.Member != median.Member {
			_, more := median.offset()
			margin += more
		}
		if off := ahead - at; off.Abs()-margin > OffsetMost {
			found = append(found, offsetFinding(r.Member, off))
		}
	}
	slices.SortFunc(found, func(a, b model.Finding) int { return natural.Compare(a.Member, b.Member) })
	return found
}

// medianReading returns the reading with the median offset.
func medianReading(readings []Reading) Reading {
	sorted := slices.SortedFunc(slices.Values(readings), func(a, b Reading) int {
		x, _ := a.offset()
		y, _ := b.offset()
		return int(x.Microseconds() - y.Microseconds())
	})
	return sorted[(len(sorted)-1)/2]
}

func offsetFinding(member string, off time.Duration) model.Finding {
	where := "ahead of"
	if off < 0 {
		where = "behind"
	}
	return model.Finding{Name: ClockOffset, Severity: model.Soft, Member: member,
		What:     "its clock is " + where + " the other members' clocks",
		Measured: off.Abs().Round(100 * time.Millisecond).String(), Limit: OffsetMost.String(),
		Remedy: "synchronize the clocks of all members (chrony, systemd-timesyncd)"}
}

// clockSync returns a finding if the kernel reports that its clock is not synchronized.
func clockSync() []model.Finding {
	var t unix.Timex
	state, err := unix.Adjtimex(&t)
	if err != nil {
		return nil // a container may forbid the call
	}
	return unsynchronised(state, t)
}

func unsynchronised(state int, t unix.Timex) []model.Finding {
	if state != unix.TIME_ERROR && t.Status&unix.STA_UNSYNC == 0 {
		return nil
	}
	return []model.Finding{{Name: ClockSync, Severity: model.Advice, What: "the kernel reports that its clock is not synchronized",
		Measured: fmt.Sprintf("an error of up to %s", (time.Duration(t.Maxerror) * time.Microsecond).Round(time.Millisecond)),
		Remedy:   "run a time service (chrony, systemd-timesyncd)"}}
}
