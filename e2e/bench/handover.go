package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/os/sleep"
)

const (
	handoverClients = 64
	longWait        = time.Second
)

var handovers = flag.Uint("handovers", 2000, "number of hand-overs in the measure handover")

// handover passes leadership from member to member under clients that write at full speed.
func handover(ctx context.Context, b *bench) error {
	if *handovers == 0 {
		return errors.New("-handovers must be at least 1")
	}
	return b.with(ctx, members, func(c *lab.Cluster) error {
		ws, err := spreadWriters(ctx, c, handoverClients, 0)
		if err != nil {
			return err
		}
		stopProbe := probeDisk(ctx, b.dir)
		var spans []span
		for i := 1; i <= int(*handovers) && err == nil; i++ {
			began := time.Now()
			if err = c.HandOver(ctx, c.Members[i%members]); err == nil {
				err = ws.awaitAll(ctx, time.Now()) // so that no wait spans two hand-overs
			}
			spans = append(spans, span{began, time.Now()})
		}
		tallies := ws.Stop()
		syncs, errProbe := stopProbe()
		if err := errors.Join(err, errProbe); err != nil {
			return err
		}
		long := ws.waitsOver(longWait)
		t := table{title: fmt.Sprintf("%d hand-overs of leadership under %d clients at full speed", len(spans), handoverClients)}
		t.add("from one hand-over to the next, median", "%.0f ms", median(spans, func(s span) float64 { return millis(s.length()) }))
		t.add("longest wait of a write", "%.0f ms", millis(slowest(tallies)))
		t.add("  longest sync of a small file meanwhile", "%.0f ms", millis(longestIn(syncs, span{to: time.Now()})))
		t.aim(fmt.Sprintf("writes that waited over %s", longWait), "%.0f", float64(len(long)), 0)
		t.failures(tallies)
		t.print(b)
		for _, s := range slices.DeleteFunc(spans, func(s span) bool { return !slices.ContainsFunc(long, s.contains) }) {
			fmt.Fprintf(b, "  a hand-over of %.0f ms, with a sync of %.0f ms:\n", millis(s.length()), millis(longestIn(syncs, s)))
			if err := printLogs(b, c, s); err != nil {
				return err
			}
		}
		return nil
	})
}

// printLogs prints what the members logged during a slow hand-over.
func printLogs(w io.Writer, c *lab.Cluster, s span) error {
	var lines []string
	for _, m := range c.Members {
		log, err := os.ReadFile(m.Log())
		if err != nil {
			return err
		}
		for line := range strings.Lines(string(log)) {
			stamp, rest, _ := strings.Cut(strings.TrimPrefix(line, "time="), " ")
			if at, err := time.Parse(time.RFC3339, stamp); err == nil && s.contains(at.Add(time.Millisecond)) { // log timestamps are truncated to milliseconds
				lines = append(lines, fmt.Sprintf("    %5.0f ms %s %s", millis(at.Sub(s.from)), m.Name, rest))
			}
		}
	}
	slices.Sort(lines)
	_, err := io.WriteString(w, strings.Join(lines, ""))
	return err
}

func (s span) length() time.Duration { return s.to.Sub(s.from) }

func (s span) contains(at time.Time) bool { return !at.Before(s.from) && at.Before(s.to) }

// awaitAll waits until every writer has had a write acknowledged after since.
func (ws *writers) awaitAll(ctx context.Context, since time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, lab.RequestLimit)
	defer cancel()
	for _, w := range ws.each {
		for !w.Tally().Last.After(since) {
			if sleep.For(ctx, time.Millisecond); ctx.Err() != nil {
				return fmt.Errorf("wait for a write through %s: %w", w.Name, ctx.Err())
			}
		}
	}
	return nil
}

// waitsOver returns the start of each gap longer than limit between two acknowledgements of a writer.
// Call it after Stop.
func (ws *writers) waitsOver(limit time.Duration) (starts []time.Time) {
	for _, w := range ws.each {
		for i := 1; i < len(w.acked); i++ {
			if w.acked[i].Sub(w.acked[i-1]) > limit {
				starts = append(starts, w.acked[i-1])
			}
		}
	}
	return starts
}

// slowest returns the longest response time.
func slowest(tallies lab.Tallies) (longest time.Duration) {
	for _, t := range tallies {
		longest = max(longest, t.Slowest)
	}
	return longest
}

// failures adds to the table the number of failed writes, and the reasons for the first few.
func (t *table) failures(tallies lab.Tallies) {
	t.aim(fmt.Sprintf("writes that failed, of %d", tallies.Requests()), "%.0f", float64(tallies.Failed()), 0)
	all := tallies.Failures()
	for _, f := range all[:min(len(all), 5)] {
		t.add("", "%s", f)
	}
}
