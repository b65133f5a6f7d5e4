package model

import (
	"slices"
	"strings"
)

// Release is an available version, with its package's exceptions to the version rules.
type Release struct {
	Version string
	From    string   // as Rules.Lowest
	Skips   []string // as Rules.Skips
}

// Keywords of a release's text form.
const (
	wordFrom  = "from"
	wordSkips = "skips"
)

// String formats the release as one line, such as "3.6.0 from 2.9.5 skips 3.3 3.4".
func (r Release) String() string {
	words := []string{r.Version}
	if r.From != "" {
		words = append(words, wordFrom, r.From)
	}
	if len(r.Skips) > 0 {
		words = append(append(words, wordSkips), r.Skips...)
	}
	return strings.Join(words, " ")
}

// ParseRelease parses the output of [Release.String]. It does not validate the versions.
func ParseRelease(text string) (r Release, ok bool) {
	words := strings.Fields(text)
	if len(words) == 0 {
		return r, false
	}
	r.Version, words = words[0], words[1:]
	if len(words) > 1 && words[0] == wordFrom {
		r.From, words = words[1], words[2:]
	}
	if len(words) > 1 && words[0] == wordSkips {
		r.Skips, words = slices.Clone(words[1:]), nil
	}
	return r, len(words) == 0
}

// Feature is a capability that stays off until an upgrade is completed, because members of the
// previous version could not read its data.
type Feature struct {
	Name   string `json:"name"`
	What   string `json:"what"`
	Active bool   `json:"active"`
	Reason string `json:"reason"` // why it is off, and when it becomes available
}
