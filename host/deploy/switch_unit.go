package deploy

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model/manifest"
)

// noteCompanions records in v the companions: the other units that a switch stops with the service and must
// start again. It returns an error if the switch must not begin. Hazards do not block a revert.
func noteCompanions(ctx context.Context, s records.Service, v *records.View, in records.Intent) error {
	if v.Unit == "" {
		return nil
	}
	u := records.UnitOf(v.Current.Manifest)
	survey, err := u.Survey(ctx)
	now, stateErr := u.State(ctx)
	if err = errors.Join(err, stateErr); err != nil {
		return fmt.Errorf("%s was not stopped: %w", s.Name, err)
	}
	for _, h := range survey.Hazards {
		if !h.Possible && !in.Back {
			return fmt.Errorf("%s was not stopped, because %s", s.Name, h.String())
		}
	}
	// Include the companions of the earlier stop, because a failed version may have taken its dependents
	// down.
	if in.Back || v.Intent != nil || v.Stopped || v.Failure != "" || !now.Active {
		// A one-off job is not run again, unless this switch or outage has stopped it.
		afterStop := in.Back || !now.Active
		ended := func(c unit.Companion) bool {
			inOutage := afterStop && s.DataHold().Has(c.Name)
			return c.Unsteady && v.Intent == nil && !inOutage
		}
		if survey.Companions, err = u.Again(ctx, survey.Companions, slices.DeleteFunc(v.Companions, ended), v.Intent == nil && v.Boot != records.BootID()); err != nil {
			return fmt.Errorf("%s was not stopped: %w", s.Name, err)
		}
	}
	v.Companions = survey.Companions
	return nil
}

func (w switcher) stopUnit(ctx context.Context, m manifest.Service) error {
	u := records.UnitOf(m)
	err := u.Stop(ctx, w.companions)
	if errors.Is(err, unit.ErrTimeout) && w.back {
		u.Kill(ctx) // ignore the error: the next Stop shows whether the kill worked
		err = u.Stop(ctx, w.companions)
	}
	return err
}

// killed says how the service was killed during its stop, or returns "" after a clean stop. Call it before
// the service starts again.
func (w switcher) killed(ctx context.Context) string {
	if w.from.Manifest.Unit == "" {
		return ""
	}
	now, _ := records.UnitOf(w.from.Manifest).State(ctx) // the start reports a systemd that does not answer
	return now.Killed
}

// timeHealthy measures how long the healthy command takes before a stop. The returned function reports
// whether the command still succeeds after the stop, which means that it checks another host or program. The
// service is down meanwhile, so the command gets only a little more than the measured time.
func (w switcher) timeHealthy(ctx context.Context) (succeeds func() bool) {
	m, began := w.to.Manifest, time.Now()
	if m.Unit == "" || w.mayBeDown || w.Run(ctx, m, manifest.Healthy).Failure != "" {
		return func() bool { return false }
	}
	limit := 3*time.Since(began) + records.HealthyMargin
	return func() bool {
		short, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		if w.Run(short, m, manifest.Healthy).Failure != "" {
			return false
		}
		now, err := records.UnitOf(m).State(ctx) // another job may have started it
		return err == nil && now.Down
	}
}

// reloadChangedUnit reloads systemd if the files of the stopped service's unit have changed since its stop. Not every
// maintainer script does that, and systemd overlooks a new file with an older modification time.
func (w switcher) reloadChangedUnit(ctx context.Context, stopped time.Time) error {
	if w.to.Manifest.Unit == "" {
		return nil
	}
	now, err := records.UnitOf(w.to.Manifest).State(ctx)
	changed := func(file string) bool { return instance.ChangedSince(file, stopped) }
	if err != nil || !now.Outdated && !changed(now.File) && !slices.ContainsFunc(now.DropIns, changed) {
		return err
	}
	return unit.Reload(ctx)
}

// reloadShippedUnit reloads systemd after a switch, if the service's trees hold unit files or drop-ins.
func (w switcher) reloadShippedUnit(ctx context.Context) error {
	m := w.to.Manifest
	now, err := records.UnitOf(m).State(ctx)
	inTree := func(file string) bool {
		real, _ := filepath.EvalSymlinks(file) // "" is in no tree
		return instance.TreeFinder(w.Service)(real) != ""
	}
	ofSystemd := func(path string) bool { return strings.Contains(path, "/systemd/") }
	if err != nil || !slices.ContainsFunc(m.Paths, ofSystemd) && !inTree(now.File) && !slices.ContainsFunc(now.DropIns, inTree) {
		return err
	}
	return unit.Reload(ctx)
}

// readyWait is how long to wait for the service to be healthy before the last attempt to start its
// companions.
const readyWait = time.Minute

func (w switcher) startUnit(ctx context.Context, m manifest.Service) error {
	u := records.UnitOf(m)
	if err := unit.Release(ctx, w.Name); err != nil {
		return err
	}
	if err := u.Start(ctx, w.companions); err != nil {
		return fmt.Errorf("%w%s", err, w.leftStopped())
	}
	// systemd may report a service as started before it accepts requests, and a dependent unit may give up
	// meanwhile. So wait until the service is healthy, and then start such units again.
	needsService := func(c unit.Companion) bool { return strings.HasSuffix(c.Name, ".service") }
	if slices.ContainsFunc(w.companions, needsService) {
		for late := time.Now().Add(min(readyWait, m.Timeout)); time.Now().Before(late); time.Sleep(100 * time.Millisecond) {
			if now, err := u.State(ctx); err != nil || !now.Active || w.Run(ctx, m, manifest.Healthy).Failure == "" {
				break
			}
		}
	}
	return u.Revive(ctx, w.companions)
}

// leftStopped returns an error suffix that names the companions for the operator to start after a failed
// start. It returns "" if there are none, or if a revert will start them.
func (w switcher) leftStopped() string {
	var names []string
	for _, c := range w.companions {
		names = append(names, c.Name)
	}
	if len(names) == 0 || !w.back && w.from.Image != w.to.Image {
		return ""
	}
	return "; after the repair, also start the units that were stopped with it: " + strings.Join(names, ", ")
}

// startedWhole reports whether the unit already runs the next tree, as after a reboot, and so needs no second
// stop. It returns false if a socket, timer or path unit triggers the service, because a socket unit cannot
// start while its service is running.
func (w switcher) startedWhole(ctx context.Context) bool {
	now, err := records.UnitOf(w.to.Manifest).State(ctx)
	if err != nil || slices.ContainsFunc(w.companions, func(c unit.Companion) bool { return c.Trigger }) {
		return false
	}
	stale, unproven := instance.Proof(w.Service, w.to, now)
	return now.Changing || now.Active && stale == "" && unproven == ""
}
