package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/lossyfs"
)

// power simulates disks that lose unsynced data at a power cut. Each member has one for data and one for
// binaries.
type power struct {
	seed       uint64
	skipSyncOf string // file name for which fsync is ignored
	disks      [size][]*lossyfs.Disk
}

// dirs returns the directories of m that get their own disk, in the order of power.disks.
func dirs(m *lab.Member) []string { return []string{m.Data(), m.Bin()} }

// install mounts simulated disks on the directories of member i.
func (p *power) install(i int, m *lab.Member) error {
	for k, dir := range dirs(m) {
		d := lossyfs.New(p.seed + uint64(i*len(dirs(m))+k))
		d.Forgets = p.skipSyncOf
		if err := mountWithContents(dir, func() error { return d.Mount(dir) }); err != nil {
			return err
		}
		d.Settle()
		p.disks[i] = append(p.disks[i], d)
	}
	return nil
}

// outage cuts the power of some members at one moment, and starts each again after a while.
type outage struct {
	after     time.Duration // delay before the next outage
	downtimes map[int]time.Duration
}

func drawPower(a *artifacts, r *rand.Rand, n int, s *scenario) {
	at := drawMoment(r, s)
	s.power = &power{seed: r.Uint64()}
	var all []outage
	for range 1 + r.IntN(3) {
		o := outage{after: between(r, 0, 3*time.Second), downtimes: map[int]time.Duration{}}
		for _, i := range r.Perm(size)[:one(r, []int{1, size, size})] {
			o.downtimes[i] = between(r, 0, 3*time.Second)
		}
		all = append(all, o)
		s.what += fmt.Sprintf("%d, ", len(o.downtimes))
	}
	s.what += "members, " + at.String()
	s.injectors = []injector{outages(at, all)}
	if r.IntN(3) == 0 { // add a partition, so that acknowledged writes are on two members only
		other := *s
		drawPartition(a, r, n, &other)
		s.injectors, s.early = append(s.injectors, other.injectors...), s.early || other.early
		s.what += " + " + other.what
	}
}

func outages(at moment, all []outage) injector {
	return func(ctx context.Context, t *clusterRun) error {
		if !at.await(ctx, t) {
			return nil
		}
		for _, o := range all {
			if err := o.inject(ctx, t); err != nil || !sleep(ctx, o.after) {
				return err
			}
		}
		return nil
	}
}

func (o outage) inject(ctx context.Context, t *clusterRun) error {
	var disks []*lossyfs.Disk
	for i := range o.downtimes {
		t.journal.markDown(t.c.Members[i], "power cut")
		disks = append(disks, t.power.disks[i]...)
	}
	lossyfs.Cut(disks...)
	back := make(chan error, len(o.downtimes))
	for i := range o.downtimes {
		go func() { back <- o.restart(ctx, t, i) }()
	}
	var err error
	for range o.downtimes {
		err = errors.Join(err, <-back)
	}
	return err
}

// restart remounts the disks of member i after a power cut, and starts it.
func (o outage) restart(ctx context.Context, t *clusterRun, i int) error {
	m := t.c.Members[i]
	if err := m.Kill(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	for k, dir := range dirs(m) {
		if err := t.power.disks[i][k].Mount(dir); err != nil {
			return err
		}
	}
	sleep(ctx, o.downtimes[i])
	return t.revive(m)
}
