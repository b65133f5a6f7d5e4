package fsm

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
)

// This file withholds versions in the command that records their failure or their undo, so that no patch can come between.

// OpHostRepaired records that a host which has failed in a run is healthy again. Its body is an UpgradeMember.
const OpHostRepaired Op = "host.repaired"

func noteRepaired(e entry, c UpgradeMember) error {
	return changeMember(e, c.ID, c.Member, c.Note, func(u *model.Upgrade, p *model.Progress) error {
		if u.Phase != model.PhaseFailed || !patch.IsPatch(u) || !patch.Kind.LeftIll(*p) {
			return ErrConflict
		}
		work := *cmp.Or(p.Host, &model.HostWork{})
		work.Repaired = true
		p.Host = &work
		return nil
	})
}

// blameTurn draws the consequences of a turn that has ended.
func blameTurn(e entry, c TurnStep) error {
	if c.To != model.StepDone && c.To != model.StepFailed {
		return nil
	}
	return blameHost(e, c.ID, c.Member)
}

// blameHost withholds the suspects of a host that has failed in a patch, and the versions that a host has undone.
func blameHost(e entry, id, member string) error {
	if b, err := behaviourIn(e.tx); err != nil || !b.blames {
		return err
	}
	return changeRecord(e, id, func(u *model.Upgrade) error {
		row := u.Member(member)
		if !patch.IsPatch(u) || row.Host == nil {
			return nil
		}
		if patch.Untouched(*row) && row.Host.Blame == nil { // a bake may blame the updates of an earlier run
			return nil
		}
		m, _, err := get[model.Member](e.tx, bucketMembers, []byte(member))
		switch order := u.Archive.Hosts; {
		case err != nil:
			return err
		case order.Undo && order.UndoOf == "":
			return withholdUndone(e, u, *row, m.Name)
		case patch.Updates(u) && row.Step == model.StepFailed && !row.Withdrawn:
			return withholdSuspects(e, u, *row, m.Name)
		}
		return nil
	})
}

func withholdSuspects(e entry, u *model.Upgrade, row model.Progress, host string) error {
	entries, err := settleBlame(e, u, row, host)
	if err != nil {
		return err
	}
	if len(entries) == 0 || patch.Purpose(u) != model.PatchSearch {
		return addWithheld(e, entries)
	}
	// The failure has explained the earlier one. So its other suspects go through the first hosts like any update.
	earlier, err := searchedEntries(e, u)
	if err != nil {
		return err
	}
	if isSameSet(entries, earlier) { // they cannot be parted
		for i := range entries {
			entries[i].SearchOn = ""
		}
	}
	if err := dropWithheld(e, earlier); err != nil {
		return err
	}
	return addWithheld(e, entries)
}

// settleBlame returns the entries for the suspects that a host has recorded, and removes those that they explain.
func settleBlame(e entry, u *model.Upgrade, row model.Progress, host string) ([]model.Withheld, error) {
	serving, err := atServingLevel(NewView(e.tx))
	if err != nil {
		return nil, err
	}
	if !serving {
		return settleBlameAtLevel10(e, u, row, host)
	}
	if work := *row.Host; work.Blame == nil {
		work.Packages = slices.Concat(work.Packages, work.Earlier)
		row.Host = &work
		return patch.Blamed(u, row, host), nil
	}
	all, err := NewView(e.tx).Withheld()
	if err != nil {
		return nil, err
	}
	stays := func(w model.Withheld) bool { return w.Run == "" || !slices.Contains(row.Host.Blame.Explains, w.Run) }
	return patch.Blamed(u, row, host), dropWithheld(e, slices.DeleteFunc(all, stays))
}

func isSameSet(a, b []model.Withheld) bool {
	inB := patch.WithheldVersions(b)
	return len(a) == len(b) && !slices.ContainsFunc(a, func(w model.Withheld) bool { return !slices.Contains(inB, w.PackageVersion) })
}

// searchedEntries returns the remaining suspects of the failure that a search looks into.
func searchedEntries(e entry, search *model.Upgrade) ([]model.Withheld, error) {
	all, err := NewView(e.tx).Withheld()
	i := slices.IndexFunc(all, func(w model.Withheld) bool { return isTried(w, search) })
	if i < 0 {
		return nil, err
	}
	tried := all[i]
	return slices.DeleteFunc(all, func(w model.Withheld) bool { return w.Run != tried.Run || w.SearchOn != tried.SearchOn }), nil
}

