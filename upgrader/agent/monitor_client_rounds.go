package agent

import (
	"context"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model/manifest"
)

// round holds the checks that have passed in a comparison in which others have failed. The next comparison repeats only the others,
// so that passes add up under a rate limit that never admits all checks at once.
type round struct {
	run      string
	repeated bool // see Comparison
	setting  setting
	expires  time.Time
	passed   manifest.CheckList
}

// The times for which the passes of a round count, in units of Config.Poll.
const (
	roundPolls = 300
	// settledPolls follows the last pass in a bake, which asks once more after a wait before it ends.
	settledPolls = 30
)

// continueRound is repeat for the expected checks that have not passed in the present round.
func (mon *Monitor) continueRound(ctx context.Context, s host.Service, q Comparison, expected manifest.CheckList) (manifest.CheckList, error) {
	in := mon.instance(s.Name)
	r, now := &in.clients.round, mon.settingOf(in)
	continues := r.run == q.Run && r.repeated == q.Repeated && r.setting == now && time.Now().Before(r.expires)
	if !continues {
		*r = round{run: q.Run, repeated: q.Repeated, setting: now, expires: time.Now().Add(roundPolls * mon.Poll)}
	}
	checks, err := mon.repeat(ctx, s, expected.Without(r.passed))
	r.passed = r.passed.Union(checks.With(manifest.CheckPassed))
	switch {
	case len(checks.With(manifest.CheckFailures...)) > 0:
	case continues && q.Repeated && len(checks) > 0:
		r.expires = time.Now().Add(settledPolls * mon.Poll)
	default:
		*r = round{}
	}
	return checks, err
}
