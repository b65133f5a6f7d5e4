package patch

import (
	"cmp"
	"context"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/undo"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
)

var errNoUndo = host.Refused("the host keeps no old versions: `sudo theseus host enable --undo` on it applies from its next patch on; " +
	"select other hosts with --on")

// keep prepares the way back from a frozen patch, unless it has a current one.
func (l Local) keep(ctx context.Context, p pkgmgr.Patch, c system.Config, f host.Frozen) error {
	if len(f.Packages) == 0 || p.IsUndo() || p.Begun() || !c.Undo && f.Run == "" {
		return nil
	}
	if !c.Undo {
		return undo.DeleteKept()
	}
	if _, current, err := undo.Prepared(p, c); current || err != nil {
		return err
	}
	services, err := l.listRunning(ctx)
	if err != nil {
		return err
	}
	var programs []string
	for _, r := range services {
		programs = append(programs, r.unit.Program)
	}
	units, err := unit.Summaries(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(units, func(_ string, s unit.Summary) bool {
		endsSoon := s.Duty == unit.Job && !s.Exited
		return endsSoon || !(s.Active || s.Idle)
	})
	k := undo.Kept{Run: f.Run, Units: slices.Sorted(maps.Keys(units))}
	if err := undo.Keep(ctx, p, c, k, f.Packages, programs); err != nil && ctx.Err() == nil {
		return host.Refused("%v", err)
	}
	return ctx.Err()
}

// addWayBack sets n.WayBack. For an undo, it also makes the services restart that are down, since their code is unknown.
func (l Local) addWayBack(n *host.Needs, p pkgmgr.Patch, run string) (err error) {
	c, _ := l.hostConfig() // an invalid file allows no undo
	var k undo.Kept
	current := true
	switch {
	case p.IsUndo():
		n.Late, n.Early = nil, nil
		if k, err = undo.ResolvedFrom(p); n.Pending {
			down := lists.Without(n.Services, func(s string) bool { return n.Invocations[s] != "" })
			n.Restart = n.WithDependents(append(down, n.Restart...))
		}
	case !c.Undo:
		return nil
	case p.Begun():
		if k, err = undo.LastKept(); k.Run != run {
			return err
		}
	case n.Pending:
		k, current, err = undo.Prepared(p, c)
	}
	n.WayBack = &host.WayBack{Run: cmp.Or(k.Patch, k.Run), Stays: k.Stays(), Outdated: !current, Begun: k.Begun}
	if p.IsUndo() && p.Succeeded() {
		n.WayBack.ConfigNote = k.ConfigNote()
	}
	return err
}

// KeepAs implements host.System. It also records the code of the units, while the services still run.
func (l Local) KeepAs(ctx context.Context, run string, lineage host.Lineage) error {
	_, unlock, err := l.lockPatch(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	p := l.patch(run)
	f, err := l.frozen(run)
	if err != nil || p.Begun() {
		return err
	}
	if err := undo.NoteLineage(p, run, lineage); err != nil {
		return err
	}
	return l.rememberLinks(ctx, system.NamesOf(f.Packages))
}

// RelieveDisk frees some of the space that is reserved for an undo, if the disk is full.
func (l Local) RelieveDisk() {
	if l.Root == "" {
		undo.FreeForRecords()
	}
}

// FreezeRound implements host.System.
func (l Local) FreezeRound(ctx context.Context, run string, keep []string, r host.Round) (host.Frozen, error) {
	undo.FreeForPlan()
	if err := l.endRound(ctx, run); err != nil {
		return host.Frozen{}, err
	}
	choice := undo.Choice{Turn: run}
	if failed := l.patch(run); failed.IsUndo() {
		k, err := undo.ResolvedFrom(failed)
		if err != nil {
			return host.Frozen{}, err
		}
		choice = k.Choice
	}
	choice.Round = r
	return l.freezeWith(ctx, run+host.UndoSuffix, keep, resolveUndo(ctx, choice))
}

// endRound makes way for the next round in the undo of a failed turn.
func (l Local) endRound(ctx context.Context, run string) error {
	_, unlock, err := l.lockPatch(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if installing, err := installer.Running(ctx, l.Root); err != nil || installing {
		return cmp.Or(err, installer.ErrRunning)
	}
	last := l.patch(run + host.UndoSuffix)
	if !installer.OwesAfter(last) {
		if err := installer.SettleAfter(l.patch(run)); err != nil {
			return err
		}
	}
	return os.RemoveAll(frozenFile(last))
}

// choiceOf returns the subject of an undo. That of a failed turn may take back only its own installation.
func choiceOf(run string, order model.HostRun) undo.Choice {
	if failed, ofTurn := strings.CutSuffix(run, host.UndoSuffix); ofTurn {
		return undo.Choice{Turn: failed}
	}
	return undo.Choice{Patch: order.UndoOf}
}

func resolveUndo(ctx context.Context, choice undo.Choice) resolver {
	return func(p pkgmgr.Patch, c system.Config) ([]model.PackageChange, []string, error) {
		if !c.Undo {
			return nil, nil, errNoUndo
		}
		return undo.Resolve(ctx, p, c, choice)
	}
}

// prepareUndo returns the settings for the installation of an undo, and chooses the units that it restarts.
//
// The undo of a failed turn does not repeat the before command, which may need the broken service or overwrite a backup.
func (l Local) prepareUndo(ctx context.Context, run string, c system.Config, changes []model.PackageChange) (system.Config, error) {
	p := l.patch(run)
	failed, ofTurn := strings.CutSuffix(run, host.UndoSuffix)
	if ofTurn {
		c.Before = ""
	}
	if ofTurn && !installer.OwesAfter(l.patch(failed)) {
		c.After = ""
	}
	if p.Begun() {
		return c, nil
	}
	if !c.Undo {
		return c, errNoUndo
	}
	k, err := undo.ResolvedFrom(p)
	if err != nil {
		return c, err
	}
	now, err := unit.Summaries(ctx)
	if err != nil {
		return c, err
	}
	names := slices.DeleteFunc(k.Units, func(name string) bool { return !now[name].Failed && !now[name].Settling })
	if ofTurn {
		touched, err := l.touchedByTurn(ctx, l.patch(failed), k.Begun, changes)
		if err != nil {
			return c, err
		}
		names = append(names, touched...)
	}
	services, err := l.listRunning(ctx)
	if err != nil {
		return c, err
	}
	slices.Sort(names)
	return c, undo.RestartAfter(p, slices.DeleteFunc(slices.Compact(names), l.knows(services)))
}

// touchedByTurn returns the units that have stopped in a failed turn, or were started with the code that its undo replaces.
func (l Local) touchedByTurn(ctx context.Context, failed pkgmgr.Patch, began time.Time, changes []model.PackageChange) ([]string, error) {
	awake, err := disk.ReadOptional[[]string](awakeFile(failed))
	if err != nil {
		return nil, err
	}
	n, err := l.needs(ctx, changes)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, name := range append(awake, n.Others.Restart...) {
		if name == initName {
			continue
		}
		now, err := unit.Unit{Name: name, Timeout: time.Minute}.State(ctx)
		if err != nil {
			return nil, err
		}
		if !now.Active && now.Duty == unit.Always || slices.Contains(n.Others.Restart, name) && now.ActiveSince.After(began) {
			names = append(names, name)
		}
	}
	return names, nil
}
