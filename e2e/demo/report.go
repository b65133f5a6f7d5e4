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
	receipt       string // the cluster's receipt of the upgrade
	polls         int
	overlaps      []string
}

func (r report) print(w io.Writer, c *lab.Cluster) {
	fmt.Fprintln(w)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "member\tversion\timage\tPID\trequests\tfailed\tlongest wait\tuntil")
	for _, m := range c.Members {
		was, is, mine := r.before.Members[m.Name], r.after.Members[m.Name], r.tallies.Of(m.API)
		fmt.Fprintf(t, "%s\t%s -> %s\t%s -> %s\t%d -> %d\t%d\t%d\t%s\t%s\n", m.Name, was.Version, is.Version,
			short(was.Image), short(is.Image), was.PID, is.PID, mine.Requests(), mine.Failed(), millis(mine.LongestGap()), mine.GapEnd().UTC().Format("15:04:05.000"))
	}
	t.Flush()
	fmt.Fprintf(w, "\nleader               %s -> %s\n", r.before.Leader, r.after.Leader)
	fmt.Fprintf(w, "requests             %d by %d raw clients that never retry, %d failed\n", r.tallies.Requests(), len(r.tallies), r.tallies.Failed())
	fmt.Fprintf(w, "slowest client       %.0f requests a second\n", r.tallies.SlowestRate())
	fmt.Fprintf(w, "longest write stall  %s\n", millis(r.tallies.LongestStall()))
	fmt.Fprintf(w, "never two down       looked %d times, saw two %d times\n", r.polls, len(r.overlaps))
	fmt.Fprintf(w, "upgrade              %s: %s\n", r.end.Status, r.end.Final)
	fmt.Fprintf(w, "\nThe longest wait is the time between two responses to one client of the member, also while another\nmember restarts. The stall is the time between two acknowledged writes. They include the client's\nown pauses of %s and %s.\n", pace, 2*pace)
	if r.receipt != "" {
		fmt.Fprintf(w, "\nThe receipt, signed by the cluster, shows the members' measurements of each other:\n\n%s\n", r.receipt)
	}
	if r.tallies.SlowestRate() < idleRate || r.tallies.LongestGap() >= idleOut {
		fmt.Fprintf(w, "This machine is busy: on an idle machine, a client makes %.0f requests a second\nand no member is unavailable for as long as %s.\n", float64(time.Second)/float64(pace), idleOut)
	}
}

func short(image string) string { return image[:min(len(image), len("sha256:")+8)] }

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
