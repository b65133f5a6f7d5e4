package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"
)

// drawSlow puts one member behind a slow link, from before the staging to the end of the run.
func drawSlow(a *artifacts, r *rand.Rand, n int, s *scenario) {
	nth, rate := r.IntN(size), one(r, []int{300_000, 400_000})
	s.what = fmt.Sprintf("n%d at %d kB/s; n%d leads, staged through n%d", nth+1, rate/1000, s.leader+1, s.via+1)
	s.stageTimeout = 15 * time.Minute // if the member is both receiver and leader, 40 MB cross its link three times, which takes 7 minutes
	s.before = func(_ context.Context, t *clusterRun) error {
		t.journal.note("n%d: link of %d bytes a second", nth+1, rate)
		return t.net.throttle(nth, rate)
	}
}

// throttle limits the link of member i to a rate in bytes a second, in each direction.
func (n network) throttle(i, rate int) error {
	limit := []string{"root", "tbf", "rate", fmt.Sprint(rate, "bps"), "burst", "16k", "latency", "50ms"}
	if err := command("tc", append([]string{"qdisc", "replace", "dev", n.veth(i)}, limit...)...); err != nil {
		return err
	}
	return command("tc", append([]string{"-n", n.namespace(i), "qdisc", "replace", "dev", "eth0"}, limit...)...)
}
