package turn

import (
	"context"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
)

// ran names the units that ran before this host's updates. It outlasts the runs, so a later run cannot take a dead unit for normal.
type ran struct {
	Units []string `json:"units,omitempty"`
	// Unbaked is set from an update until a bake has passed. Otherwise only a unit that has failed counts as down.
	Unbaked bool `json:"unbaked,omitempty"`
	// Baked is set once a bake has passed. Other hosts may still lack its updates, so a unit that fails later stays on record.
	Baked bool `json:"baked,omitempty"`
	// Watched is the ID of the run whose bake would clear Unbaked.
	Watched string `json:"watched,omitempty"`
}

// add notes the units that run now, and forgets those that were retired.
func (r *ran) add(now condition.Condition) {
	if now.Unknown != "" || now.Booting {
		return
	}
	r.Units = slices.DeleteFunc(r.Units, func(name string) bool { return !r.isDown(name, now) })
	for name, s := range now.Units {
		if s.Duty == unit.Always && (s.Well || s.Settling && s.Restarts <= 1) && !now.Ignores(name) {
			r.Units = local.AppendMissing(r.Units, name)
		}
	}
	slices.Sort(r.Units)
}

func (r *ran) isDown(name string, now condition.Condition) bool {
	s := now.Units[name]
	rests := s.Idle || s.Finished || s.PausedBy != ""
	if s.Duty != unit.Always || s.Well || rests || now.Ignores(name) {
		return false
	}
	return r.Unbaked || !s.Stopped
}

// down returns the units that still start at boot, and do not run.
func (r *ran) down(now condition.Condition) (names []string) {
	for _, name := range r.Units {
		if !now.Booting && r.isDown(name, now) {
			names = append(names, name)
		}
	}
	return names
}

func describeDown(name string) string { return name + " ran before the updates, and no longer does" }

// addDown stops the clock for the units that were down already at the run's baseline. They are no evidence against that run.
func (e *baselineEvidence) addDown(r ran) {
	for _, name := range r.down(e.now) {
		if !e.before.Units[name].Well {
			e.stopped = append(e.stopped, describeDown(name))
			e.toStart = name
		}
	}
}

func (k *Keeper) ranPath() string { return filepath.Join(k.DataDir, "host-units.json") }

func (k *Keeper) readRan() (ran, error) {
	return journal.Read[ran](k.ranPath(), "check the host's units by hand")
}

func (k *Keeper) changeRan(ctx context.Context, change func(*ran)) (ran, error) {
	if err := k.recallFromRoot(ctx); err != nil {
		return ran{}, err
	}
	p, err := k.Look()
	if err != nil {
		return ran{}, err
	}
	k.watchMu.Lock()
	defer k.watchMu.Unlock()
	old, err := k.readRan()
	if err != nil {
		return old, err
	}
	r := old
	r.Units = slices.Clone(old.Units)
	if up := p.ByID(r.Watched); r.Watched != "" && up != nil && up.Bake != nil && up.Bake.Over {
		r = ran{Units: r.Units, Baked: true}
	}
	change(&r)
	if reflect.DeepEqual(r, old) {
		return r, nil
	}
	defer k.withRoot.Store(false) // after the write, or a copy in between would pass for current
	return r, journal.Write(k.ranPath(), r)
}

// NoteUnits remembers the units that run now, and describes one that no longer does. updated is set if packages have changed.
func (k *Keeper) NoteUnits(ctx context.Context, updated bool) (down string, err error) {
	now, err := k.System.Condition(ctx)
	if err != nil {
		return "", err
	}
	r, err := k.changeRan(ctx, func(r *ran) {
		r.Unbaked = r.Unbaked || updated
		r.add(now)
	})
	if names := r.down(now); len(names) > 0 {
		down = describeDown(names[0])
	}
	return down, err
}

// BeforeUpdate remembers the units that run before a turn. awaited is set if other hosts may follow in a later run or after a bake.
func (k *Keeper) BeforeUpdate(ctx context.Context, now condition.Condition, awaited bool) error {
	_, err := k.changeRan(ctx, func(r *ran) {
		if !r.Unbaked && !r.Baked {
			r.Units = nil
		}
		r.add(now)
		r.Unbaked = r.Unbaked || awaited
	})
	if err != nil {
		return err
	}
	return k.SaveWithRoot(ctx)
}

// ranInBake returns the units for the bake of a run. An urgent fix does not try the host's other updates.
func (k *Keeper) ranInBake(ctx context.Context, up *model.Upgrade) (ran, error) {
	r, err := k.changeRan(ctx, func(r *ran) {
		if patch.Updates(up) && len(up.Archive.Hosts.Packages) == 0 {
			r.Watched = up.ID
		}
	})
	if slices.Contains(up.Options.Ignore, model.IgnoreUnhealthy) { // for this run only
		r.Units = nil
	}
	return r, err
}
