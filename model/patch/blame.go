package patch

import (
	"cmp"
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
)

// Package fsm applies the log by these rules, so a change of their results needs a new protocol level.

// PatchID returns the ID of the first of the runs that together form one patch.
func PatchID(up *model.Upgrade) string { return cmp.Or(up.Archive.Hosts.Continues, up.ID) }

// Purpose returns why a schedule has started a run, or "" if none has.
func Purpose(up *model.Upgrade) model.PatchPurpose {
	if !IsPatch(up) || up.Archive.Hosts.Scheduled == nil {
		return ""
	}
	return up.Archive.Hosts.Scheduled.Purpose
}

// RetriesFailed reports whether a run installs the versions that failures have withheld.
func RetriesFailed(o model.Options) bool { return slices.Contains(o.Ignore, FindingFailedUpdate) }

// Suspects returns the updates that the failure of a host is evidence against.
func Suspects(w model.HostWork) []model.PackageChange {
	if w.Blame == nil {
		return withoutAdded(w.Packages)
	}
	if len(w.Blame.Packages) >= len(w.Packages) {
		return withoutAdded(w.Blame.Packages)
	}
	return w.Blame.Packages
}

// withoutAdded drops the new packages from a whole patch: they stay out with the updates that bring them.
func withoutAdded(changes []model.PackageChange) []model.PackageChange {
	updates := lists.Without(changes, func(one model.PackageChange) bool { return one.From == "" })
	if len(updates) == 0 {
		return changes
	}
	return updates
}

// Sources returns the source packages that any host of a run has named.
func Sources(up *model.Upgrade) map[string]string {
	all := map[string]string{}
	for _, row := range up.Members {
		if row.Host != nil {
			maps.Copy(all, row.Host.Sources)
		}
	}
	return all
}

// Changes returns the updates that any host of a run has got or will get, each version once.
func Changes(up *model.Upgrade) (all []model.PackageChange) {
	seen := map[string]bool{}
	for _, row := range up.Members {
		for _, one := range cmp.Or(row.Host, &model.HostWork{}).Packages {
			if key := one.Name + " " + one.To; !seen[key] {
				seen[key] = true
				all = append(all, one)
			}
		}
	}
	return all
}

// Untouched reports whether a host has not begun its work. It records a stage before it stops or installs anything.
func Untouched(row model.Progress) bool {
	return row.Host == nil || row.Host.Stage == "" && row.Host.After == (model.Boot{})
}

// AtWork returns the ID of a host that is changing in its turn, or "". One that has recorded a wait does not count, unless it is
// overdue or about to reboot.
func AtWork(up *model.Upgrade) string {
	for _, turn := range up.Turns() {
		row := *up.Member(turn.Member)
		if Untouched(row) {
			continue
		}
		reason := up.Wait.Why
		if up.Options.Beside() {
			reason = row.Waits
		}
		away := row.Overdue || up.Wait.Unanswered || row.Host.Stage == model.HostRebooting
		if reason == "" || away {
			return turn.Member
		}
	}
	return ""
}

// Installed returns the updates that a host has kept from its turn. After a turn that was given up, it returns all that it may have.
func Installed(row model.Progress) []model.PackageChange {
	w := row.Host
	if Untouched(row) {
		return nil
	}
	return lists.Without(w.Packages, func(one model.PackageChange) bool {
		return w.Undo != nil && slices.Contains(w.Undo.Reverted, one.Name)
	})
}

// Withdrawn returns the updates that the changes of an undo have taken back.
func Withdrawn(changes []model.PackageChange) (updates []model.PackageChange) {
	for _, one := range changes {
		if one.To != model.PackageRemoved && one.From != "" {
			updates = append(updates, model.PackageChange{Name: one.Name, From: one.To, To: one.From})
		}
	}
	return updates
}

