package patch

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/patch/turn"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// facts holds the records from which the waits and the status follow, and the time.
type facts struct {
	ledger.Picture
	proofFacts
	now        time.Time
	hosts      []coveredHost // the enabled ones, by name
	notEnabled []string
	schedules  []scheduleFacts
	troubles   fsm.Troubles
	withheld   []model.Withheld
	suspects   []model.Withheld          // those of withheld that no schedule will search among
	pending    []model.PackageChange     // of all hosts; read only if there are suspects
	received   map[string]patch.Received // read only for some hosts; see isDoubtful
	recent     []model.Upgrade           // see addRecent
}

type coveredHost struct {
	model.PatchState
	id, name  string
	downSince string // "" unless its member was announced as down
	schedules []scheduleFacts
}

func (s *Service) readFacts(now time.Time) (facts, error) {
	return turn.ReadProofFacts(s.Records, now, func(read turn.ProofFacts) (f facts, err error) {
		f = facts{Picture: read.Picture, now: now, withheld: read.Withheld}
		if f.schedules, err = schedulesOf(read); err != nil {
			return f, err
		}
		if f.troubles, err = read.View.Troubles(); err != nil {
			return f, err
		}
		if err := f.addSuspects(read.View); err != nil {
			return f, err
		}
		if f.proofFacts, err = s.proofs.read(read, f.schedules); err != nil {
			return f, err
		}
		if err := f.addRecent(read.View); err != nil {
			return f, err
		}
		err = f.addHosts(read.View)
		return f, err
	})
}

func (f *facts) addSuspects(v *fsm.View) error {
	if len(f.schedules) > 0 {
		f.suspects = those(f.withheld, func(w model.Withheld) bool { return w.Run != "" && !w.Failed })
	}
	for _, s := range f.schedules {
		byHost, err := suspectsByHost(v, f.Members, s.first, f.now)
		if err != nil {
			return err
		}
		for _, id := range s.first {
			searched := func(w model.Withheld) bool { return w.SearchOn == id || slices.Contains(byHost[id], w) }
			f.suspects = slices.DeleteFunc(f.suspects, searched)
		}
	}
	return nil
}

func (f *facts) addHosts(v *fsm.View) (err error) {
	var doubtful []string
	for _, m := range byName(f.Members) {
		if f.isDoubtful(m) {
			doubtful = append(doubtful, m.ID)
		}
		if len(f.suspects) > 0 {
			pending, err := pendingOn(v, m.Name)
			if err != nil {
				return err
			}
			f.pending = append(f.pending, pending...)
		}
		state, err := v.PatchState(m.ID)
		if err != nil {
			return err
		}
		if state == nil {
			f.notEnabled = append(f.notEnabled, m.Name)
			continue
		}
		state.Updates = max(state.Updates, plannedUpdates(f.Picture, m.ID))
		f.hosts = append(f.hosts, coveredHost{*state, m.ID, m.Name, f.troubles.DownSince(m.ID), f.schedulesOf(m.ID)})
	}
	f.received, err = v.Received(doubtful...)
	return err
}

// isDoubtful reports whether a host has an unhealthy service or a suspect, has failed in an open run, or stops a bake.
func (f facts) isDoubtful(m model.Member) bool {
	holdsUp := func(up *model.Upgrade) bool {
		row := up.Member(m.ID)
		stopsBake := slices.ContainsFunc(up.Bake.Waits(), func(w model.BakeWait) bool { return w.Member == m.ID })
		return stopsBake || row != nil && row.Step == model.StepFailed
	}
	installed := func(w model.Withheld) bool { return f.runsOn(m.Name, w) }
	return hasIllService(m) || slices.ContainsFunc(f.Runs, holdsUp) || slices.ContainsFunc(f.suspects, installed)
}

func (f facts) schedulesOf(id string) []scheduleFacts {
	return those(f.schedules, func(s scheduleFacts) bool { return s.selects(id) })
}

// plannedUpdates counts the updates that a patch in a turn has yet to give a host. The host reports them only after the turns.
func plannedUpdates(p ledger.Picture, id string) (n int) {
	for _, up := range p.Runs {
		row := up.Member(id)
		if patch.Updates(up) && up.Turn != nil && row != nil && row.Host != nil && !rollout.Finished(*row) {
			n = max(n, len(row.Host.Packages))
		}
	}
	return n
}

// those returns the elements for which keep holds.
func those[T any](all []T, keep func(T) bool) []T {
	return lists.Without(all, func(one T) bool { return !keep(one) })
}
