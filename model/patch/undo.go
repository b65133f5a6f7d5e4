package patch

import (
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
)

// OpenTurn is the model of the error with which the undo of a run is refused until a turn has ended. Its key is the ID of that turn's run.
const OpenTurn = "turn"

// UndoResult returns how the undo of a host's failed turn has ended, or "". w may be nil.
func UndoResult(w *model.HostWork) model.UndoResult {
	if w == nil || w.Undo == nil {
		return ""
	}
	return w.Undo.Result
}

// Undone reports whether a patch has halted, and every host that failed is healthy again after its undo.
func Undone(up *model.Upgrade) bool {
	if !IsPatch(up) || !up.Archive.Hosts.Patch {
		return false
	}
	return spec.Halted(up) && len(up.Lost) == 0 && !slices.ContainsFunc(up.Members, func(row model.Progress) bool {
		return row.Step == model.StepFailed && UndoResult(row.Host) != model.Undone
	})
}

// TakenBack reports whether a failed host needs no repair, because its patch was undone.
func TakenBack(row model.Progress) bool {
	return UndoResult(row.Host) == model.Undone || row.Withdrawn
}

// Undoable returns the packages whose old versions a host keeps.
func Undoable(w model.HostWork) []model.PackageChange {
	return lists.Without(w.Packages, func(one model.PackageChange) bool {
		return w.Undo == nil || slices.ContainsFunc(w.Undo.Stays, func(s model.Staying) bool { return slices.Contains(s.Packages, one.Name) })
	})
}

// UndoPlan says in a few words how many of a host's packages can be undone. It returns "" if it has none.
func UndoPlan(w model.HostWork) string {
	switch kept := len(Undoable(w)); {
	case len(w.Packages) == 0:
		return ""
	case w.Undo == nil:
		return "not enabled"
	case kept == len(w.Packages):
		return "all packages"
	case kept == 0:
		return "no package"
	default:
		return fmt.Sprintf("%d of %d packages", kept, len(w.Packages))
	}
}

// UndoNotes describes what was undone of a host's work, and what cannot be.
func UndoNotes(w model.HostWork) []string { return UndoNotesUpTo(w, Few) }

// UndoNotesUpTo is like UndoNotes, and names at most this many packages in a note.
func UndoNotesUpTo(w model.HostWork, most int) []string {
	if w.Undo == nil {
		return nil
	}
	return slices.Concat(RevertNotes(w, most), KernelNotes(w), stayNotes(w.Undo.Stays, most))
}

// RevertNotes describes the packages that the undo in w has taken back.
func RevertNotes(w model.HostWork, most int) (notes []string) {
	u := w.Undo
	if u.Patched != "" && len(w.Packages) > 0 {
		notes = append(notes, "takes back the patch of "+u.Patched)
	}
	var old, removed []string
	for _, one := range w.Packages {
		if reverted := slices.Contains(u.Reverted, one.Name); reverted && one.From == "" {
			removed = append(removed, one.Name)
		} else if reverted {
			old = append(old, one.Name+" "+one.From)
		}
	}
	if len(old) > 0 {
		notes = append(notes, "old versions reinstalled: "+NamedOrCounted(old))
	}
	if len(removed) > 0 {
		notes = append(notes, "removed again: "+natural.List(removed, most))
	}
	return notes
}

// KernelNotes describes the troubles of the undo in w with a kernel.
func KernelNotes(w model.HostWork) (notes []string) {
	u := w.Undo
	if u.FailedKernel != "" {
		notes = append(notes, "kernel "+u.FailedKernel+" has failed its trial")
	}
	if u.NoFallback != "" {
		notes = append(notes, "no fallback kernel: "+u.NoFallback)
	}
	return notes
}

// StayNotes describes the packages that an undo leaves.
func StayNotes(stays []model.Staying) []string { return stayNotes(stays, Few) }

func stayNotes(stays []model.Staying, most int) (notes []string) {
	for _, s := range stays {
		notes = append(notes, "no undo of "+natural.List(s.Packages, most)+" ("+s.Why+")")
	}
	return notes
}

// undoSummary is the start of a host's result in a run that is an undo.
func undoSummary(w model.HostWork) string {
	switch {
	case len(w.Packages) > 0 && len(w.LeftOut) > 0:
		return "old versions reinstalled, except for " + natural.List(w.LeftOut, 5)
	case len(w.Packages) > 0:
		return "old versions reinstalled"
	case len(w.LeftOut) > 0:
		return "no undo of " + natural.List(w.LeftOut, 5)
	}
	return "nothing to undo"
}
