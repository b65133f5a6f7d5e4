package turn

import (
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// restartDelay is how long after an update a hook such as needrestart may restart a service.
const restartDelay = time.Minute

// foreignWatch finds the registered services that start during another tool's update. Only WatchStatus uses it.
type foreignWatch struct {
	observed    time.Time // when the last observation began, or the host was last seen out if that is later
	packages    []string  // those that another tool has updated
	from, until time.Time // a start between these times belongs to that update
}

// note takes the changes of an observation. A downgrade does not count: it is a repair, and no automatic updater makes one.
func (f *foreignWatch) note(changes []model.HostChange, platform patch.Platform, began time.Time) {
	for _, c := range changes {
		for _, one := range c.Packages {
			if one.From == "" || f.observed.IsZero() || isDowngrade(one.PackageChange, platform) {
				continue
			}
			if f.packages == nil {
				f.from = f.observed
			}
			f.packages = append(f.packages, one.Name)
			f.until = began.Add(restartDelay)
		}
	}
	if began.After(f.observed) {
		f.observed = began
	}
}

func isDowngrade(one model.PackageChange, platform patch.Platform) bool {
	return one.To != model.PackageRemoved && platform.Compare(one.To, one.From) < 0
}

// watchForeign hands such a restart to the reporter.
func (w *Inventory) watchForeign(ctx context.Context) error {
	f := &w.foreign
	if f.observed.IsZero() {
		return nil
	}
	p, err := w.Look()
	if err != nil {
		return err
	}
	if expectsRestarts(p, w.Self.ID) {
		*f = foreignWatch{observed: time.Now().Add(agent.RestPolls * w.Poll)} // that may last until the next look
	}
	if f.packages == nil || time.Now().After(f.until) || hadTurn(p, w.Self.ID, f.from) {
		f.packages = nil
		return nil
	}
	restarted, err := w.startedSince(ctx, f.from)
	if len(restarted) > 0 {
		const listed = 5
		w.reporter.restart = &model.ForeignRestart{At: ledger.Stamp(),
			Services: natural.List(restarted, listed), Packages: natural.List(f.packages, listed)}
		f.packages = nil
	}
	return err
}

// expectsRestarts reports whether a host is out, or awaits its repair after a failed turn.
func expectsRestarts(p ledger.Picture, member string) bool {
	isOut := slices.ContainsFunc(p.Estate().Leases(), func(l lease.Lease) bool { return l.Host == member })
	return isOut || patch.HasHost(p.Runs, member) != nil
}

func hadTurn(p ledger.Picture, member string, since time.Time) bool {
	return slices.ContainsFunc(p.Runs, func(up *model.Upgrade) bool {
		row := up.Member(member)
		return row != nil && row.Claimed != "" && row.Settled >= model.Stamp(since)
	})
}

// startedSince names the registered services whose units have started after a time.
func (w *Inventory) startedSince(ctx context.Context, since time.Time) (names []string, err error) {
	services, err := w.Host.Services(ctx)
	for _, s := range services {
		if !s.Registered || s.Place.Unit == "" {
			continue
		}
		now, err := unit.Unit{Name: s.Place.Unit, Timeout: peer.Limit}.State(ctx)
		if err != nil {
			return nil, err
		}
		if now.ActiveSince.After(since) {
			names = append(names, s.Name)
		}
	}
	return names, err
}
