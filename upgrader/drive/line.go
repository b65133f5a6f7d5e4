package drive

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Runs that wait for hosts stand in a line: rollbacks first, and then in the order of their arrival. After each turn a run
// arrives anew. A waiter claims the hosts that it needs next, and those behind it take no lease that would hold it up.
//
// Only the leader keeps the line, in memory. A new leader begins with the order of the runs' starts.

const (
	// patience is how long a waiter may hold the others up although nothing holds it up. It has an obstacle of its own then,
	// such as an unhealthy instance.
	patience = 10 * time.Second
	// setBack is how long such a waiter lets all others go ahead.
	setBack = time.Minute
)

// place is that of a waiter in the line.
type place struct {
	arrived time.Time // in the future during a setBack
	free    time.Time // since when no other run has held it up; zero while one does
}

// line holds the places, by the ID of the run.
type line map[string]*place

// lineUp gives the Driver of each run the claims that are ahead of it. A run that is no waiter comes last.
func (d *Driver) lineUp(p ledger.Picture) {
	runs := p.RunsAndRelease()
	isSeparate := func(up *model.Upgrade) bool { return p.Separate(up.Archive) }
	var waiters []*model.Upgrade
	wants := map[string]rollout.Want{}
	s := d.recorded(p)
	if d.Cluster.Leading() && len(runs) > 1 && slices.ContainsFunc(runs, isSeparate) {
		for _, up := range runs {
			if want := d.wanted(p, up, s); len(want.Hosts) > 0 {
				waiters, wants[up.ID] = append(waiters, up), want
			}
		}
	}
	now := d.Now()
	d.line.admit(waiters, now)
	d.claims = nil
	var claims []lease.Lease
	for _, up := range waiters {
		d.of(p, up).claims = claims
		s.Estate.Claims = claims
		claims = slices.Concat(claims, d.line[up.ID].claim(up, wants[up.ID], s, now))
	}
	for _, up := range p.Runs {
		if d.line[up.ID] == nil {
			d.of(p, up).claims = claims
		}
	}
}

// wanted returns the hosts that a run waits for, if nothing else keeps it from its next turn.
func (d *Driver) wanted(p ledger.Picture, up *model.Upgrade, s rollout.Observed) rollout.Want {
	rests := up.Paused != nil || up.Stop || rollout.HeldAtPoint(up) || up.Status() == "working" && !p.Active(up, d.Now())
	if up.Turn != nil || up.Outage.Active() || rests || p.AwaitedWork(up, d.Now()) != "" {
		return rollout.Want{}
	}
	return rollout.Wanted(up, s)
}

// admit keeps a place for each of the waiters and for no other run, and sorts them.
func (l line) admit(waiters []*model.Upgrade, now time.Time) {
	maps.DeleteFunc(l, func(id string, _ *place) bool {
		return !slices.ContainsFunc(waiters, func(up *model.Upgrade) bool { return up.ID == id })
	})
	for _, up := range waiters {
		if l[up.ID] == nil {
			l[up.ID] = &place{arrived: now}
		}
	}
	class := func(up *model.Upgrade) int {
		if lease.GoesBack(up) && !l[up.ID].arrived.After(now) {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(waiters, func(a, b *model.Upgrade) int {
		return cmp.Or(cmp.Compare(class(a), class(b)), l[a.ID].arrived.Compare(l[b.ID].arrived), cmp.Compare(a.Started, b.Started))
	})
}

// claim returns the leases that a waiter is next for. It has none while anything but turns holds it up, such as a maintenance.
func (pl *place) claim(up *model.Upgrade, want rollout.Want, s rollout.Observed, now time.Time) (claims []lease.Lease) {
	var free, queued []string
	for i, hold := range want.Holds(up, s) {
		switch {
		case hold.Why == "":
			free = append(free, want.Hosts[i])
		case hold.Queued:
			queued = append(queued, want.Hosts[i])
		case want.All:
			return nil
		}
	}
	hosts, mayGo := queued, len(free) > 0
	switch {
	case want.All:
		hosts, mayGo = want.Hosts, len(queued) == 0
	case mayGo:
		hosts = free[:1]
	}
	if pl.isSetBack(mayGo, now) {
		return nil
	}
	for _, id := range hosts {
		claims = append(claims, lease.Lease{Host: id, Run: up})
	}
	return claims
}

// isSetBack notes whether the waiter may go, and reports whether it has lost its place for not going.
func (pl *place) isSetBack(mayGo bool, now time.Time) bool {
	switch {
	case pl.arrived.After(now), !mayGo:
		pl.free = time.Time{}
	case pl.free.IsZero():
		pl.free = now
	case now.Sub(pl.free) > patience:
		pl.arrived = now.Add(setBack)
	}
	return pl.arrived.After(now)
}
