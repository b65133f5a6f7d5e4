// Package released lists the released commits. The compatibility tests open the saved data of each, and compile only
// the newest; docs/dev/releases.md says how to add one.
package released

// Release is a commit whose stored data every later build must open.
type Release struct {
	Commit  string // the full hash
	Version string
	Level   int // its protocol level
}

// Name is the short hash. Fixtures and subtests are named by it.
func (r Release) Name() string { return r.Commit[:7] }

// All lists the releases, oldest first.
var All = []Release{
	{Commit: "87bf390170d9a089dc11f81fd830da581e998673", Version: "0.9.0", Level: 3},
	{Commit: "6bea7d246415cd469694bc4fea8e6b5f226e4c4b", Version: "1.0.0", Level: 5},
	{Commit: "f74bd0053afd91cb9cd4d3ad86020b9843946d56", Version: "1.1.0", Level: 6},
	{Commit: "c29b97f2755298d978c563d949176bbb500e2531", Version: "1.2.0", Level: 7},
	{Commit: "94553c6ac78e4491b763eb9d7b962c55008bd986", Version: "1.3.0", Level: 8},
	{Commit: "e6e0764b1924f497fa6c1144f168250d1a756efe", Version: "1.4.0", Level: 9},
	{Commit: "0858b57895885b02779088971798937f9c905b30", Version: "1.5.0", Level: 10},
	{Commit: "bf08dfe3ec87c950ec6b876a26fa696a62b3151c", Version: "1.6.0", Level: 11},
	{Commit: "bd57ee1078154e2a8f1ff38751180c7381d222ae", Version: "1.7.0", Level: 12},
	{Commit: "9a3edc3f6ef48852e5d200e6a42a28ba7d2f9066", Version: "1.8.0", Level: 13},
}

// Newest returns the release whose documented interfaces this build must keep. It has kept those of the earlier ones.
func Newest() Release { return All[len(All)-1] }
