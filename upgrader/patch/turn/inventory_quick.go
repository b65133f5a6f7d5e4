package turn

import (
	"context"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// The waits of a list that answers within a second.
const (
	quickRefresh = 450 * time.Millisecond // of a member for its host
	quickAnswer  = 750 * time.Millisecond // for a member
)

// maxRefreshed is the longest quick list that waits for new states. Many hosts share the CPUs of their hypervisors, so that their
// refreshes would keep their members from answering.
const maxRefreshed = 32

// statusQuestion is the body of pathHostStatus.
type statusQuestion struct {
	Quick bool `json:",omitempty"`
	Known bool `json:",omitempty"` // with Quick: the last state will do
}

// quickStatus returns the host's last state if a refresh is slow. That refresh goes on, for the next caller.
func (w *Inventory) quickStatus(ctx context.Context) model.HostStatus {
	select {
	case s := <-w.beginRefresh(ctx):
		return s
	case <-time.After(quickRefresh):
		return w.lastStatus()
	}
}

// knownStatus returns the host's last state, and refreshes it for the next caller once this list is over.
func (w *Inventory) knownStatus(ctx context.Context) model.HostStatus {
	s := w.lastStatus()
	if s.Unknown != "" || !s.Enabled { // WatchStatus renews only the state of an enabled host
		return w.quickStatus(ctx)
	}
	time.AfterFunc(2*quickAnswer, func() { w.beginRefresh(ctx) })
	return s
}

// beginRefresh returns a channel for the new state. Nothing arrives if an earlier refresh is still running.
func (w *Inventory) beginRefresh(ctx context.Context) <-chan model.HostStatus {
	fresh := make(chan model.HostStatus, 1)
	go func() {
		if !w.quickBusy.TryLock() {
			return
		}
		defer w.quickBusy.Unlock()
		ctx := context.WithoutCancel(ctx) // both calls have their own limits
		var probes sync.WaitGroup
		probes.Go(func() { w.monitor.RefreshIdle(ctx) })
		status := w.refreshStatus(ctx)
		probes.Wait()
		fresh <- status
	}()
	return fresh
}

func (w *Inventory) lastStatus() model.HostStatus {
	enabled := w.System.Enabled()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.status == nil || w.status.Enabled != enabled || w.status.Unknown != "" {
		return model.HostStatus{Enabled: enabled, NeedsReboot: model.NeedUnknown, Unknown: "it is still counting them", AsOf: ledger.Stamp()}
	}
	s := *w.status
	s.AsOf = w.statusAt
	return s
}

// QuickStatuses is like Statuses, but takes the last known state of a slow host, and gives a member little time.
func (w *Inventory) QuickStatuses(ctx context.Context, members map[string]model.Member) map[string]InventoryStatus {
	ctx, cancel := context.WithTimeout(ctx, quickAnswer)
	defer cancel()
	return local.AskAll(members, func(id string) (InventoryStatus, bool) {
		s, err := w.askStatus(ctx, id, statusQuestion{Quick: true, Known: len(members) > maxRefreshed})
		return s, err == nil || peer.IsAnswer(err)
	})
}
