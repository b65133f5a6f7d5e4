package fsm

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/internal/estate/withheld"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
)

// This file withholds versions in the command that records their failure or their undo, so that no patch can come between.

// OpHostRepaired records that a host which has failed in a run is healthy again. Its body is an UpgradeMember.
const OpHostRepaired Op = "host.repaired"

func noteRepaired(e entry, c UpgradeMember) error {
	return changeMember(e, c.ID, c.Member, c.Note, func(u *model.Upgrade, p *model.Progress) error {
		if u.Phase != model.PhaseFailed || !hostrun.Is(u) || !hostrun.Kind.LeftIll(*p) {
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
		if !hostrun.Is(u) || row.Host == nil {
			return nil
		}
		if hostrun.Untouched(*row) && row.Host.Blame == nil { // a bake may blame the updates of an earlier run
			return nil
		}
		m, _, err := get[model.Member](e.tx, bucketMembers, []byte(member))
		switch order := u.Archive.Hosts; {
		case err != nil:
			return err
		case order.Undo && order.UndoOf == "":
			return withholdUndone(e, u, *row, m.Name)
		case hostrun.Updates(u) && row.Step == model.StepFailed && !row.Withdrawn:
			return withholdSuspects(e, u, *row, m.Name)
		}
		return nil
	})
}

func withholdSuspects(e entry, u *model.Upgrade, row model.Progress, host string) error {
	row, err := withEarlierRuns(e, u, row)
	if err != nil {
		return err
	}
	entries := hostrun.Blamed(u, row, host)
	if len(entries) == 1 {
		if err := acquitBakeSuspects(e, entries[0]); err != nil {
			return err
		}
	}
	if len(entries) == 0 || hostrun.Purpose(u) != model.PatchSearch {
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

func isSameSet(a, b []model.Withheld) bool {
	inB := withheld.Versions(b)
	return len(a) == len(b) && !slices.ContainsFunc(a, func(w model.Withheld) bool { return !slices.Contains(inB, w.PackageVersion) })
}

// acquitBakeSuspects removes the suspects of the failed bakes that culprit was part of. They go through the first hosts again.
func acquitBakeSuspects(e entry, culprit model.Withheld) error {
	v := NewView(e.tx)
	runs, err := v.AllRuns()
	if err != nil {
		return err
	}
	explained := map[string]bool{} // by run
	for _, up := range runs {
		if up.ID != culprit.Run && slices.ContainsFunc(up.Members, failedInBake) {
			explained[up.ID] = withheld.Matches(culprit.PackageVersion, hostrun.Changes(&up), hostrun.Sources(&up))
		}
	}
	all, err := v.Withheld()
	if err != nil {
		return err
	}
	return dropWithheld(e, slices.DeleteFunc(all, func(w model.Withheld) bool { return !explained[w.Run] }))
}

func failedInBake(row model.Progress) bool {
	return row.Host != nil && row.Host.Blame != nil && row.Host.Blame.InBake
}

// withEarlierRuns adds the updates that a lost host has from earlier runs, such as a kernel that it boots only now.
func withEarlierRuns(e entry, u *model.Upgrade, row model.Progress) (model.Progress, error) {
	if row.Host.Blame != nil {
		return row, nil
	}
	runs, err := NewView(e.tx).AllRuns()
	work := *row.Host
	for _, earlier := range runs {
		old := earlier.Member(row.ID)
		if !hostrun.Updates(&earlier) || earlier.ID == u.ID || old == nil || old.Host == nil {
			continue
		}
		if hostrun.PatchID(&earlier) == hostrun.PatchID(u) || bootsOnlyNow(*old, row) {
			work.Packages = slices.Concat(work.Packages, hostrun.Installed(*old))
		}
	}
	row.Host = &work
	return row, err
}

// bootsOnlyNow reports whether a host was lost in its first reboot since an earlier turn, which has ended before its own reboot.
func bootsOnlyNow(earlier, lost model.Progress) bool {
	owedReboot := earlier.Step == model.StepFailed || earlier.Host.NeedsReboot != ""
	return owedReboot && lost.Host.Stage == model.HostRebooting && earlier.Host.Before.ID == lost.Host.Before.ID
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
	installed, sources := hostrun.Changes(u), hostrun.Sources(u)
	var cleared, keptBack []model.Withheld
	for _, w := range all {
		retried := isTried(w, u) || w.Run != "" && hostrun.RetriesFailed(u.Options)
		if retried && withheld.Matches(w.PackageVersion, installed, sources) {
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
	updates := hostrun.Withdrawn(row.Host.Packages)
	entries := hostrun.EntriesFor(u, updates, row.Host.Sources, "undone by "+u.By)
	all, err := NewView(e.tx).Withheld()
	if err != nil {
		return err
	}
	explains := func(w model.Withheld) bool {
		return w.Run != u.ID && withheld.Matches(w.PackageVersion, updates, row.Host.Sources)
	}
	if !slices.ContainsFunc(all, explains) {
		if err := addWithheld(e, entries); err != nil {
			return err
		}
	}
	runs, err := NewView(e.tx).Runs()
	for _, run := range runs {
		if !dispatch.Baking(run) || !slices.Contains(run.Options.First, row.ID) {
			continue
		}
		baking := hostrun.Changes(run)
		i := slices.IndexFunc(entries, func(w model.Withheld) bool { return withheld.Matches(w.PackageVersion, baking, nil) })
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

// withholdPatch withholds the updates of the patch that `run undo` takes back, unless its last run already has suspects.
// If present faults point to some of them, it withholds only those.
func withholdPatch(e entry, undo *model.Upgrade, evidence []model.PackageChange) error {
	if !hostrun.Is(undo) || undo.Archive.Hosts.UndoOf == "" {
		return nil
	}
	v := NewView(e.tx)
	runs, err := v.AllRuns()
	runs = slices.DeleteFunc(runs, func(u model.Upgrade) bool { return !takesBack(undo, &u) })
	if err != nil || len(runs) == 0 {
		return err
	}
	all, err := v.Withheld()
	if err != nil {
		return err
	}
	last := &runs[0]
	if err := notePatchUndone(e, last); err != nil {
		return err
	}
	changes, sources := hostrun.Changes(last), hostrun.Sources(last)
	explains := func(w model.Withheld) bool {
		return w.Run == last.ID || withheld.Matches(w.PackageVersion, changes, sources)
	}
	if slices.ContainsFunc(all, explains) {
		return nil
	}
	if len(evidence) > 0 {
		return addWithheld(e, hostrun.EntriesFor(undo, evidence, sources, "undone by "+undo.By+"; an unhealthy service uses it"))
	}
	var entries []model.Withheld
	for _, u := range runs {
		for _, row := range u.Members {
			if installed := hostrun.Installed(row); len(installed) > 0 {
				suspects := hostrun.Suspects(model.HostWork{Packages: installed})
				entries = append(entries, hostrun.EntriesFor(undo, suspects, row.Host.Sources, "undone by "+undo.By)...)
			}
		}
	}
	slices.SortStableFunc(entries, func(a, b model.Withheld) int { return cmp.Compare(a.String(), b.String()) })
	return addWithheld(e, slices.Compact(entries))
}

// takesBack reports whether a run is the undo of the patch that another belongs to.
func takesBack(undo, u *model.Upgrade) bool {
	return hostrun.Is(undo) && hostrun.Updates(u) && undo.Archive.Hosts.UndoOf == hostrun.PatchID(u)
}

// mayEndForUndo reports whether the undo of a run can take its place. A host that only waits in its turn loses that turn: it may
// be waiting for the very hosts that the undo will cure.
func mayEndForUndo(u *model.Upgrade) bool {
	return hostrun.AtWork(u) == "" && u.Phase != model.PhaseFinished
}

// carryBarred withholds the versions that a history from an earlier protocol level has barred.
func carryBarred(e entry, from, to int) error {
	if behaviourAt(from).blames || !behaviourAt(to).blames {
		return nil
	}
	runs, err := NewView(e.tx).AllRuns()
	if err != nil {
		return err
	}
	return addWithheld(e, hostrun.BarredAtLevel9(runs))
}
