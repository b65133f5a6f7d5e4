package main

import (
	"context"
	"fmt"
	"os/exec"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const releaseRounds = 3

// goSources is the text of Go's standard library, which compresses as an application's files do.
var goSources = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("sh", "-ec", `find "$(go env GOROOT)/src/" -type f -name '*.go' | sort | xargs cat`).Output()
})

// sourceText returns the nth text of a size. No two are equal.
func sourceText(n, size int) ([]byte, error) {
	all, err := goSources()
	if err != nil {
		return nil, err
	}
	from := n * size % (len(all) - size)
	return append(fmt.Appendln(nil, n), all[from:from+size]...)[:size], nil
}

func seconds(do func() error) (float64, error) {
	began := time.Now()
	err := do()
	return time.Since(began).Seconds(), err
}

func itself(x float64) float64 { return x }

// timeRelease builds the next release of each app, and returns the seconds in which they are shipped, so many at once.
func (h *appHosts) timeRelease(ctx context.Context, atOnce int, apps ...*app) (float64, error) {
	for _, a := range apps {
		a.round++
		if err := h.build(ctx, a); err != nil {
			return 0, err
		}
	}
	var shipping errgroup.Group
	shipping.SetLimit(atOnce)
	took, err := seconds(func() error {
		for _, a := range apps {
			shipping.Go(func() error { return h.ship(ctx, a) })
		}
		return shipping.Wait()
	})
	for _, a := range apps {
		if err == nil {
			err = h.checkRuns(ctx, a, a.round)
		}
	}
	return took, err
}

func (h *appHosts) timeReturn(ctx context.Context, a *app) (float64, error) {
	took, err := seconds(func() error { return h.goBack(ctx, a) })
	if err != nil {
		return 0, err
	}
	return took, h.checkRuns(ctx, a, a.round-1)
}

// releases ships a large tree and goes back, with Theseus and with a playbook.
func releases(ctx context.Context, b *bench) error {
	const files = 10_000
	return b.withBothSides(ctx, func(ours, theirs *appHosts) error {
		sides := []struct {
			*appHosts
			app         app
			ships, back []float64
		}{{appHosts: theirs}, {appHosts: ours}}
		for i := range sides {
			sides[i].app = app{name: "app", port: 8000, files: files}
			if err := sides[i].install(ctx, &sides[i].app); err != nil {
				return err
			}
		}
		for range releaseRounds {
			for i := range sides {
				s := &sides[i]
				if _, err := s.timeRelease(ctx, 1, &s.app); err != nil { // the release to go back to
					return err
				}
				ship, err := s.timeRelease(ctx, 1, &s.app)
				if err != nil {
					return err
				}
				back, err := s.timeReturn(ctx, &s.app)
				if err != nil {
					return err
				}
				s.ships, s.back = append(s.ships, ship), append(s.back, back)
			}
		}
		playbook, theseus := sides[0], sides[1]
		const title = "a release of %d files and %d MB on three hosts, medians of %d alternating rounds"
		t := table{title: fmt.Sprintf(title, files, files*appFileSize/1_000_000, releaseRounds)}
		t.add("playbook", "%.1f s", median(playbook.ships, itself))
		t.add("  going back", "%.1f s", median(playbook.back, itself))
		t.aim("Theseus, probation 0", "%.1f s", median(theseus.ships, itself), median(playbook.ships, itself)/2)
		t.aim("  going back", "%.1f s", median(theseus.back, itself), median(playbook.back, itself)/2)
		t.print(b)
		return nil
	})
}

// installApps installs copies of an app, with the numbers from first up to end.
func (h *appHosts) installApps(ctx context.Context, first, end int, like app) (apps []*app, err error) {
	for i := first; i < end; i++ {
		a := like
		a.name, a.port = fmt.Sprint("app", i), 8000+i
		apps = append(apps, &a)
	}
	return apps, h.install(ctx, apps...)
}

