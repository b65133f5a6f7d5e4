package main

import (
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func at(ms int) time.Time { return time.Unix(1000, 0).Add(time.Duration(ms) * time.Millisecond) }

func TestLongestGap_CountsEndsOfRange(t *testing.T) {
	moments := []time.Time{at(1), at(10), at(12), at(19), at(90)}
	for _, c := range []struct{ from, to, want int }{
		{10, 20, 7},  // between 12 and 19
		{5, 12, 5},   // before the first
		{10, 40, 21}, // after the last event; the one at 90 is outside the range
		{40, 50, 10}, // nothing at all
	} {
		if got := longestGap(moments, at(c.from), at(c.to)); got != time.Duration(c.want)*time.Millisecond {
			t.Errorf("longest gap from %d to %d: got %s, want %d ms", c.from, c.to, got, c.want)
		}
	}
}

func TestStall_ReportsClusterAndWorstWriter(t *testing.T) {
	ws := &writers{each: []*writer{{acked: []time.Time{at(0), at(30)}}, {acked: []time.Time{at(10), at(20)}}}}
	cluster, worst := ws.stall(at(0), at(30))
	if cluster != 10*time.Millisecond || worst != 30*time.Millisecond {
		t.Errorf("got %s and %s, want 10ms and 30ms", cluster, worst)
	}
}

func TestTimesFromTranscript(t *testing.T) {
	transcript := []string{
		"2026-01-02T03:04:05.5Z n1: turn granted, attempt 1",
		"2026-01-02T03:04:06.25Z n1: claimed",
		"2026-01-02T03:04:07Z n2: claimed",
	}
	got, err := timesOf(transcript, ": claimed")
	if err != nil || len(got) != 2 || got[1].Sub(got[0]) != 750*time.Millisecond {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := timesOf(transcript, ": done"); err == nil {
		t.Error("found a time for text that is not in the transcript")
	}
}

func TestTable_MarksMissedTarget(t *testing.T) {
	var tab table
	tab.aim("met", "%.0f ms", 20, 20)
	tab.aim("missed", "%.0f ms", 21, 20)
	tab.atLeast("low", "%.2f", 0.79, 0.8)
	var out strings.Builder
	tab.print(&out)
	for _, line := range strings.Split(out.String(), "\n") {
		marked := strings.Contains(line, "over the aim") || strings.Contains(line, "under the aim")
		wanted := strings.Contains(line, "missed") || strings.Contains(line, "low")
		if marked != wanted {
			t.Errorf("marked %v, want %v: %s", marked, wanted, line)
		}
	}
}

func TestWatchPorts_MeanOfClosedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		back := time.Now().Add(4 * time.Second)
		end := watchPorts(t.Context(), func(_ context.Context, _, address string) (net.Conn, error) {
			if address == "rebooting" && !time.Now().After(back) {
				return nil, net.ErrClosed
			}
			conn, _ := net.Pipe()
			return conn, nil
		}, []string{"rebooting", "running"})
		time.Sleep(time.Minute)
		if got := end(); got != 2*time.Second {
			t.Errorf("got %s, want 2s", got)
		}
	})
}

func TestOutageOf(t *testing.T) {
	got := outageOf([][]time.Time{
		{at(0), at(10), at(60), at(70)},
		{at(0), at(10), at(20), at(90)},
	})
	if want := (outage{total: 40 * time.Millisecond, partial: 80 * time.Millisecond}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
