package withheld

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/model"
)

// KeptBackLimit is how often a search may fail to install a suspect before it gives up on it.
const KeptBackLimit = 3

// NextTry returns the suspects that the next search installs on a host, or nil if none is left to try there.
//
// It takes half of the suspects of one failure. The last one is tried alone, so that a failure by chance withholds nothing.
// An update that needs another suspect is kept back. It gets its next try after the others, and its last with all that are left.
func NextTry(entries []model.Withheld, member string) []model.PackageVersion {
	open := slices.DeleteFunc(slices.Clone(entries), func(w model.Withheld) bool { return w.SearchOn != member })
	if len(open) == 0 {
		return nil
	}
	next := slices.MinFunc(open, func(a, b model.Withheld) int {
		return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.KeptBack, b.KeptBack))
	})
	open = slices.DeleteFunc(open, func(w model.Withheld) bool { return w.Run != next.Run || w.KeptBack != next.KeptBack })
	if next.KeptBack < KeptBackLimit-1 {
		open = open[:max(1, len(open)/2)]
	}
	return Versions(open)
}
