package release

import "github.com/Masterminds/semver/v3"

// OlderTheseus reports whether Theseus's version a precedes b. It is false if either is invalid.
//
// Package fsm applies the log by OlderTheseus and SameLine, so a change of their results needs a new protocol level.
func OlderTheseus(a, b string) bool {
	x, errX := semver.StrictNewVersion(a)
	y, errY := semver.StrictNewVersion(b)
	return errX == nil && errY == nil && x.LessThan(y)
}

// SameLine reports whether two versions of Theseus differ at most in their patch. It is false if either is invalid.
func SameLine(a, b string) bool {
	x, errX := semver.StrictNewVersion(a)
	y, errY := semver.StrictNewVersion(b)
	return errX == nil && errY == nil && x.Major() == y.Major() && x.Minor() == y.Minor()
}
