//go:build thorough

package e2e

import (
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestRetry_ResumesFailedUpgrade(t *testing.T) {
	t.Parallel()
	spans, collected := withCollector(t)
	c := newCluster(t, collected)
	ctx := testContext(t)
	check(t, c.Staged(ctx, c.Members[0], archive(t, v110)))
	outages := map[*lab.Member]<-chan outage{}
	for _, m := range c.Members {
		outages[m] = outageOf(t, c, m, v110)
	}
	check(t, c.Run(ctx, c.Members[0], `{"probation":"10s","deadline":"30s"}`))
	// The roles come from the run, because an election on a busy machine changes the order of the turns.
	begun := until(t, c, c.Members[0], "the first turn", func(s lab.Status) bool { return len(turns(s.Transcript)) > 0 })
	first := c.Named(turns(begun.Transcript)[0])
	rest := allBut(c, first)
	through, last := rest[0], rest[1]
	scrapes := []scraped{onProbation(t, c, through, first)}
	if leaderOf(t, c, through) == last {
		through, last = last, through
	}
	check(t, last.Signal(syscall.SIGSTOP))

	failed := lab.Status{}
	check(t, lab.Until(ctx, "the upgrade to fail", func() (_ bool, err error) {
		failed, err = c.Status(ctx, through)
		return failed.Status == "failed", err
	}))

	if want := last.Name + ": did not answer for 30s, so no member could restart"; !strings.Contains(failed.Final, want) {
		t.Errorf("final state %q, want %q", failed.Final, want)
	}
	check(t, last.Signal(syscall.SIGCONT))
	check(t, last.AwaitReady(ctx))
	scrapes = append(scrapes, checkMetrics(t, c, failed, c.Members...)...)
	sawOutage(t, must[scraped](t)(scrape(ctx, c, first)), moment(t, failed, first.Name+": restarting ("), <-outages[first])
	middle := must[lab.Snapshot](t)(c.Look(ctx))
	check(t, c.Run(ctx, through, quick))
	end := followed(t, c)
	if end.Status != "finished" || !end.Completed {
		t.Errorf("started again the upgrade ended %+v", end)
	}
	runs(t, c, middle, v110, samePID)
	claims := strings.Count(strings.Join(end.Transcript, "\n"), first.Name+": claimed")
	if claims != 1 {
		t.Errorf("%s, which was done, claimed %d times", first.Name, claims)
	}
	checkTrace(t, spans, v110, c.Members...)
	scrapes = append(scrapes, withHolds(t, c, through))
	checkMetricNames(t, false, append(scrapes, checkMetrics(t, c, end, c.Members...)...))
}
