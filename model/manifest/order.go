package manifest

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/Masterminds/semver/v3"

	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// version is a version of a service. It is a semantic version, or a more general form with an epoch, any
// number of components, or letters after the numbers.
type version struct {
	epoch   string   // "" if none is written
	numbers []uint64 // three or more
	pre     string   // as semver writes a prerelease
	post    string   // a suffix such as p1, which sorts after the plain version
}

var (
	// The groups are epoch, numbers, a prerelease's word and number, a patch level, and a semver or Debian suffix.
	wideVersion = lazyregexp.New(`^(?:(\d{1,9}):)?v?(\d+(?:\.\d+)*)(?:[._~]?((?i:alpha|beta|dev|pre|rc))\.?(\d*)|([._]?[A-Za-z]+\d*|_\d+))?(?:[-~]([0-9A-Za-z.~-]+))?(?:\+[0-9A-Za-z.+~-]+)?$`)
)

func parseVersion(text string) (version, bool) {
	v, ok := splitVersion(text)
	return v.canonical(), ok
}

// splitVersion returns the parts of a version as they are written.
func splitVersion(text string) (v version, ok bool) {
	if s, err := semver.NewVersion(text); err == nil {
		return version{numbers: []uint64{s.Major(), s.Minor(), s.Patch()}, pre: s.Prerelease()}, true
	}
	m := wideVersion.FindStringSubmatch(text)
	if m == nil {
		return v, false
	}
	for digits := range strings.SplitSeq(m[2], ".") {
		n, err := strconv.ParseUint(digits, 10, 64)
		if err != nil {
			return v, false
		}
		v.numbers = append(v.numbers, n)
	}
	v.epoch, v.numbers, v.post = m[1], padded(v.numbers, 3), strings.TrimLeft(m[5], "._")
	v.pre = strings.Join(strings.FieldsFunc(strings.ToLower(m[3])+"."+m[4]+"."+m[6], func(r rune) bool { return r == '.' || r == '~' }), ".")
	return v, true
}

func padded(numbers []uint64, length int) []uint64 {
	return slices.Concat(numbers, make([]uint64, max(0, length-len(numbers))))
}

// core returns the semantic version of the first three numbers.
func (v version) core() *semver.Version {
	return semver.New(v.numbers[0], v.numbers[1], v.numbers[2], v.pre, "")
}

// compareEpochs compares the epochs of two versions. It returns 0 unless both have one, because a running
// service does not report its epoch.
func (v version) compareEpochs(w version) int {
	if v.epoch == "" || w.epoch == "" {
		return 0
	}
	return deb.Compare(v.epoch, w.epoch)
}

func (v version) compare(w version) int {
	if c := cmp.Or(v.compareEpochs(w), slices.Compare(padded(v.numbers, len(w.numbers)), padded(w.numbers, len(v.numbers)))); c != 0 {
		return c
	}
	if v.post != w.post {
		return cmp.Or(deb.Compare("0."+v.post, "0."+w.post), v.core().Compare(w.core()))
	}
	return v.core().Compare(w.core())
}

// Compare orders two versions. An invalid version compares equal to any other.
func Compare(a, b string) int {
	order, _ := compareTexts(a, b)
	return order
}

func compareTexts(a, b string) (order int, ok bool) {
	one, okA := parseVersion(a)
	other, okB := parseVersion(b)
	if !okA || !okB {
		return 0, false
	}
	return one.compare(other), true
}

// SameVersion reports whether two strings name the same version, as 15.20, v15.20 and 15.20.0 do.
func SameVersion(a, b string) bool {
	order, ok := compareTexts(a, b)
	return ok && order == 0
}

// Lower reports whether version a is lower than b. It is false if either is invalid.
func Lower(a, b string) bool { return Compare(a, b) < 0 }

// Prerelease reports whether a version comes before its release, as 2.0.0-rc.1, 2.0.0b3 and 17beta2 do.
func Prerelease(text string) bool {
	v, _ := parseVersion(text)
	return v.pre != ""
}

func sameLine(a, b string) bool {
	one, okA := parseVersion(a)
	other, okB := parseVersion(b)
	return okA && okB && one.compareEpochs(other) == 0 && slices.Equal(one.numbers[:2], other.numbers[:2])
}
