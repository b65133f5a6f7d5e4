package model

import (
	"slices"
	"strings"
)

// Release is a version that there is a package of, and what the package asks for
// beside the version table.
type Release struct {
	Version string
	From    string   // the lowest version that it may be reached from; "" is any
	Skips   []string // release lines, such as 3.3, from which it may be reached all the same
}

// The words of a release in one line.
const (
	wordFrom  = "from"
	wordSkips = "skips"
)

// String is the release in one line, such as 3.6.0 from 2.9.5 skips 3.3 3.4.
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

// ParseRelease reads what String writes. Whether its versions are any, it does not know.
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

// Feature is something of this version that the cluster may not use before an
// upgrade is completed: members of the version before could not read it.
type Feature struct {
	Name   string `json:"name"`
	What   string `json:"what"`
	Active bool   `json:"active"`
	Reason string `json:"reason"` // why it is off, and when it opens
}