// Blamed returns the entries for the failure of a host in a patch.
func Blamed(up *model.Upgrade, row model.Progress, host string) []model.Withheld {
	suspects := Suspects(*row.Host)
	reason := "failed on " + host + ": " + cmp.Or(row.Host.Failure, row.Reason)
	entries := EntriesFor(up, suspects, Sources(up), reason)
	first := slices.Contains(up.Options.First, row.ID) || Purpose(up) == model.PatchSearch
	searchable := first && len(entries) > 1 && UndoResult(row.Host) == model.Undone
	failed := failedVersions(up, row)
	for i, one := range entries {
		if up.KeepsResult() {
			entries[i].FailedOn = host
		}
		entries[i].Failed = slices.ContainsFunc(failed, func(v model.PackageVersion) bool { return v.Source == one.Source })
		certain := entries[i].Failed && len(failed) == 1 // of several, one may have caused the others
		if searchable && !certain {
			entries[i].SearchOn = row.ID
		}
	}
	return entries
}

// failedVersions returns the updates whose installation has failed on a host, one for each source.
func failedVersions(up *model.Upgrade, row model.Progress) []model.PackageVersion {
	blame := cmp.Or(row.Host.Blame, &model.Blame{})
	failed := lists.Without(blame.Packages, func(one model.PackageChange) bool {
		return !slices.Contains(blame.Failed, one.Name)
	})
	return WithheldFor(failed, Sources(up))
}

// EntriesFor returns the entries with which a run withholds some updates.
func EntriesFor(up *model.Upgrade, updates []model.PackageChange, sources map[string]string, reason string) (all []model.Withheld) {
	for _, one := range WithheldFor(updates, sources) {
		all = append(all, model.Withheld{PackageVersion: one, Reason: ShortReason(reason), By: "theseus", At: up.Ended, Run: up.ID})
	}
	return all
}

// BarredAtLevel9 returns the versions that release 1.4 refuses: those of failed turns and of undos, unless a later run has
// installed them successfully. history has the newest run first.
func BarredAtLevel9(history []model.Upgrade) (all []model.Withheld) {
	var passed []model.PackageChange
	for _, up := range history {
		var done []model.PackageChange
		for _, row := range up.Members {
			var entries []model.Withheld
			switch {
			case !IsPatch(&up) || row.Host == nil || row.Host.After == (model.Boot{}) || row.Attempt == row.Before:
			case up.Archive.Hosts.Undo:
				entries = EntriesFor(&up, Withdrawn(row.Host.Packages), nil, "undone by "+up.By)
			case row.Step == model.StepDone:
				done = append(done, row.Host.Packages...)
			case row.Step == model.StepFailed:
				entries = Blamed(&up, withoutCleared(row), "a host")
			}
			for _, one := range entries {
				known := slices.ContainsFunc(all, func(w model.Withheld) bool { return w.PackageVersion == one.PackageVersion })
				if !known && !Withholds(one.PackageVersion, passed, nil) {
					all = append(all, one)
				}
			}
		}
		passed = append(passed, done...)
	}
	return all[:min(len(all), Limit)]
}

// withoutCleared blames only the reverted packages of a host that was healthy with the others.
func withoutCleared(row model.Progress) model.Progress {
	w := *row.Host
	if UndoResult(&w) == model.Undone && w.Undo.FailedKernel == "" {
		stayed := func(one model.PackageChange) bool { return !slices.Contains(w.Undo.Reverted, one.Name) }
		w.Blame = &model.Blame{Packages: lists.Without(w.Packages, stayed)}
	}
	row.Host = &w
	return row
}

// NeedsOperator reports whether a failed run has left a host that is not known to be healthy. It does not count one that an
// update has failed to change, which normally reports its health within seconds.
func NeedsOperator(up *model.Upgrade) bool {
	return slices.ContainsFunc(up.Members, func(row model.Progress) bool { return Kind.LeftIll(row) && !failedUnchanged(row.Host) })
}

// failedUnchanged reports whether an installation has failed without changing a package. w may be nil.
func failedUnchanged(w *model.HostWork) bool {
	return w != nil && len(w.Packages) == 0 && w.Blame != nil && len(w.Blame.Failed) > 0
}
