package release

import (
	"fmt"
	"math"
	"slices"

	"github.com/Masterminds/semver/v3"
)

// Release is a known version with its package's rules.
type Release struct {
	Version string
	Lowest  string   // as in Options
	Skips   []string // as in Options
	Source  string   // where the version was found
}

// Hop is one upgrade within a Way.
type Hop struct {
	From, To string // versions, or release lines such as 3.1.x if no version is known
	Rule     string // as in Verdict
	Reason   string
	Source   string // where the release in To was found; "" if To is only a release line
}

// Way is an upgrade path from one version to another.
type Way struct {
	Hops []Hop
	Warn []string // recommendations
}

// NoWay is the error for a missing upgrade path. Rule names the rule that prevents one.
type NoWay struct{ Rule, Reason string }

func (n *NoWay) Error() string { return n.Reason }

// maxLines is the maximum number of release lines that a path may cross.
const maxLines = 100

// Path returns the upgrade path with the fewest hops. At each hop it prefers the latest known version, and
// names a release line if none is known. Decide allows every hop.
func Path(from, to string, known []Release) (Way, error) {
	m, err := newGraph(from, to, known)
	if err != nil {
		return Way{}, err
	}
	m.measure()
	return m.walk()
}

// node is a version in the graph.
type node struct {
	point
	release Release
	known   bool
	left    int // hops to the target, or unreached
}

const unreached = math.MaxInt

// graph holds the candidate versions from the start to the target, in order.
type graph struct {
	nodes    []node
	exists   []string // known versions, for warnings
	hasKnown bool     // a known release lies between the start and the target
}

// newGraph builds the graph from the known versions, the versions that their packages require, and the
// release lines in between that have neither.
func newGraph(from, to string, known []Release) (graph, error) {
	if v := Decide(from, to, Options{}); v.Rule == Unreadable || v.Rule == Downgrade || v.Rule == Equal {
		return graph{}, &NoWay{Rule: v.Rule, Reason: v.Reason}
	}
	a, _ := parse(from) // Decide has parsed both
	b, _ := parse(to)
	var c graph
	c.nodes = []node{{point: point{Version: a}}, {point: point{Version: b}}}
	for _, r := range known {
		c.add(a, b, r)
	}
	for _, n := range slices.Clone(c.nodes) {
		c.addLowest(a, n)
	}
	if err := c.addLines(a, b); err != nil {
		return graph{}, err
	}
	slices.SortStableFunc(c.nodes, func(x, y node) int { return x.Compare(y.Version) })
	return c, nil
}

// add adds a release if it lies between a and b. Only the target may be a pre-release.
func (c *graph) add(a, b *semver.Version, r Release) {
	v, err := parse(r.Version)
	if err != nil {
		return
	}
	c.exists = append(c.exists, r.Version)
	n := node{point: point{Version: v}, release: r, known: true}
	at := slices.IndexFunc(c.nodes, func(n node) bool { return n.Equal(v) })
	switch {
	case at == 0 || !v.GreaterThan(a) || v.GreaterThan(b):
	case at > 0 && !c.nodes[at].known:
		n.point = c.nodes[at].point
		c.nodes[at] = n
	case at > 0:
		if known := &c.nodes[at].release; known.Lowest == "" || Older(known.Lowest, r.Lowest) {
			known.Lowest = r.Lowest // two sources name this release, and both barriers hold
		}
	case at < 0 && v.Prerelease() == "":
		c.nodes, c.hasKnown = append(c.nodes, n), true
	}
}

// addLowest adds the minimum version that a release's package requires.
func (c *graph) addLowest(a *semver.Version, of node) {
	v, err := parse(of.release.Lowest)
	if err != nil || !v.GreaterThan(a) || !v.LessThan(of.Version) || slices.ContainsFunc(c.nodes, func(n node) bool { return n.Equal(v) }) {
		return
	}
	c.nodes = append(c.nodes, node{point: point{Version: v}})
}

