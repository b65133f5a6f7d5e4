package notify

import (
	"context"
	"errors"
	"reflect"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/peer"
)

// The code in trouble*.go announces faults outside of upgrades: a member that is down, a service that is
// unhealthy or has drifted, a failing backup schedule, and patching that needs a person.
// The leader records the open troubles
// together with their messages, and upgrader/notify delivers those.
//
// Open troubles are replicated, so a change of leader neither loses nor repeats one. In a crash loop, the
// time up is subtracted from the time down. Removing the member, releasing the service or removing the
// schedule ends a trouble at once. A trouble that several hosts share ends when the last has recovered.

// TroubleWatcher looks for troubles while its member leads.
type TroubleWatcher struct {
	*node.Node
	Patching func(now time.Time) (model.Patching, error)
	// Grace is how long a fault must last before it is announced, and how long it must be absent
	// before it is over.
	Grace time.Duration

	tracker *tracker  // nil while this member does not lead
	last    time.Time // the time of the previous survey
}

// poll is the time between two surveys.
func (w *TroubleWatcher) poll() time.Duration { return min(w.Grace/4, 10*time.Second) }

// Run watches until ctx is done.
func (w *TroubleWatcher) Run(ctx context.Context) error {
	return jobs.Poll(ctx, w.poll(), w.Log, "could not check for troubles; trying again",
		func(ctx context.Context) error { return w.pass(ctx, time.Now()) })
}

func (w *TroubleWatcher) pass(ctx context.Context, now time.Time) error {
	if !w.Cluster.Leading() {
		w.tracker = nil
		return nil
	}
	var p ledger.Picture
	var troubles fsm.Troubles
	var backups fsm.ScheduledBackups
	err := w.Records.View(func(v *fsm.View) (err error) {
		if p, err = ledger.Read(v); err != nil {
			return err
		}
		if troubles, err = v.Troubles(); err != nil {
			return err
		}
		backups, err = v.ScheduledBackups()
		return err
	})
	if errors.Is(err, fsm.ErrNotFound) {
		return nil // there are no records yet
	}
	if err != nil {
		return err
	}
	peers, err := w.Cluster.Peers(ctx)
	if err != nil {
		return err
	}
	if w.tracker == nil {
		w.tracker = newTracker(w.Grace)
	}
	// Cap the elapsed time: a pause of this process must not count against other members.
	elapsed := min(now.Sub(w.last), w.poll()+peer.Limit)
	w.last = now
	seen := survey(p, peers, backups.Schedule != nil, backups.Failure)
	patching, err := w.Patching(now)
	if err != nil {
		return err
	}
	// Package notify sends the one message about an approval.
	patching.Calls = lists.Without(patching.Calls, model.OperatorCall.ForApproval)
	addCalls(seen, troubles.Open, patching.Calls)
	open, notices := w.tracker.step(p.Cluster.ID, troubles.Open, seen, elapsed, now)
	if reflect.DeepEqual(open, troubles.Open) {
		return nil
	}
	err = w.Propose(ctx, fsm.OpTroublesPut, fsm.TroublesPut{After: troubles.Revision, Open: open, Notices: notices})
	if err != nil {
		return ledger.IgnoreConflict(err)
	}
	for _, n := range notices {
		w.Log.Info("queued a notification", "type", n.Type, "message", n.ID, "text", n.Text)
	}
	return nil
}
