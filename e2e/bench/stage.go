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
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/e2e/lab"
)

const (
	stageSize = 256 * mib
	members   = 3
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

// memory stages packages of two sizes. The time may grow with the size, but memory use should not.
func memory(ctx context.Context, b *bench) error {
	t := table{title: "stage a small and the largest package"}
	var perMiB []float64
	for _, size := range []int64{stageSize, 2047 * mib} {
		file, err := b.paddedPackage(size)
		if err != nil {
			return err
		}
		s, err := b.stageOnce(ctx, file)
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

// stageOnce starts a cluster, and stages file through a follower.
func (b *bench) stageOnce(ctx context.Context, file string) (s staged, err error) {
	err = b.with(ctx, members, func(c *lab.Cluster) error {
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

// warmPageCache gives each timed transfer the same starting conditions. It syncs earlier writes, then fills and frees
// enough page cache for three copies and a margin, because a virtual machine is several times slower on
// memory that it has not used recently.
func (b *bench) warmPageCache(file string) error {
	syscall.Sync()
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(b.dir, "prime-")
	if err != nil {
		return err
	}
	block := make([]byte, mib)
	for left := members*info.Size() + stageSize; left > 0 && err == nil; left -= mib {
		_, err = f.Write(block)
	}
	return errors.Join(err, f.Close(), os.Remove(f.Name()))
}