func isTried(w model.Withheld, u *model.Upgrade) bool {
	scheduled := u.Archive.Hosts.Scheduled
	return w.SearchOn != "" && scheduled != nil && slices.Contains(scheduled.Suspects, w.PackageVersion)
}

// clearSuspects removes the entries of the versions that a finished run has tried again.
func clearSuspects(e entry, u *model.Upgrade) error {
	all, err := NewView(e.tx).Withheld()
	if err != nil {
		return err
	}
	installed, sources := patch.Changes(u), patch.Sources(u)
	var cleared, keptBack []model.Withheld
	for _, w := range all {
		retried := isTried(w, u) || w.Run != "" && patch.RetriesFailed(u.Options)
		if retried && patch.Withholds(w.PackageVersion, installed, sources) {
			cleared = append(cleared, w)
		} else if isTried(w, u) {
			keptBack = append(keptBack, w)
		}
	}
	if err := noteKeptBack(e, u, keptBack); err != nil {
		return err
	}
	return dropWithheld(e, cleared)
}

// withholdUndone withholds the versions that `host undo` has taken back on a host, and halts their bake there.
func withholdUndone(e entry, u *model.Upgrade, row model.Progress, host string) error {
	updates := patch.Withdrawn(row.Host.Packages)
	entries := patch.EntriesFor(u, updates, row.Host.Sources, "undone by "+u.By)
	all, err := NewView(e.tx).Withheld()
	if err != nil {
		return err
	}
	explains := func(w model.Withheld) bool {
		return w.Run != u.ID && patch.Withholds(w.PackageVersion, updates, row.Host.Sources)
	}
	if !slices.ContainsFunc(all, explains) {
		if err := addWithheld(e, entries); err != nil {
			return err
		}
	}
	runs, err := NewView(e.tx).Runs()
	for _, run := range runs {
		if !spec.Baking(run) || !slices.Contains(run.Options.First, row.ID) {
			continue
		}
		baking := patch.Changes(run)
		i := slices.IndexFunc(entries, func(w model.Withheld) bool { return patch.Withholds(w.PackageVersion, baking, nil) })
		if i < 0 {
			continue
		}
		reason := "during the bake: " + entries[i].Package + " " + entries[i].Version + " was undone by `theseus host undo`"
		halt := RunBake{ID: run.ID, Run: run.Runs, Member: row.ID, Reason: reason, Withdrawn: true, Note: host + ": failed: " + reason}
		if err := bakeRun(e, halt); err != nil {
			return err
		}
	}
	return err
}

// withholdPatch stores the entries of the undo of a run. No schedule continues that patch.
func withholdPatch(e entry, undo *model.Upgrade, c HostsStart) error {
	if !patch.IsPatch(undo) || undo.Archive.Hosts.UndoOf == "" {
		return nil
	}
	v := NewView(e.tx)
	serving, err := atServingLevel(v)
	if err != nil {
		return err
	}
	if !serving {
		return withholdPatchAtLevel10(e, undo, c.Suspects)
	}
	schedules, err := v.PatchSchedules()
	if err != nil {
		return err
	}
	beginAnew := func(p *ScheduleProgress) {
		if p.Continues == undo.Archive.Hosts.UndoOf {
			p.Continues = ""
		}
	}
	for _, s := range schedules {
		if err := changeProgress(e, s.Name, beginAnew); err != nil {
			return err
		}
	}
	return addWithheld(e, c.Withhold)
}

// takesBack reports whether a run is the undo of the patch that another belongs to.
func takesBack(undo, u *model.Upgrade) bool {
	return patch.IsPatch(undo) && patch.Updates(u) && undo.Archive.Hosts.UndoOf == patch.PatchID(u)
}

// mayEndForUndo reports whether the undo of a run can take its place. A host that only waits in its turn loses that turn: it may
// be waiting for the very hosts that the undo will cure.
func mayEndForUndo(u *model.Upgrade) bool {
	return patch.AtWork(u) == "" && u.Phase != model.PhaseFinished
}
