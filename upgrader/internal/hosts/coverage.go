package hosts

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/internal/text/window"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// coverage holds the hosts' recorded states, and the schedules that patch them.
type coverage struct {
	ledger.Picture
	hosts      []coveredHost // the enabled ones, by name
	notEnabled []string
	withheld   []model.Withheld
}

type coveredHost struct {
	model.PatchState
	id, name  string
	downSince string // "" unless its member was announced as down
	schedules []model.PatchScheduleStatus
}

func readCoverage(v *fsm.View) (c coverage, err error) {
	if c.Picture, err = ledger.Read(v); err != nil {
		return c, err
	}
	c.withheld, err = v.Withheld()
	troubles, troublesErr := v.Troubles()
	schedules, schedulesErr := v.PatchSchedules()
	if err := errors.Join(err, troublesErr, schedulesErr); err != nil {
		return c, err
	}
	covering := schedulesByHost(c.Picture, schedules)
	for id, m := range c.Members {
		state, err := v.PatchState(id)
		if err != nil {
			return c, err
		}
		if c.Cluster.Level < fsm.IdentityLevel && slices.Contains(v.RecordedHosts(), m.Name) {
			state = &model.PatchState{Unknown: true}
		}
		if state == nil {
			c.notEnabled = append(c.notEnabled, m.Name)
			continue
		}
		h := coveredHost{PatchState: *state, id: id, name: m.Name, downSince: troubles.DownSince(id), schedules: covering[id]}
		h.Updates = max(h.Updates, plannedUpdates(c.Picture, id))
		c.hosts = append(c.hosts, h)
	}
	natural.Sort(c.notEnabled)
	slices.SortFunc(c.hosts, func(a, b coveredHost) int { return natural.Compare(a.name, b.name) })
	return c, nil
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

func schedulesByHost(p ledger.Picture, schedules []model.PatchScheduleStatus) map[string][]model.PatchScheduleStatus {
	all := map[string][]model.PatchScheduleStatus{}
	for _, s := range schedules {
		s.Options = cmp.Or(s.Options, &model.PatchOptions{})
		first, others := hostsOf(p, s.PatchSchedule)
		for _, id := range slices.Concat(first, others) {
			all[id] = append(all[id], s)
		}
	}
	return all
}

// hasWithheld reports whether a host has a version installed that is still withheld.
func (c coverage) hasWithheld(h coveredHost) bool {
	return slices.ContainsFunc(c.withheld, func(w model.Withheld) bool { return slices.Contains(h.Withheld, w.String()) })
}

// where returns the hosts for which is holds.
func (c coverage) where(is func(coveredHost) bool) []coveredHost {
	return slices.DeleteFunc(slices.Clone(c.hosts), func(h coveredHost) bool { return !is(h) })
}

func hostNames(hosts []coveredHost) (names []string) {
	for _, h := range hosts {
		names = append(names, h.name)
	}
	return names
}

// missedTwice returns a schedule of the host that has had two whole cycles since a time, or nil.
func (h coveredHost) missedTwice(since string, now time.Time) *model.PatchScheduleStatus {
	for _, s := range h.schedules {
		w, windowErr := window.Parse(s.Window)
		_, request, err := scheduledRun(s.PatchSchedule)
		if windowErr != nil || err != nil {
			continue // the schedule cannot start, which has its own call
		}
		bake := dispatch.BakeTime(request.Options)
		first := cycleEnd(w, bake, timetext.Stored(max(since, s.Since)))
		if now.After(cycleEnd(w, bake, first)) {
			return &s
		}
	}
	return nil
}

// cycleEnd returns the end of the next whole cycle: an opening of the window, the bake, and the opening in or after which that ends.
func cycleEnd(w window.Window, bake time.Duration, after time.Time) time.Time {
	opens := w.Next(w.Until(after))
	return w.Until(w.Next(opens.Add(bake)))
}
