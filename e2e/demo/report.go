package main

import (
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// report holds the observations of one upgrade.
type report struct {
	before, after lab.Snapshot
	end           lab.Status
	tallies       lab.Tallies
	image         string // digest of theseusd 1.1.0
	lost          error
	polls         int
	overlaps      []string
}

func (r report) print(w io.Writer, c *lab.Cluster) {
	fmt.Fprintln(w)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "member\tversion\trequests\tfailed\tlongest wait for an answer")
	for _, m := range c.Members {
		was, is, mine := r.before.Members[m.Name], r.after.Members[m.Name], r.tallies.Of(m.API)
		fmt.Fprintf(t, "%s\t%s -> %s\t%d\t%d\t%s\n", m.Name, was.Version, is.Version, mine.Requests(), mine.Failed(), millis(mine.LongestGap()))
	}
	t.Flush()
	fmt.Fprintf(w, "\n%d of %d requests failed. The slowest client made %.0f requests a second.\n", r.tallies.Failed(), r.tallies.Requests(), r.tallies.SlowestRate())
	if r.tallies.SlowestRate() < idleRate || r.tallies.LongestGap() >= idleOut {
		const note = "This machine is slow or busy: otherwise a client makes %.0f requests a second,\n" +
			"and no member is unavailable for as long as %s.\n"
		fmt.Fprintf(w, note, float64(time.Second)/float64(pace), idleOut)
	}
}

func millis(d time.Duration) string {
	return fmt.Sprintf("%.0f ms", float64(d)/float64(time.Millisecond))
}

// violations returns an error that lists every violated guarantee.
func (r report) violations(c *lab.Cluster) error {
	var errs []error
	require := func(kept bool, format string, args ...any) {
		if !kept {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	require(r.end.Status == "finished" && r.end.Completed, "the upgrade is %q: %s", r.end.Status, r.end.Final)
	for _, m := range c.Members {
		was, is := r.before.Members[m.Name], r.after.Members[m.Name]
		require(was.Version == "1.0.0" && is.Version == "1.1.0", "%s went from version %q to %q", m.Name, was.Version, is.Version)
		require(is.Image == r.image && is.Says == r.image, "%s runs %s and reports %s, expected %s", m.Name, is.Image, is.Says, r.image)
		require(is.PID == was.PID, "%s changed its PID from %d to %d", m.Name, was.PID, is.PID)
	}
	require(r.after.Leader != "", "nobody leads")
	require(r.tallies.Requests() > 0, "no request was made")
	require(r.polls > 0 && len(r.overlaps) == 0, "two members were out of service at once: looked %d times: %q", r.polls, r.overlaps)
	return errors.Join(append(errs, r.failures(), r.lost)...)
}

// failures returns an error that lists the failed requests.
func (r report) failures() error {
	var errs []error
	for _, f := range r.tallies.Failures() {
		errs = append(errs, errors.New(f.String()))
	}
	if n := r.tallies.Failed(); n > 0 {
		errs = append(errs, fmt.Errorf("%d requests failed", n))
	}
	return errors.Join(errs...)
}
