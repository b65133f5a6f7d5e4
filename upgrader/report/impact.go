package report

import (
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Impact is an upgrade's effect on one member's clients, as probed by other members.
type Impact struct {
	Out    string   `json:"out-of-service"` // the longest wait for a new connection to be served: 312ms; 0s if it stayed up
	Stall  string   `json:"longest-stall"`  // the longest wait for a write or a consistent read
	Probes int      `json:"probes"`
	Failed int      `json:"failed-probes"`
	Series []Moment `json:"series,omitempty"` // older entries cover longer intervals
}

// Moment holds a member's slowest response from At until the next Moment.
type Moment struct {
	At      string `json:"at"`         // RFC 3339
	Slowest int64  `json:"slowest-ms"` // milliseconds
	Failed  int    `json:"failed"`
}

// impactsOf returns the impact on each member that was probed in the last run, by ID.
func impactsOf(up *model.Upgrade) map[string]*Impact {
	all := map[string]*Impact{}
	for _, i := range up.Impact {
		if i.Sent == 0 {
			continue
		}
		one := &Impact{Out: Millis(Outage(up, i)), Stall: Millis(i.Stall), Probes: i.Sent, Failed: i.Failed}
		for _, m := range i.Series {
			one.Series = append(one.Series, Moment{At: m.At, Slowest: max(m.Out, m.Stall).Milliseconds(), Failed: m.Failed})
		}
		all[i.Member] = one
	}
	return all
}

// Millis formats a duration to the millisecond: 312ms.
func Millis(d time.Duration) string { return rollout.Span(d.Round(time.Millisecond)) }
