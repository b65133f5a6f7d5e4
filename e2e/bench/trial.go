package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// trialResult holds one member's cost of a trial run and of the rollback proof.
type trialResult struct {
	trial, proof time.Duration
	list         time.Duration // time to list all profiles
	cost         usage         // resource usage of the trial runs during the check
	listed       usage
	check        int64 // anonymous memory of the largest self-check, in bytes
}

// trial measures trial runs on members with many records.
func trial(ctx context.Context, b *bench) error {
	for _, profiles := range []int{10_000, 100_000} {
		var r trialResult
		err := b.with(ctx, 1, func(c *lab.Cluster) (err error) {
			if err := b.fillWithProfiles(ctx, c, profiles); err != nil {
				return err
			}
			r, err = b.tryOnce(ctx, c)
			return err
		})
		if err != nil {
			return err
		}
		t := table{title: fmt.Sprintf("one member with %d profiles", profiles)}
		t.aim("trial run of the next version, and proof of the rollback", "%.0f ms", millis(r.trial+r.proof), 1000)
		t.add("  the trial run alone", "%.0f ms", millis(r.trial))
		t.add("  its CPU, including self-checks", "%.0f ms", millis(r.cost.cpu))
		t.add("  written by the member", "%.1f MiB", float64(r.cost.written)/mib)
		t.aim("  anonymous memory of a self-check", "%.0f MiB", float64(r.check)/mib, 64)
		t.add("  memory growth of the member", "%.0f MiB", float64(r.cost.memoryGrowth())/mib)
		t.add("a list of all profiles", "%.0f ms", millis(r.list))
		t.aim("  anonymous memory growth of the member", "%.0f MiB", float64(r.listed.memoryGrowth())/mib, 32)
		t.print(b)
	}
	return nil
}

// tryOnce stages an upgrade, changes some records, tries it, and then runs it.
func (b *bench) tryOnce(ctx context.Context, c *lab.Cluster) (r trialResult, err error) {
	m := c.Members[0]
	if r.list, r.listed, err = listed(ctx, c); err != nil {
		return r, err
	}
	if err := b.stageAndWrite(ctx, c); err != nil {
		return r, err
	}
	meter, err := startMeter(ctx, m, sampleEvery)
	if err != nil {
		return r, err
	}
	watching, stop := context.WithCancel(ctx)
	largest := make(chan int64, 1)
	go func() { largest <- peakCheckMemory(watching, m) }()
	r.trial, err = checkTook(ctx, c)
	stop()
	r.check = <-largest
	cost, stopErr := meter.Stop()
	if err := errors.Join(err, stopErr); err != nil {
		return r, err
	}
	r.cost = cost
	r.proof, err = timeProof(ctx, c)
	return r, err
}

// stageAndWrite stages, and then writes commands for the trial runs to replay.
func (b *bench) stageAndWrite(ctx context.Context, c *lab.Cluster) error {
	if err := c.Staged(ctx, c.Members[0], b.archive); err != nil {
		return err
	}
	for i := range 50 {
		if err := c.CreateProfile(ctx, c.Members[0], fmt.Sprintf("late-%d", i)); err != nil {
			return err
		}
	}
	return nil
}

// listed times a read of all profiles through a warmed-up member.
func listed(ctx context.Context, c *lab.Cluster) (took time.Duration, u usage, err error) {
	if _, err := c.Do(ctx, c.Members[0], lab.Request{Method: "GET", Path: "/api/v3/profiles?limit=1000"}); err != nil {
		return 0, u, err
	}
	meter, err := startMeter(ctx, c.Members[0], sampleEvery)
	if err != nil {
		return 0, u, err
	}
	began := time.Now()
	a, err := c.Do(ctx, c.Members[0], lab.Request{Method: "GET", Path: "/api/v3/profiles"})
	took = time.Since(began)
	u, stopErr := meter.Stop()
	if err == nil && a.Status != http.StatusOK {
		err = a.Problem()
	}
	return took, u, errors.Join(err, stopErr)
}

// checkTook returns the duration of the trial run in a check of the staged upgrade. The trial run replays
// commands on a copy of the records made soon after staging, so earlier commands do not add to its time.
func checkTook(ctx context.Context, c *lab.Cluster) (took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	err = lab.Until(ctx, "a check that replays commands", func() (bool, error) {
		var report struct {
			OK      bool                `json:"ok"`
			Members []model.CheckMember `json:"members"`
		}
		if err := c.Get(ctx, c.Members[0], "/api/v3/system/upgrade/check", &report); err != nil {
			return false, err
		}
		if !report.OK || len(report.Members) != 1 || report.Members[0].Replayed == 0 {
			return false, fmt.Errorf("unexpected check report: %+v", report)
		}
		var err error
		took, err = time.ParseDuration(report.Members[0].Took)
		return err == nil, err
	})
	return took, err
}

// peakCheckMemory samples the self-check processes until ctx ends, and returns their peak anonymous memory.
func peakCheckMemory(ctx context.Context, m *lab.Member) (largest int64) {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		running, err := selfChecks(m)
		for _, p := range running {
			if kib, anonErr := (&meter{process: p}).anon(); err == nil && anonErr == nil { // an error means that the process has exited
				largest = max(largest, kib<<10)
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return largest
		}
	}
}

// timeProof runs the upgrade, and returns the duration of its rollback proof.
func timeProof(ctx context.Context, c *lab.Cluster) (time.Duration, error) {
	end, err := roll(ctx, c, c.Members[0])
	if err != nil {
		return 0, err
	}
	return proofTook(end.Transcript)
}

// proofTook returns the time from the end of the first member's turn until it has proved that it can be
// rolled back.
func proofTook(transcript []string) (time.Duration, error) {
	done, err := firstTimeOf(transcript, ": done")
	if err != nil {
		return 0, err
	}
	proof, err := firstTimeOf(transcript, "is proven")
	return proof.Sub(done), err
}
