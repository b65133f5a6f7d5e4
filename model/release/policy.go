package release

import (
	"fmt"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"
)

// The code in policy*.go holds the version rules: whether a member may go from one version to another and,
// if not, which version to install first. As in Docker Trusted Registry and Mirantis MSR, patches
// may be skipped, minor and major versions may not, and downgrades are refused. It is pure.

// The names of the rules. They are stable, because plans and tests refer to them.
const (
	Unreadable      = "unreadable"        // a version is not semantic, or a build has none
	SameImage       = "same-image"        // the member already runs the target and is skipped
	Patch           = "patch"             // x.y.z to x.y.z', patches may be skipped
	Minor           = "minor"             // x.y to x.(y+1), any patch to any patch
	SkipsMinor      = "skips-minor"       // x.y to x.(y+2) or more
	Major           = "major"             // x to (x+1).0
	MajorSkipsMinor = "major-skips-minor" // x to (x+1).(y≥1)
	SkipsMajor      = "skips-major"       // x to x+2 or more
	Downgrade       = "downgrade"         // anything lower
	Equal           = "equal"             // the same version from another build
	Again           = "again"             // the same version, continuing a failed run
	Rebuilt         = "rebuilt"           // the same version, forced
	Barrier         = "barrier"           // the package requires a later starting version
	Exception       = "exception"         // a skip that the package allows
)

// Options are the inputs to a decision besides the two versions.
type Options struct {
	SameImage bool // the member already runs the target image
	Again     bool // the run continues a failed one
	Force     bool // the operator insists on a rebuilt package of the same version

	// Installed means that the target takes over by hand, with all members stopped, so it needs no release between.
	Installed bool

	// Lowest is the minimum starting version that the package requires, or "". Skips are the release lines,
	// such as 3.3, from which the package allows an upgrade that the rules would refuse.
	Lowest string
	Skips  []string

	// Known are the versions known to exist, in any order. They only affect warnings.
	Known []string
}

// Verdict is the decision on one upgrade step.
type Verdict struct {
	Allowed bool
	Skip    bool   // allowed, and there is nothing to do
	Rule    string // the rule that decided
	Reason  string // human-readable; a refusal includes a remedy
	Hop     string // for a refusal: the release line to install first ("1.1.x"), if any
	Warn    string // for an allowed step: a recommendation, or ""
}

// Decide reports whether a member may go from one version to another. A leading v is optional. Build metadata
// is ignored, and pre-releases are ordered as in semantic versioning.
func Decide(from, to string, o Options) Verdict {
	a, err := parse(from)
	if err != nil {
		return refuse(Unreadable, "", "the running version %q cannot be read: %v: it must be a semantic version such as 1.2.3", from, err)
	}
	b, err := parse(to)
	if err != nil {
		return refuse(Unreadable, "", "the target version %q cannot be read: %v: build the package with a semantic version such as 1.2.3", to, err)
	}
	switch {
	case o.SameImage || a.Equal(b):
	case unversioned(b):
		return refuse(Unreadable, "", "%s is a build without a version, which cannot be compared with %s: install a release, or build with `make build VERSION=X`", b, a)
	case unversioned(a) && o.Force:
		return allow(Rebuilt, "%s → %s replaces a build without a version, as forced", a, b)
	case unversioned(a):
		return refuse(Unreadable, "", "%s is a build without a version, and may be newer than %s: first restart each member with the same source built by `make build VERSION=X`", a, b)
	}
	return decide(point{Version: a}, point{Version: b}, o)
}

// unversioned reports whether v is the placeholder of a build without a version. Such a build is neither
// older nor newer than a release.
func unversioned(v *semver.Version) bool { return v.String() == NoVersion }

// point is a version or, if line is set, the release line that starts with it.
type point struct {
	*semver.Version
	line bool
}

func (p point) String() string {
	if p.line {
		return line(p.Major(), p.Minor())
	}
	return p.Version.String()
}

func decide(a, b point, o Options) Verdict {
	if o.SameImage {
		return Verdict{Allowed: true, Skip: true, Rule: SameImage, Reason: fmt.Sprintf("%s is running already, from the same build", a)}
	}
	switch order := b.Compare(a.Version); {
	case order == 0:
		return equal(a, b, o)
	case order < 0:
		return refuse(Downgrade, "", "%s → %s is a downgrade, which is not supported: stage a version above %s", a, b, a)
	}
	if v, barred := barrier(a, b, o.Lowest); barred {
		return v
	}
	v := table(a, b, o)
	if !v.Allowed && o.Installed {
		return allow(Exception, "%s → %s skips versions, and is installed already", a, b)
	}
	if !v.Allowed && slices.Contains(o.Skips, fmt.Sprintf("%d.%d", a.Major(), a.Minor())) {
		v = allow(Exception, "%s → %s skips versions, which the package allows for upgrades from %s", a, b, line(a.Major(), a.Minor()))
		v.Warn = warning(a, b, o)
	}
	return v
}