// addLines adds the release lines that a path must cross and that have no node yet: in each major version,
// the minor versions up to the last one needed.
func (c *graph) addLines(a, b *semver.Version) error {
	if b.Major()-a.Major() > maxLines {
		return tooFar(a, b)
	}
	for major := a.Major(); ; major++ {
		first := uint64(0)
		if major == a.Major() {
			first = a.Minor()
		}
		last := c.lastMinor(b, major, first)
		if last-first > maxLines {
			return tooFar(a, b)
		}
		for i := range last - first + 1 {
			c.addLine(major, first+i)
		}
		if major == b.Major() {
			return nil
		}
	}
}

func tooFar(a, b *semver.Version) error {
	return &NoWay{Rule: SkipsMinor, Reason: fmt.Sprintf("%s → %s crosses more than %d release lines: plan to a closer version", a, b, maxLines)}
}

// lastMinor returns the highest minor version of major that the target or a package requires, or least if
// that is higher.
func (c *graph) lastMinor(b *semver.Version, major, least uint64) uint64 {
	needed := []*semver.Version{b}
	for _, n := range c.nodes {
		if v, err := parse(n.release.Lowest); err == nil && v.LessThan(n.Version) {
			needed = append(needed, v)
		}
	}
	for _, v := range needed {
		if v.Major() == major {
			least = max(least, v.Minor())
		}
	}
	return least
}

func (c *graph) addLine(major, minor uint64) {
	if slices.ContainsFunc(c.nodes, func(n node) bool { return n.Major() == major && n.Minor() == minor }) {
		return
	}
	c.nodes = append(c.nodes, node{point: point{Version: semver.New(major, minor, 0, "", ""), line: true}})
}

// options returns the rules of n's package.
func (c *graph) options(n node) Options {
	return Options{Lowest: n.release.Lowest, Skips: n.release.Skips, Known: c.exists}
}

// measure computes each node's distance to the target. It goes backwards, because every hop leads to a higher
// version.
func (c *graph) measure() {
	last := len(c.nodes) - 1
	for i := last - 1; i >= 0; i-- {
		c.nodes[i].left = unreached
		for _, n := range c.nodes[i+1:] {
			if n.left < c.nodes[i].left-1 && decide(c.nodes[i].point, n.point, c.options(n)).Allowed {
				c.nodes[i].left = n.left + 1
			}
		}
	}
}

// walk builds the path from the first node to the target.
func (c *graph) walk() (w Way, err error) {
	at := c.nodes[0]
	if at.left == unreached {
		return w, c.noPathError()
	}
	for at.left > 0 {
		next := c.next(at)
		v := decide(at.point, next.point, c.options(next))
		w.Hops = append(w.Hops, Hop{From: at.String(), To: next.String(), Rule: v.Rule, Reason: v.Reason, Source: next.release.Source})
		if v.Warn != "" {
			w.Warn = append(w.Warn, v.Warn)
		}
		if c.hasKnown && next.left > 0 && !next.known {
			w.Warn = append(w.Warn, fmt.Sprintf("no package of %s is known here: get one before you start", next))
		}
		at = next
	}
	return w, nil
}

// next returns the best node that is one hop closer to the target, preferring known releases and then later
// ones.
func (c *graph) next(at node) (best node) {
	for _, n := range c.nodes {
		if n.left != at.left-1 || !n.GreaterThan(at.Version) || !decide(at.point, n.point, c.options(n)).Allowed {
			continue
		}
		if best.Version == nil || n.known || !best.known {
			best = n
		}
	}
	return best
}

// noPathError explains why the target is unreachable.
func (c *graph) noPathError() error {
	first, last := c.nodes[0], c.nodes[len(c.nodes)-1]
	v := decide(first.point, last.point, c.options(last))
	return &NoWay{Rule: v.Rule, Reason: fmt.Sprintf("there is no upgrade path from %s to %s with the known versions: %s", first, last, v.Reason)}
}