// teams ships five services at once and one after another, with Theseus and with playbooks.
func teams(ctx context.Context, b *bench) error {
	const services = 5
	return b.withBothSides(ctx, func(ours, theirs *appHosts) (err error) {
		sides := []struct {
			*appHosts
			apps           []*app
			inTurn, atOnce []float64
		}{{appHosts: theirs}, {appHosts: ours}}
		for i := range sides {
			if sides[i].apps, err = sides[i].installApps(ctx, 0, services, app{start: time.Second}); err != nil {
				return err
			}
		}
		for range releaseRounds {
			for i := range sides {
				s := &sides[i]
				inTurn, err := s.timeRelease(ctx, 1, s.apps...)
				if err != nil {
					return err
				}
				atOnce, err := s.timeRelease(ctx, services, s.apps...)
				if err != nil {
					return err
				}
				s.inTurn, s.atOnce = append(s.inTurn, inTurn), append(s.atOnce, atOnce)
			}
		}
		playbook, theseus := sides[0], sides[1]
		const title = "%d services that start in 1 s on three hosts, medians of %d alternating rounds"
		t := table{title: fmt.Sprintf(title, services, releaseRounds)}
		t.add("playbooks, one after another", "%.1f s", median(playbook.inTurn, itself))
		t.add("  at once", "%.1f s", median(playbook.atOnce, itself))
		t.add("Theseus, probation 0, one after another", "%.1f s", median(theseus.inTurn, itself))
		t.aim("  at once", "%.1f s", median(theseus.atOnce, itself), median(theseus.inTurn, itself)/2)
		t.print(b)
		return nil
	})
}

// cost is the time and the peak memory of some releases.
type cost struct{ seconds, mib float64 }

func (h *appHosts) costOfRelease(ctx context.Context, apps ...*app) (c cost, err error) {
	c.mib, err = h.peakMemory(ctx, func() (err error) {
		c.seconds, err = h.timeRelease(ctx, len(apps), apps...)
		return err
	})
	return c, err
}

// addGrowth adds the cost of some work, and that of ten times the work.
func (t *table) addGrowth(small, large string, of []cost) {
	t.add(small, "%.1f s", of[0].seconds)
	t.add("  peak memory", "%.0f MiB", of[0].mib)
	t.aim(large, "%.1f s", of[1].seconds, 10*of[0].seconds)
	t.aim("  peak memory", "%.0f MiB", of[1].mib, 10*of[0].mib)
}

// manyFiles measures a release of ten times the files.
func manyFiles(ctx context.Context, b *bench) error {
	var costs []cost
	for _, files := range []int{10_000, 100_000} {
		err := b.withAppHosts(ctx, func(h *appHosts) error {
			a := &app{name: "app", port: 8000, files: files}
			if err := h.install(ctx, a); err != nil {
				return err
			}
			if _, err := h.timeRelease(ctx, 1, a); err != nil { // the members get a package to compare the next with
				return err
			}
			c, err := h.costOfRelease(ctx, a)
			costs = append(costs, c)
			return err
		})
		if err != nil {
			return err
		}
	}
	t := table{title: "a release on three hosts, with the memory of one host's daemon and root helper"}
	t.addGrowth("10,000 files", "100,000 files", costs)
	t.print(b)
	return nil
}

// manyServices measures the releases of ten times the services.
func manyServices(ctx context.Context, b *bench) error {
	return b.withAppHosts(ctx, func(h *appHosts) error {
		var apps []*app
		var costs []cost
		for _, services := range []int{5, 50} {
			more, err := h.installApps(ctx, len(apps), services, app{quiet: true})
			if err != nil {
				return err
			}
			apps = append(apps, more...)
			c, err := h.costOfRelease(ctx, apps...)
			if err != nil {
				return err
			}
			costs = append(costs, c)
		}
		t := table{title: "a release of every service at once on three hosts, with the memory of one host's daemon and root helper"}
		t.addGrowth("5 services", "50 services", costs)
		t.print(b)
		return nil
	})
}
