package inventory

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/estate/evidence"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/agent/monitor"
)

// StatusPolls is the interval at which an enabled host's state is refreshed, in units of Config.Poll. It grows up to
// fivefold with the time that a refresh takes.
const StatusPolls = 60

// WatchStatus refreshes and records the host's state at intervals, and soon after its packages or their lists have changed.
func (w *Watcher) WatchStatus(ctx context.Context) error {
	var due time.Time
	var stamp, observed string
	for sleep.For(ctx, monitor.RestPolls*w.Poll) {
		if !w.System.Enabled() {
			due = time.Time{}
			if w.HostStatus() != nil {
				w.refreshStatus(ctx)
			}
			continue
		}
		before := stamp
		if w.PackageStamp != nil {
			stamp = w.PackageStamp()
		}
		changed := stamp != observed && stamp == before // the package manager has come to rest
		if time.Now().Before(due) && (!changed || w.runIsBusy()) {
			continue
		}
		began := time.Now()
		observed = stamp
		err := w.observeHost(ctx)
		if errors.Is(err, fsm.ErrConflict) {
			observed = ""
		} else if err != nil && ctx.Err() == nil {
			w.Log.Warn("could not record the state of this host; retrying", "error", err)
		}
		due = time.Now().Add(min(max(2000*time.Since(began), StatusPolls*w.Poll), 5*StatusPolls*w.Poll))
	}
	return ctx.Err()
}

// runIsBusy reports whether a run with this host is in its checks or in a turn.
func (w *Watcher) runIsBusy() bool {
	p, err := w.Ledger().Look()
	return err != nil || slices.ContainsFunc(p.Runs(), func(up *model.Upgrade) bool {
		return up.Member(w.Self.ID) != nil && (up.Phase == model.PhaseChecking || up.Turn != nil)
	})
}

// observeHost refreshes the host's state, and records it if it is new. It returns fsm.ErrConflict if a turn came between.
func (w *Watcher) observeHost(ctx context.Context) error {
	var old evidence.Host
	var cluster model.Cluster
	err := w.Records.View(func(v *fsm.View) (err error) {
		if cluster, err = v.Cluster(); err != nil {
			return err
		}
		old, err = v.RecordedHost(w.Self.Name)
		return err
	})
	s := w.refreshStatus(ctx)
	if err != nil || s.Unknown != "" || len(s.Installed) == 0 || fsm.Gate(fsm.OpHostObserve, cluster) != nil {
		return err
	}
	h, changes, due := evidence.Observe(old, s, time.Now())
	if !due {
		return nil
	}
	err = w.Ledger().Propose(ctx, fsm.OpHostObserve, fsm.HostObserve{Member: w.Self.ID, Host: h, Changes: changes})
	if errors.Is(err, fsm.ErrInvalid) {
		return errors.New("this host has used up its share of the history: raise the bound with `theseus host retention --mib`")
	}
	return err
}
