// Package rpm orders the versions of rpms.
package rpm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

var rpmSegment = lazyregexp.New(`\d+|[a-zA-Z]+|[~^-]`)

// Compare orders two versions of the form [epoch:]version-release as rpm does.
func Compare(a, b string) int {
	segments := func(version string) []string {
		if !strings.Contains(version, ":") {
			version = "0:" + version
		}
		return rpmSegment.FindAllString(version+"-", -1) // a hyphen ends each part
	}
	return slices.CompareFunc(segments(a), segments(b), compareSegments)
}

// compareSegments ranks a tilde lowest, and then the end of a part, a caret, letters and numbers.
func compareSegments(a, b string) int {
	const letters, number = 3, 4
	rank := func(segment string) int {
		if i := strings.Index("~-^", segment); i >= 0 {
			return i
		}
		if segment[0] > '9' {
			return letters
		}
		return number
	}
	if rank(a) != number || rank(b) != number {
		return cmp.Or(rank(a)-rank(b), strings.Compare(a, b))
	}
	a, b = strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
	return cmp.Or(len(a)-len(b), strings.Compare(a, b))
}
