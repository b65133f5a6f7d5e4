package turn

import (
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// addressPolls is the interval at which the sole holder of a floating address asks the other members, in units of Config.Poll.
const addressPolls = 30

// inventoryAddressWatch finds the floating addresses that this host shares for longer than a takeover lasts. Only WatchStatus uses it.
type inventoryAddressWatch struct {
	due  time.Time
	seen []model.SharedAddress // at the last look
}

// watchAddresses updates w.shared if a look is due. A host without a floating address asks nobody.
func (w *Inventory) watchAddresses(ctx context.Context, watch *inventoryAddressWatch) {
	if time.Now().Before(watch.due) {
		return
	}
	var own []string
	if s := w.HostStatus(); s != nil {
		own = s.FloatingAddresses
	}
	earlier := watch.seen
	if watch.due.IsZero() { // a restart of the member must not end a call
		recorded, _ := fsm.Find(w.Records, (*fsm.View).PatchState, w.Self.ID) // without it, the next look renews the call
		if recorded != nil {
			earlier = recorded.Shared
		}
	}
	if len(own)+len(earlier) == 0 {
		return
	}
	watch.seen = w.baselines.Shared(ctx, own)
	watch.due = time.Now().Add(addressPolls * w.Poll)
	if len(watch.seen) > 0 {
		watch.due = time.Now().Add(GracePolls * w.Poll)
	}
	var lasting []model.SharedAddress
	for _, one := range watch.seen {
		if slices.ContainsFunc(earlier, func(old model.SharedAddress) bool { return old.Address == one.Address }) {
			lasting = append(lasting, one)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.shared = lasting[:min(len(lasting), listLimit)]
}

func (w *Inventory) sharedAddresses() []model.SharedAddress {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.shared
}
