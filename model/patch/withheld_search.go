package patch

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
)

// MissedTries counts the tries of one opening in which the package manager did not install a suspect. Its keys are NAME=VERSION.
type MissedTries map[string]int

// keptBackLimit is the count at which a suspect waits for the next opening.
const keptBackLimit = 3

// NextTry returns the suspects that the next search installs, or nil if none is left to try in this opening.
//
// It takes half of the suspects of one failure. The last one is tried alone, so that a failure by chance withholds nothing.
// An update that needs another suspect is kept back. It gets its next try after the others, and its last with all that are left.
func NextTry(suspects []model.Withheld, kept MissedTries) []model.PackageVersion {
	tries := func(w model.Withheld) int { return kept[w.String()] }
	open := lists.Without(suspects, func(w model.Withheld) bool { return tries(w) >= keptBackLimit })
	if len(open) == 0 {
		return nil
	}
	next := slices.MinFunc(open, func(a, b model.Withheld) int {
		return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(tries(a), tries(b)))
	})
	open = slices.DeleteFunc(open, func(w model.Withheld) bool { return w.Run != next.Run || tries(w) != tries(next) })
	if tries(next) < keptBackLimit-1 {
		open = open[:max(1, len(open)/2)]
	}
	return WithheldVersions(open)
}
