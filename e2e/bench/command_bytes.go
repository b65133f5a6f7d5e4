package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/os/sleep"
)

// commandBytes describes the commands that a member has stored.
type commandBytes struct {
	count int64
	log   float64 // the mean size in the log
	disk  float64 // written to the store and the log; the median, which leaves out the copies of binaries
}

// diskSample holds a member's commit index, and the bytes that it has written to the disk.
type diskSample struct{ index, written int64 }

// commandBytesDuring measures the commands that m stores while do runs.
func commandBytesDuring(ctx context.Context, c *lab.Cluster, m *lab.Member, do func() error) (b commandBytes, err error) {
	from, err := logEnd(m)
	if err != nil {
		return b, err
	}
	first, err := sampleDisk(ctx, c, m)
	if err != nil {
		return b, err
	}
	samples := []diskSample{first}
	running, stop := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() {
		done <- do()
		stop()
	}()
	for sleep.For(running, 500*time.Millisecond) {
		if s, err := sampleDisk(ctx, c, m); err == nil { // a sample can fail during an exec
			samples = append(samples, s)
		}
	}
	if err := <-done; err != nil {
		return b, err
	}
	last, err := sampleDisk(ctx, c, m)
	if err != nil {
		return b, err
	}
	if last.index == first.index {
		return b, errors.New("no command was committed")
	}
	to, err := logEnd(m)
	b.count = last.index - first.index
	b.log = float64(to-from) / float64(b.count)
	b.disk = medianWritten(append(samples, last))
	return b, err
}

// medianWritten returns the bytes of the median command. The commands between two samples have equal shares.
func medianWritten(samples []diskSample) float64 {
	var shares []float64
	before := samples[0]
	for _, s := range samples {
		if commands := s.index - before.index; commands > 0 {
			share := float64(s.written-before.written) / float64(commands)
			shares = append(shares, slices.Repeat([]float64{share}, int(commands))...)
			before = s
		}
	}
	return median(shares, func(share float64) float64 { return share })
}

func sampleDisk(ctx context.Context, c *lab.Cluster, m *lab.Member) (s diskSample, err error) {
	a, err := c.Do(ctx, m, lab.Text("GET", "/metrics", "", ""))
	if err != nil {
		return s, err
	}
	_, value, _ := bytes.Cut(a.Body, []byte("\ntheseus_raft_commit_index "))
	if _, err := fmt.Sscan(string(value), &s.index); err != nil {
		return s, fmt.Errorf("read the commit index in the metrics of %s (status %d): %w", m.Name, a.Status, err)
	}
	p, runs := m.Daemon()
	if !runs {
		return s, fmt.Errorf("%s is not running", m.Name)
	}
	s.written, err = p.IO("write_bytes")
	return s, err
}

// logEnd returns the offset at which a member appends to its log. The segments are numbered, of one size, and padded with zeros.
func logEnd(m *lab.Member) (int64, error) {
	segments, _ := filepath.Glob(filepath.Join(m.Data(), "raft-wal", "*.wal")) // the pattern is valid
	if len(segments) == 0 {
		return 0, fmt.Errorf("%s has no log segment", m.Name)
	}
	last := slices.Max(segments)
	var number int
	if _, err := fmt.Sscanf(filepath.Base(last), "%d.wal", &number); err != nil {
		return 0, fmt.Errorf("read the number of %s: %w", last, err)
	}
	raw, err := os.ReadFile(last)
	return int64(number*len(raw) + len(bytes.TrimRight(raw, "\x00"))), err
}
