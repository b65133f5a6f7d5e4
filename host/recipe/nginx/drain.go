package nginx

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/sleep"
)

// drainFile returns the file that takes nginx out of its balancer, or "" if the configuration has none.
func (s server) drainFile() string {
	var found []driver.Found
	for _, site := range s.config.sites() {
		found = append(found, driver.Found{Value: site.drainFile, Origin: site.file})
	}
	return s.Setting("DRAIN_FILE", found...)
}

// awaitBalancer waits until the balancer has seen a change that was made at a time.
func (s server) awaitBalancer(ctx context.Context, changed time.Time) error {
	wait, err := s.Seconds("BALANCER_SECONDS", 7*time.Second) // HAProxy's default is three checks, 2 s apart
	if err != nil {
		return err
	}
	return sleep.OrErr(ctx, min(wait, wait-time.Since(changed)))
}

func drain(ctx context.Context, in *driver.Instance) error {
	s, err := find(ctx, in)
	if err != nil {
		return err
	}
	if file := s.drainFile(); file != "" {
		// A worker only looks whether the file exists, so an existing one is left as it is.
		f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL, 0o644)
		if err == nil {
			err = f.Close()
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return in.Using(err, "DRAIN_FILE")
		}
		info, err := os.Lstat(file)
		if err != nil {
			return in.Using(err, "DRAIN_FILE")
		}
		if err := s.awaitBalancer(ctx, info.ModTime()); err != nil {
			return err
		}
	}
	if pid, err := s.master(); err == nil {
		return s.finishRequests(ctx, pid)
	}
	return nil
}

func undrain(ctx context.Context, in *driver.Instance) error {
	s, err := find(ctx, in)
	if err != nil || s.drainFile() == "" {
		return err
	}
	if err := os.Remove(s.drainFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return in.Using(err, "DRAIN_FILE")
	}
	return s.awaitBalancer(ctx, time.Now())
}

// finishRequests waits for the open requests, which a unit's stop would cut after some seconds. Only the workers
// can tell them from idle connections. After a reload each worker closes those, and exits with its last request.
func (s server) finishRequests(ctx context.Context, master int) error {
	const unlimited = 24 * time.Hour
	limit, err := s.Seconds("DRAIN_SECONDS", unlimited)
	if err != nil || limit == 0 {
		return err
	}
	old, err := children(master)
	if err == nil {
		err = syscall.Kill(master, syscall.SIGHUP)
	}
	if err != nil {
		return fmt.Errorf("reload nginx: %w", err)
	}
	err = driver.Await(ctx, limit, 100*time.Millisecond, func(context.Context) error {
		now, err := children(master)
		left := lists.Without(now, func(pid int) bool { return !slices.Contains(old, pid) })
		switch {
		case err != nil || len(left) == 0:
			return err
		case len(now) == len(old) && len(left) == len(old):
			return errors.New("nginx has not reloaded, so it cannot finish its requests: see its error log")
		}
		return fmt.Errorf("%d worker(s) still have open requests", len(left))
	})
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w: to cut the requests after a time, set DRAIN_SECONDS in %s; to wait longer, raise the manifest's timeout", err, s.EnvFile())
	}
	return nil
}

func children(parent int) (pids []int, err error) {
	all, err := procfs.AllProcs()
	for _, p := range all {
		if stat, err := p.Stat(); err == nil && stat.PPID == parent {
			pids = append(pids, p.PID)
		}
	}
	return pids, err
}
