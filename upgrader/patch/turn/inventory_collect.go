package turn

import (
	"context"
	"strconv"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/local"
)

// WatchStatus records a change only after some seconds. These calls let a reader have it at once.
const (
	pathHostChanged = "/host/changed" // asks whether the host has changed since the last call of pathHostReport
	pathHostReport  = "/host/report"  // has it record its state
)

// reportLimit is how long a reader waits for a host that has changed.
const reportLimit = 10 * time.Second

// CollectReports waits until this member has the present model.PatchState of the hosts that answer at once. The others keep their
// recorded one, and so do all in a long list.
func (w *Inventory) CollectReports(ctx context.Context, members map[string]model.Member) {
	if len(members) > maxRefreshed {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reportLimit)
	defer cancel()
	quick, cancel := context.WithTimeout(ctx, quickAnswer)
	defer cancel()
	reported := local.AskAll(members, func(id string) (none struct{}, reported bool) {
		var changed bool
		if err := w.Cluster.Call(quick, id, pathHostChanged, none, &changed); err != nil || !changed {
			return none, false
		}
		if err := w.Cluster.ReadIndex(quick); err != nil { // without a quorum, nothing can be recorded
			return none, false
		}
		return none, w.Cluster.Call(ctx, id, pathHostReport, none, &none) == nil
	})
	if len(reported) > 0 {
		w.Cluster.ReadIndex(ctx) // after an error, the reader gets the earlier states
	}
}

// changeKey changes with the host's packages, its settings and its turns. It is "" for a host that is not enabled, and has no state.
func (w *Inventory) changeKey() (string, error) {
	if !w.System.Enabled() {
		if w.HostStatus() != nil {
			return "disabled", nil
		}
		return "", nil
	}
	recorded, err := fsm.Find(w.Records, (*fsm.View).RecordedHost, w.Self.Name)
	key := strconv.Itoa(recorded.Revision)
	if w.PackageStamp != nil {
		key += w.PackageStamp()
	}
	return key, err
}

func (w *Inventory) answerChanged(context.Context, struct{}) (bool, error) {
	key, err := w.changeKey()
	if err != nil || key == "" || w.runIsBusy() { // a run needs the CPU, and shows its own progress
		return false, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return key != w.collected, nil
}

func (w *Inventory) answerReport(ctx context.Context, none struct{}) (struct{}, error) {
	return none, w.withReporter(ctx, func() error {
		key, err := w.changeKey()
		if err != nil || key == w.collected { // another reader was first
			return err
		}
		w.refreshStatus(context.WithoutCancel(ctx)) // the reader's deadline must not make the state unknown
		err = w.reportState(ctx)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.collected = key // WatchStatus repeats a failed report
		return err
	})
}

// withReporter calls use while nothing else uses w.reporter.
func (w *Inventory) withReporter(ctx context.Context, use func() error) error {
	select {
	case w.reporting <- struct{}{}:
		defer func() { <-w.reporting }()
		return use()
	case <-ctx.Done():
		return ctx.Err()
	}
}
