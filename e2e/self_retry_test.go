package e2e

import (
	"slices"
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
	rest := followers(t, c)
	slices.SortFunc(rest, func(a, b *lab.Member) int { return strings.Compare(a.Name, b.Name) })
	first, last := rest[0], rest[1] // in upgrade order
	through := c.Named(must[lab.Snapshot](t)(c.Look(ctx)).Leader)
	check(t, c.Staged(ctx, through, archive(t, v110)))
	back := outageOf(t, c, first, v110)
	check(t, c.Run(ctx, through, `{"probation":"3s","deadline":"10s"}`))
	scrapes := []scraped{onProbation(t, c, through, first)}
	check(t, last.Signal(syscall.SIGSTOP))

	failed := lab.Status{}
	check(t, lab.Until(ctx, "the upgrade to fail", func() (_ bool, err error) {
		failed, err = c.Status(ctx, through)
		return failed.Status == "failed", err
	}))

	if want := last.Name + ": did not answer for 10s, so no member could restart"; !strings.Contains(failed.Final, want) {
		t.Errorf("final state %q, want %q", failed.Final, want)
	}
	check(t, last.Signal(syscall.SIGCONT))
	check(t, last.AwaitReady(ctx))
	scrapes = append(scrapes, checkMetrics(t, c, failed, c.Members...)...)
	sawOutage(t, must[scraped](t)(scrape(ctx, c, first)), moment(t, failed, first.Name+": restarting ("), <-back)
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
	checkMetricNames(t, false, append(scrapes, checkMetrics(t, c, end, c.Members...)...))
}
