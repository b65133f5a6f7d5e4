package turn

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
)

// InventoryPolls is the interval at which an enabled host's state is refreshed, in units of Config.Poll. It grows up to
// fivefold with the time that a refresh takes.
const InventoryPolls = 60

// WatchStatus refreshes and records the host's state at intervals, and soon after its packages or their lists have changed.
func (w *Inventory) WatchStatus(ctx context.Context) error {
	var pace pace
	var addresses inventoryAddressWatch
	var logged string
	for sleep.For(ctx, agent.RestPolls*w.Poll) {
		w.shareWithheld(ctx, true) // other updaters may run at any time; refreshStatus reports a failure
		w.observeIfDue(ctx, &pace)
		w.watchAddresses(ctx, &addresses)
		err := w.withReporter(ctx, func() error {
			watchErr := w.watchForeign(ctx)
			return errors.Join(watchErr, w.reportState(ctx))
		})
		if err != nil && ctx.Err() == nil && err.Error() != logged {
			w.Log.Warn("could not report the updates of this host; retrying", "error", err)
		}
		logged = host.ErrorText(err)
	}
	return ctx.Err()
}

// pace decides when the host is observed next.
type pace struct {
	due             time.Time
	stamp, observed string // Config.PackageStamp at the last poll, and at the last observation
}

func (w *Inventory) observeIfDue(ctx context.Context, p *pace) {
	if !w.System.Enabled() {
		p.due = time.Time{}
		w.foreign = foreignWatch{}
		if w.HostStatus() != nil {
			w.refreshStatus(ctx)
		}
		return
	}
	if p.due.IsZero() && w.hasTurn() { // the host is back from its reboot, and its services need the CPU
		p.due = time.Now().Add(InventoryPolls * w.Poll)
	}
	before := p.stamp
	if w.PackageStamp != nil {
		p.stamp = w.PackageStamp()
	}
	changed := p.stamp != p.observed && p.stamp == before // the package manager has come to rest
	if time.Now().Before(p.due) && (!changed || w.runIsBusy()) {
		return
	}
	began := time.Now()
	p.observed = p.stamp
	changes, observed, err := w.observeHost(ctx)
	if s := w.HostStatus(); observed && s != nil {
		w.foreign.note(changes, patch.Platform(s.Platform), began)
	}
	if errors.Is(err, fsm.ErrConflict) {
		p.observed = ""
	} else if err != nil && ctx.Err() == nil {
		w.Log.Warn("could not record the state of this host; retrying", "error", err)
	}
	p.due = time.Now().Add(min(max(2000*time.Since(began), InventoryPolls*w.Poll), 5*InventoryPolls*w.Poll))
}

func (w *Inventory) hasTurn() bool {
	p, err := w.Look()
	return err == nil && w.TurnRun(p) != nil
}

// runIsBusy reports whether a run with this host is in its checks, in a turn or in its verification.
func (w *Inventory) runIsBusy() bool {
	p, err := w.Look()
	return err != nil || slices.ContainsFunc(p.Runs, func(up *model.Upgrade) bool {
		return up.Member(w.Self.ID) != nil && (up.Phase == model.PhaseChecking || up.Phase == model.PhaseVerifying || up.Turn != nil)
	})
}

// RecordNow records the changes of an enabled host at once. A failure is only logged, since WatchStatus records them later.
func (w *Inventory) RecordNow(ctx context.Context) {
	if !w.System.Enabled() {
		return
	}
	_, _, err := w.observeHost(ctx)
	if errors.Is(err, fsm.ErrConflict) { // WatchStatus has recorded a state that may be older
		_, _, err = w.observeHost(ctx)
	}
	if err != nil && ctx.Err() == nil {
		w.Log.Warn("could not record the state of this host; retrying later", "error", err)
	}
}

// observeHost refreshes the host's state, and records it if it is new. It returns fsm.ErrConflict if a turn came between.
// observed reports whether the record is up to date.
func (w *Inventory) observeHost(ctx context.Context) (changes []model.HostChange, observed bool, err error) {
	old, err := fsm.Find(w.Records, (*fsm.View).RecordedHost, w.Self.Name)
	s := w.refreshStatus(ctx)
	if err != nil || s.Unknown != "" || len(s.Installed) == 0 {
		return nil, false, err
	}
	h, changes, due := evidence.Observe(old, s, time.Now())
	if !due {
		return nil, true, nil
	}
	err = w.Propose(ctx, fsm.OpHostObserve, fsm.HostObserve{Member: w.Self.ID, Host: h, Changes: changes})
	if errors.Is(err, fsm.ErrInvalid) {
		err = errors.New("this host has used up its share of the history: raise the bound with `theseus host retention --mib`")
	}
	return changes, err == nil, err
}
