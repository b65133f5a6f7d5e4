package hosts

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/estate/received"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/window"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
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
	doing      map[string]string // describes the present step of each open run
	withheld   []model.Withheld
	suspects   []model.Withheld         // those of withheld that no schedule will search among
	pending    []model.PackageChange    // of all hosts; read only for several suspects
	received   map[string]received.Host // read only for the hosts with an unhealthy service
}

type coveredHost struct {
	model.PatchState
	id, name  string
	downSince string // "" unless its member was announced as down
	schedules []scheduleFacts
}

type scheduleFacts struct {
	model.PatchScheduleStatus // its Options are not nil

	open         window.Window
	attempt      model.PatchAttempt
	first, hosts []string // IDs; hosts includes first
}

func (s *Service) readFacts(now time.Time) (facts, error) {
	schedules, err := s.Schedules()
	if err != nil {
		return facts{}, err
	}
	f, err := fsm.Read(s.Records, func(v *fsm.View) (f facts, err error) {
		f.now = now
		if f.Picture, err = ledger.Read(v); err != nil {
			return f, err
		}
		f.doing = map[string]string{}
		for _, up := range hostRuns(f.Picture) {
			f.doing[up.ID] = report.Waiting(f.For(up)).What
		}
		if f.troubles, err = v.Troubles(); err != nil {
			return f, err
		}
		if f.withheld, err = v.Withheld(); err != nil {
			return f, err
		}
		if err := f.addSchedules(v, schedules); err != nil {
			return f, err
		}
		err = f.addHosts(v)
		return f, err
	})
	if err == nil {
		f.proofFacts, err = s.readProofs(f)
	}
	return f, err
}

func (f *facts) addSchedules(v *fsm.View, schedules []model.PatchScheduleStatus) error {
	if len(schedules) > 0 && f.Cluster.Level >= fsm.IdentityLevel {
		f.suspects = those(f.withheld, func(w model.Withheld) bool { return w.Run != "" && !w.Failed })
	}
	for _, s := range schedules {
		s.Options = cmp.Or(s.Options, &model.PatchOptions{})
		first, others := hostsOf(f.Picture, s.PatchSchedule)
		progress, progressErr := v.ScheduleProgress(s.Name)
		byHost, searchErr := suspectsByHost(v, f.Members, first, f.now)
		open, windowErr := window.Parse(s.Window)
		if err := errors.Join(progressErr, searchErr, windowErr); err != nil {
			return err
		}
		for _, id := range first {
			searched := func(w model.Withheld) bool { return w.SearchOn == id || slices.Contains(byHost[id], w) }
			f.suspects = slices.DeleteFunc(f.suspects, searched)
		}
		f.schedules = append(f.schedules, scheduleFacts{s, open, lastAttempt(f.Picture, s, progress), first, slices.Concat(first, others)})
	}
	return nil
}

func (f *facts) addHosts(v *fsm.View) (err error) {
	var ill []string
	for _, m := range slices.SortedFunc(maps.Values(f.Members), func(a, b model.Member) int { return natural.Compare(a.Name, b.Name) }) {
		if hasIllService(m) {
			ill = append(ill, m.ID)
		}
		if len(f.suspects) > 1 {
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
		if f.Cluster.Level < fsm.IdentityLevel && slices.Contains(v.RecordedHosts(), m.Name) {
			state = &model.PatchState{Unknown: true}
		}
		if state == nil {
			f.notEnabled = append(f.notEnabled, m.Name)
			continue
		}
		state.Updates = max(state.Updates, plannedUpdates(f.Picture, m.ID))
		f.hosts = append(f.hosts, coveredHost{*state, m.ID, m.Name, f.troubles.DownSince(m.ID), f.schedulesOf(m.ID)})
	}
	f.received, err = v.Received(ill...)
	return err
}

func (f facts) schedulesOf(id string) []scheduleFacts {
	return those(f.schedules, func(s scheduleFacts) bool { return slices.Contains(s.hosts, id) })
}

// plannedUpdates counts the updates that a patch in a turn has yet to give a host. The host reports them only after the turns.
func plannedUpdates(p ledger.Picture, id string) (n int) {
	for _, up := range p.Runs() {
		row := up.Member(id)
		if hostrun.Updates(up) && up.Turn != nil && row != nil && row.Host != nil && !rollout.Finished(*row) {
			n = max(n, len(row.Host.Packages))
		}
	}
	return n
}

// those returns the elements for which keep holds.
func those[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(one T) bool { return !keep(one) })
}
