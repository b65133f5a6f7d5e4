package agent

import (
	"context"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// The waits of a list that answers within a second.
const (
	quickRefresh = 450 * time.Millisecond // of a member for its host
	quickAnswer  = 750 * time.Millisecond // for a member
)

// statusQuestion is the body of pathHostStatus. Earlier releases ignore it.
type statusQuestion struct {
	Quick bool `json:",omitempty"`
}

// quickStatus returns the host's last state if a refresh is slow. That refresh goes on, for the next caller.
func (a *Agent) quickStatus(ctx context.Context) (s model.HostStatus) {
	fresh := make(chan model.HostStatus, 1)
	go func() {
		if !a.quickBusy.TryLock() {
			return
		}
		defer a.quickBusy.Unlock()
		ctx := context.WithoutCancel(ctx) // both calls have their own limits
		var probes sync.WaitGroup
		probes.Go(func() { a.refreshIdle(ctx) })
		status := a.refreshStatus(ctx)
		probes.Wait()
		fresh <- status
	}()
	select {
	case s = <-fresh:
	case <-time.After(quickRefresh):
		s = a.lastStatus()
	}
	s.Installed, s.Fixes = nil, nil
	return s
}

func (a *Agent) lastStatus() model.HostStatus {
	enabled := a.System.Enabled()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.status == nil || a.status.Enabled != enabled || a.status.Unknown != "" {
		return model.HostStatus{Enabled: enabled, NeedsReboot: model.NeedUnknown, Unknown: "it is still counting them", AsOf: ledger.Stamp()}
	}
	s := *a.status
	s.AsOf = a.statusAt
	return s
}

// QuickStatuses is like Statuses, but takes the last known state of a slow host, and gives a member little time.
func (a *Agent) QuickStatuses(ctx context.Context, members map[string]model.Member) map[string]Status {
	ctx, cancel := context.WithTimeout(ctx, quickAnswer)
	defer cancel()
	return askAll(members, func(id string) (Status, bool) {
		s, err := a.askStatus(ctx, id, statusQuestion{Quick: true})
		return s, err == nil || peer.IsAnswer(err)
	})
}
