package fsm

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// This file has the frozen rules by which protocol level 10 finds suspects in the history. From ServingLevel on, the proposer decides.

func settleBlameAtLevel10(e entry, u *model.Upgrade, row model.Progress, host string) ([]model.Withheld, error) {
	row, err := withEarlierRuns(e, u, row)
	if err != nil {
		return nil, err
	}
	entries := patch.Blamed(u, row, host)
	if len(entries) != 1 {
		return entries, nil
	}
	return entries, acquitBakeSuspects(e, entries[0])
}

// withholdPatchAtLevel10 withholds the updates of the patch that `run undo` takes back, unless its last run already has suspects.
// If present faults point to some of them, it withholds only those.
func withholdPatchAtLevel10(e entry, undo *model.Upgrade, evidence []model.PackageChange) error {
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
	changes, sources := patch.Changes(last), patch.Sources(last)
	explains := func(w model.Withheld) bool {
		return w.Run == last.ID || patch.Withholds(w.PackageVersion, changes, sources)
	}
	if slices.ContainsFunc(all, explains) {
		return nil
	}
	if len(evidence) > 0 {
		return addWithheld(e, patch.EntriesFor(undo, evidence, sources, "undone by "+undo.By+"; an unhealthy service uses it"))
	}
	var entries []model.Withheld
	for _, u := range runs {
		for _, row := range u.Members {
			if installed := patch.Installed(row); len(installed) > 0 {
				suspects := patch.Suspects(model.HostWork{Packages: installed})
				entries = append(entries, patch.EntriesFor(undo, suspects, row.Host.Sources, "undone by "+undo.By)...)
			}
		}
	}
	slices.SortStableFunc(entries, func(a, b model.Withheld) int { return cmp.Compare(a.String(), b.String()) })
	return addWithheld(e, slices.Compact(entries))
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
			explained[up.ID] = patch.Withholds(culprit.PackageVersion, patch.Changes(&up), patch.Sources(&up))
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
		if !patch.Updates(&earlier) || earlier.ID == u.ID || old == nil || old.Host == nil {
			continue
		}
		if patch.PatchID(&earlier) == patch.PatchID(u) || bootsOnlyNow(*old, row) {
			work.Packages = slices.Concat(work.Packages, patch.Installed(*old))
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

// carryBarred withholds the versions that a history from an earlier protocol level has barred.
func carryBarred(e entry, from, to int) error {
	if behaviourAt(from).blames || !behaviourAt(to).blames {
		return nil
	}
	runs, err := NewView(e.tx).AllRuns()
	if err != nil {
		return err
	}
	return addWithheld(e, patch.BarredAtLevel9(runs))
}

// notePatchUndone lets the next run of a schedule begin a new patch.
func notePatchUndone(e entry, u *model.Upgrade) error {
	return changeProgressOf(e, u, func(p *ScheduleProgress) {
		if p.Continues == patch.PatchID(u) {
			p.Continues = ""
		}
		if spreadsProven(u) {
			p.Proven = nil
		}
	})
}
