package manifest

import (
	"cmp"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file gives the prereleases of Python, Maven, Ruby and semver one spelling, which semver's rules order as their
// authors mean it.

var (
	// prereleaseSuffix matches the letters after a version's numbers that are no patch level. A single letter
	// needs a number: 5.0a1 comes before 5.0, but 3.3a after 3.3.
	prereleaseSuffix = lazyregexp.New(`(?i)^([abcm]\d+|(cr|milestone|preview|snapshot)\d*)$`)
	prereleaseWord   = lazyregexp.New(`[a-z]+|\d+`)
	// boundPrerelease matches the prerelease of a semantic version in a range, with the digit and dash before it.
	boundPrerelease = lazyregexp.New(`\d-[0-9A-Za-z.-]+`)
)

// stageNames has the canonical names of stages. They sort by ASCII, so capitals put dev before alpha.
var stageNames = map[string]string{"dev": "DEV", "a": "alpha", "b": "beta", "m": "milestone", "c": "rc", "cr": "rc"}

func (v version) canonical() version {
	if v.post != "" && prereleaseSuffix.MatchString(v.post) {
		v.pre = v.post + "." + v.pre
		v.post = ""
	}
	v.pre = canonicalPrerelease(v.pre)
	return v
}

// canonicalPrerelease separates words from numbers, so that rc10 follows rc9.
func canonicalPrerelease(pre string) string {
	if pre == "" {
		return ""
	}
	var words []string
	for _, word := range prereleaseWord.FindAllString(strings.ToLower(pre), -1) {
		words = append(words, cmp.Or(stageNames[word], strings.TrimLeft(word, "0"), "0"))
	}
	return cmp.Or(strings.Join(words, "."), pre)
}

// canonicalRange respells the prereleases in the bounds of a range.
func canonicalRange(from string) string {
	return boundPrerelease.ReplaceAllStringFunc(from, func(match string) string {
		return match[:2] + canonicalPrerelease(match[2:])
	})
}
