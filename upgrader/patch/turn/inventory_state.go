package turn

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// listLimit is the length of each list in a host's state.
const listLimit = 64

// reporter keeps the host's model.PatchState on record. See withReporter.
type reporter struct {
	reported *model.HostStatus     // the status behind the record
	restart  *model.ForeignRestart // one that is not on record yet
	shared   []model.SharedAddress // those behind the record
}

// unusable stands for the status of a host that has a host.yaml, and cannot use it.
var unusable = &model.HostStatus{Unknown: "its settings cannot be used"}

// reportState records the host's state if it has changed.
func (w *Inventory) reportState(ctx context.Context) error {
	s := w.HostStatus()
	if s == nil && w.System.Enabled() {
		s = unusable
	}
	shared := w.sharedAddresses()
	unchanged := s == w.reporter.reported && w.reporter.restart == nil && reflect.DeepEqual(shared, w.reporter.shared)
	if s != nil && s != unusable && unchanged {
		return nil
	}
	old, err := fsm.Find(w.Records, (*fsm.View).PatchState, w.Self.ID)
	if err != nil || s == nil && old == nil {
		return err
	}
	if w.inHostTurn() {
		return nil
	}
	var state *model.PatchState
	if s != nil {
		if state, err = w.currentState(ctx, *cmp.Or(old, &model.PatchState{}), *s); err != nil {
			return err
		}
	}
	if state != nil {
		state.Wait = w.ownWait(state.Wait)
		state.Shared = shared
	}
	if !reflect.DeepEqual(state, old) {
		if err := w.Propose(ctx, fsm.OpHostState, fsm.HostState{Member: w.Self.ID, State: state}); err != nil {
			return err
		}
	}
	w.reporter = reporter{reported: s, shared: shared}
	return nil
}

func (w *Inventory) currentState(ctx context.Context, old model.PatchState, s model.HostStatus) (*model.PatchState, error) {
	recorded, err := fsm.Find(w.Records, (*fsm.View).RecordedHost, w.Self.Name)
	if err != nil {
		return nil, err
	}
	state := stateOf(old, recorded, s, time.Now())
	entries, err := fsm.Read(w.Records, (*fsm.View).Withheld)
	if err != nil {
		return nil, err
	}
	sources := sync.OnceValue(func() map[string]string { return w.PackageSources(ctx) })
	if len(entries) > 0 && len(s.Installed) > 0 {
		state.Withheld = installedAmong(entries, s.Installed, sources())
	}
	takenOver := pkgmgr.TakenOverSince("")
	state.TakenOver = !takenOver.IsZero()
	state.Restart = cmp.Or(w.reporter.restart, old.Restart)
	if state.Restart != nil && takenOver.After(timetext.Stored(state.Restart.At)) {
		state.Restart = nil
	}
	for i, one := range state.Security {
		if one.LeftOut == system.LeftOutWithheld {
			state.Security[i].Source = patch.SourceOf(one.Package, sources())
		}
	}
	return &state, nil
}

// installedAmong returns the entries whose version is installed. An entry without a version only holds a package where it is.
func installedAmong(entries []model.Withheld, installed, sources map[string]string) (found []string) {
	binaries := map[string][]model.PackageChange{} // by source
	for name, version := range installed {
		source := patch.SourceOf(name, sources)
		binaries[source] = append(binaries[source], model.PackageChange{Name: name, To: version})
	}
	for _, w := range entries {
		related := binaries[patch.SourceOf(w.Package, sources)]
		for _, source := range patch.KernelSources(w.Package, sources) {
			related = slices.Concat(related, binaries[source])
		}
		if w.Version != "" && len(patch.WithheldNames(related, []model.PackageVersion{w.PackageVersion}, sources)) > 0 {
			found = append(found, w.String())
		}
	}
	return found[:min(len(found), listLimit)]
}

// stateOf sums a status up. A host that cannot list its updates keeps those that it had.
func stateOf(old model.PatchState, recorded evidence.Host, s model.HostStatus, now time.Time) (state model.PatchState) {
	state.SourceError = ledger.Brief(errors.New(s.RefreshError))
	if s.Unknown != "" {
		old.SourceError = cmp.Or(state.SourceError, old.SourceError)
		old.Unknown = true
		old.Security = slices.Clone(old.Security)
		return old
	}
	state.Undo = s.Undo != nil
	state.OldCode = s.NeedsReboot == model.NeedYes || s.FailedKernel != "" || len(s.NeedsRestart)+len(s.Stale) > 0
	oldLists := now.Sub(timetext.Stored(s.Refreshed)) > system.ListsAge
	state.Unknown = oldLists || s.OldArchive || s.RefreshError != "" || s.NeedsReboot == model.NeedUnknown
	dated, _, _ := evidence.Observe(recorded, s, now)
	for _, one := range dated.Pending {
		if one.LeftOut == system.LeftOutSelf || one.LeftOut == system.LeftOutPhased {
			continue
		}
		state.Updates++
		if one.Security {
			state.Security = append(state.Security, waitingUpdate(old.Security, one, now))
		}
	}
	slices.SortStableFunc(state.Security, func(a, b model.WaitingUpdate) int { return cmp.Compare(a.FirstSeen, b.FirstSeen) })
	state.Security = state.Security[:min(len(state.Security), listLimit)]
	return state
}

func waitingUpdate(earlier []model.WaitingUpdate, one model.DatedUpdate, now time.Time) model.WaitingUpdate {
	u := model.WaitingUpdate{Package: one.Name, Installed: one.From, Version: one.To, LeftOut: one.LeftOut,
		FirstSeen: one.FirstSeen, Since: model.Stamp(now)}
	i := slices.IndexFunc(earlier, func(old model.WaitingUpdate) bool { return old.Package == one.Name && old.Installed == one.From })
	if i < 0 {
		return u
	}
	old := earlier[i]
	u.FirstSeen = min(u.FirstSeen, old.FirstSeen)
	if freed := old.LeftOut != "" && one.LeftOut == ""; !freed {
		u.Since = old.Since
	}
	return u
}