// barrier refuses a step from below the package's minimum version, and names the versions to install first.
func barrier(a, b point, lowest string) (v Verdict, barred bool) {
	if lowest == "" {
		return v, false
	}
	least, err := parse(lowest)
	if err != nil {
		return refuse(Unreadable, "", "%s → %s: the version %q that the package requires cannot be read: %v: build the package again", a, b, lowest, err), true
	}
	if !a.LessThan(least) {
		return v, false
	}
	there := decide(a, point{Version: least}, Options{})
	if there.Allowed {
		return refuse(Barrier, least.String(), "%s → %s: the package requires %s at least: upgrade to %s first", a, b, least, least), true
	}
	return refuse(Barrier, there.Hop, "%s → %s: the package requires %s at least: upgrade to %s first, then to %s", a, b, least, there.Hop, least), true
}

// table decides an upgrade by the two version numbers alone.
func table(a, b point, o Options) Verdict {
	if b.Major() != a.Major() {
		return major(a, b, o)
	}
	return minor(a, b)
}

// Older reports whether version a precedes version b. It is false if either is invalid or unversioned.
func Older(a, b string) bool {
	x, errX := parse(a)
	y, errY := parse(b)
	return errX == nil && errY == nil && !unversioned(x) && !unversioned(y) && x.LessThan(y)
}

// Same reports whether two versions are equal, ignoring build metadata.
func Same(a, b string) bool { return Decide(a, b, Options{}).Rule == Equal }

// Readable reports whether version is a semantic version, with or without a leading v.
func Readable(version string) bool {
	_, err := parse(version)
	return err == nil
}

// parse parses a version strictly. The library's NewVersion would accept "1.2" as 1.2.0.
func parse(text string) (*semver.Version, error) {
	return semver.StrictNewVersion(strings.TrimPrefix(text, "v"))
}

func equal(a, b point, o Options) Verdict {
	switch {
	case o.Again:
		return allow(Again, "%s → %s continues a failed run", a, b)
	case o.Force:
		return allow(Rebuilt, "%s → %s replaces a build by another of the same version, as forced", a, b)
	}
	return refuse(Equal, "", "%s → %s is the same version from another build (build metadata does not count): build the package with a higher version", a, b)
}

// minor decides an upgrade within one major version.
func minor(a, b point) Verdict {
	switch b.Minor() - a.Minor() {
	case 0:
		return allow(Patch, "%s → %s is a patch upgrade; patches may be skipped", a, b)
	case 1:
		return allow(Minor, "%s → %s is a minor upgrade, from any patch to any patch", a, b)
	}
	hop := line(a.Major(), a.Minor()+1)
	return refuse(SkipsMinor, hop, "%s → %s skips a minor version: upgrade to %s first", a, b, hop)
}

// major decides an upgrade to another major version.
func major(a, b point, o Options) Verdict {
	hop := line(a.Major()+1, 0)
	switch {
	case b.Major()-a.Major() > 1:
		return refuse(SkipsMajor, hop, "%s → %s skips a major version: upgrade to %s first", a, b, hop)
	case b.Minor() != 0:
		return refuse(MajorSkipsMinor, hop, "%s → %s is a major upgrade past the earliest minor version: upgrade to %s first", a, b, hop)
	}
	v := allow(Major, "%s → %s is a major upgrade to the earliest minor version", a, b)
	v.Warn = warning(a, b, o)
	return v
}

// warning recommends a later release of the old major version before a major upgrade.
func warning(a, b point, o Options) string {
	last := latest(a.Version, o.Known)
	if last == nil || a.Major() == b.Major() {
		return ""
	}
	return fmt.Sprintf("%s is a later release of major version %d: upgrade to it first (recommended)", last, a.Major())
}

// latest returns the highest known release of a's major version above a, or nil. It ignores pre-releases and
// invalid versions.
func latest(a *semver.Version, known []string) *semver.Version {
	best := a
	for _, text := range known {
		v, err := parse(text)
		if err == nil && v.Major() == a.Major() && v.Prerelease() == "" && v.GreaterThan(best) {
			best = v
		}
	}
	if best == a {
		return nil
	}
	return best
}

func line(major, minor uint64) string { return fmt.Sprintf("%d.%d.x", major, minor) }

func allow(rule, format string, args ...any) Verdict {
	return Verdict{Allowed: true, Rule: rule, Reason: fmt.Sprintf(format, args...)}
}

func refuse(rule, hop, format string, args ...any) Verdict {
	return Verdict{Rule: rule, Hop: hop, Reason: fmt.Sprintf(format, args...)}
}
