package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/e2e/lab"
)

const (
	stageSize   = 256 * mib
	stageRounds = 3
	members     = 3
)

// staged holds the measurements of staging one package.
type staged struct {
	whole time.Duration // from the first byte sent to the answer
	uses  []usage
}

// cpu returns the total CPU time of all members.
func (s staged) cpu() (sum time.Duration) {
	for _, u := range s.uses {
		sum += u.cpu
	}
	return sum
}

// most returns the maximum of f over all members.
func (s staged) most(f func(usage) float64) (most float64) {
	for _, u := range s.uses {
		most = max(most, f(u))
	}
	return most
}

// stageRound is the staging of one package, and its baselines.
type stageRound struct {
	staged
	released     staged
	limit, three time.Duration // see receiveThree and writeThree
}

// stage compares the staging of 256 MiB with the last release's, and with bare transfers.
func stage(ctx context.Context, b *bench) error {
	released, errReleased := b.released(ctx)
	file, err := b.paddedPackage(stageSize)
	if err := errors.Join(errReleased, err); err != nil {
		return err
	}
	defer os.Remove(file)
	rounds := make([]stageRound, stageRounds)
	for i := range rounds {
		var errs [4]error
		r := &rounds[i]
		r.staged, errs[0] = b.stageOnce(ctx, b.old, file)
		r.released, errs[1] = b.stageOnce(ctx, released, file)
		r.limit, errs[2] = b.receiveThree(file)
		r.three, errs[3] = b.writeThree(file)
		if err := errors.Join(errs[:]...); err != nil {
			return err
		}
	}
	printStaged(b, rounds)
	return nil
}

// printStaged prints the medians. Ratios are computed within each round, since the machine's speed varies.
func printStaged(b *bench, rounds []stageRound) {
	of := func(f func(stageRound) float64) float64 { return median(rounds, f) }
	t := table{title: fmt.Sprintf("stage %d MiB on three members, medians of %d alternating rounds", stageSize/mib, stageRounds)}
	t.add("the same bytes to three files at once, each synced", "%.2f s", of(func(r stageRound) float64 { return r.three.Seconds() }))
	t.add("the limit: three servers receive them over TLS, hash, write and sync", "%.2f s", of(func(r stageRound) float64 { return r.limit.Seconds() }))
	t.add(lastRelease.Name(), "%.2f s, with %.2f s of CPU", of(func(r stageRound) float64 { return r.released.whole.Seconds() }),
		of(func(r stageRound) float64 { return r.released.cpu().Seconds() }))
	t.add("this build", "%.2f s, with %.2f s of CPU", of(func(r stageRound) float64 { return r.whole.Seconds() }), of(func(r stageRound) float64 { return r.cpu().Seconds() }))
	t.add("  ratio to the three files", "%.1f", of(func(r stageRound) float64 { return r.whole.Seconds() / r.three.Seconds() }))
	t.aim("  ratio to the limit", "%.1f", of(func(r stageRound) float64 { return r.whole.Seconds() / r.limit.Seconds() }), 1.5)
	t.aim("  CPU, ratio to "+lastRelease.Name(), "%.2f", of(func(r stageRound) float64 { return r.cpu().Seconds() / r.released.cpu().Seconds() }), 0.5)
	t.aim("  bytes written by a member, ratio to the package size", "%.2f",
		of(func(r stageRound) float64 {
			return r.most(func(u usage) float64 { return float64(u.written) / stageSize })
		}), 1.2)
	t.print(b)
}

// memory stages packages of two sizes. The time may grow with the size, but memory use should not.
func memory(ctx context.Context, b *bench) error {
	t := table{title: "stage a small and the largest package"}
	var perMiB []float64
	for _, size := range []int64{stageSize, 2047 * mib} {
		file, err := b.paddedPackage(size)
		if err != nil {
			return err
		}
		s, err := b.stageOnce(ctx, b.old, file)
		limit, errLimit := b.receiveThree(file)
		if err := errors.Join(err, errLimit, os.Remove(file)); err != nil {
			return err
		}
		perMiB = append(perMiB, s.whole.Seconds()/float64(size/mib))
		t.add(fmt.Sprintf("%d MiB", size/mib), "%.1f s, with %.1f s of CPU", s.whole.Seconds(), s.cpu().Seconds())
		t.aim("  ratio to the limit", "%.1f", s.whole.Seconds()/limit.Seconds(), 1.5)
		t.aim("  peak of anonymous memory, highest of all members", "%.0f MiB", s.most(func(u usage) float64 { return float64(u.peak) / mib }), 160)
	}
	t.aim("time per MiB, ratio of the largest to the small package", "%.2f", perMiB[1]/perMiB[0], 1.1)
	t.print(b)
	return nil
}

// stageOnce starts a cluster with the binaries in bin, and stages file through a follower.
func (b *bench) stageOnce(ctx context.Context, bin, file string) (s staged, err error) {
	err = b.withPlan(ctx, lab.Plan{Size: members, Bin: bin}, func(c *lab.Cluster) error {
		if err := b.warmPageCache(file); err != nil {
			return err
		}
		meters, err := startMeters(ctx, c)
		if err != nil {
			return err
		}
		s.whole, err = upload(ctx, c, file)
		s.uses, err = stopMeters(meters, err)
		return err
	})
	return s, err
}

// upload stages a file through a follower, and returns how long that took.
func upload(ctx context.Context, c *lab.Cluster, file string) (time.Duration, error) {
	followers, err := c.Followers(ctx)
	if err != nil {
		return 0, err
	}
	start := time.Now()
	err = c.Staged(ctx, followers[0], file)
	return time.Since(start), err
}

// receiveThree sends a file over TLS to three servers at once. Each hashes it once, writes it and
// syncs it, which is the least that a member must do.
func (b *bench) receiveThree(file string) (time.Duration, error) {
	if err := b.warmPageCache(file); err != nil {
		return 0, err
	}
	dir, err := os.MkdirTemp(b.dir, "limit-")
	if err != nil {
		return 0, err
	}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f, err := os.CreateTemp(dir, "")
		if err == nil {
			_, err = io.CopyBuffer(io.MultiWriter(f, sha256.New()), r.Body, make([]byte, mib))
			err = errors.Join(err, f.Sync(), f.Close())
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}))
	defer server.Close()
	var g errgroup.Group
	start := time.Now()
	for range members {
		g.Go(func() error {
			f, err := os.Open(file)
			if err != nil {
				return err
			}
			answer, err := server.Client().Post(server.URL, "", f) // closes f
			if err != nil {
				return err
			}
			defer answer.Body.Close()
			if answer.StatusCode != http.StatusOK {
				return fmt.Errorf("the baseline upload server returned %s", answer.Status)
			}
			return nil
		})
	}
	err = g.Wait()
	return time.Since(start), errors.Join(err, os.RemoveAll(dir))
}

// writeThree writes the bytes of file to three files at once.
func (b *bench) writeThree(file string) (time.Duration, error) {
	content, err := os.ReadFile(file)
	if err := errors.Join(err, b.warmPageCache(file)); err != nil {
		return 0, err
	}
	dir, err := os.MkdirTemp(b.dir, "bare-")
	if err != nil {
		return 0, err
	}
	var g errgroup.Group
	start := time.Now()
	for i := range members {
		g.Go(func() error { return writeSynced(filepath.Join(dir, fmt.Sprint(i)), content) })
	}
	err = g.Wait()
	return time.Since(start), errors.Join(err, os.RemoveAll(dir))
}

func writeSynced(path string, content []byte) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close())
}
