package report

import (
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// impactsOf returns the impact on each member that was probed in the last run, by ID.
func impactsOf(up *model.Upgrade) map[string]*view.Impact {
	all := map[string]*view.Impact{}
	for _, i := range up.Impact {
		if i.Sent == 0 {
			continue
		}
		one := &view.Impact{Out: Millis(Outage(up, i)), Stall: Millis(i.Stall), Probes: i.Sent, Failed: i.Failed}
		for _, m := range i.Series {
			one.Series = append(one.Series, view.Moment{At: m.At, Slowest: max(m.Out, m.Stall).Milliseconds(), Failed: m.Failed})
		}
		all[i.Member] = one
	}
	return all
}

// Millis formats a duration to the millisecond: 312ms.
func Millis(d time.Duration) string { return timetext.Span(d.Round(time.Millisecond)) }
