package deb

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// Entry is the part of a changelog for one version; see deb-changelog(5).
type Entry struct{ Source, Version, Text string }

var entryHead = lazyregexp.New(`^(\w[\w+.-]*) \(([^()\s]+)\)(?:\s+[\w+./-]+)*\s*;`)

// ParseChangelog returns the entries of a changelog in its order, which is newest first.
func ParseChangelog(text string) (entries []Entry) {
	var start, end int
	for line := range strings.Lines(text) {
		if m := entryHead.FindStringSubmatch(line); m != nil {
			entries = append(entries, Entry{Source: m[1], Version: m[2]})
			start = end
		}
		end += len(line)
		if len(entries) > 0 {
			entries[len(entries)-1].Text = text[start:end]
		}
	}
	return entries
}

// Between returns the entries that follow the source version from, in the changelog of the source version to. If some are
// missing, it returns the others with an error.
func Between(entries []Entry, from, to string) ([]Entry, error) {
	if len(entries) == 0 {
		return nil, errors.New("the changelog is not in Debian's format")
	}
	end := slices.IndexFunc(entries, func(e Entry) bool { return Compare(e.Version, from) == 0 })
	if end < 0 { // the installed version is from another branch
		end = slices.IndexFunc(entries, func(e Entry) bool { return Compare(e.Version, from) < 0 })
	}
	switch {
	case end < 0:
		return entries, fmt.Errorf("the changelog does not reach back to %s", from)
	case Compare(entries[0].Version, to) < 0:
		return entries[:end], fmt.Errorf("the changelog has no entry for %s", to)
	}
	return entries[:end], nil
}

// cveID matches an id, even if a line ends after one of its hyphens, and the short form CVE-2024-{1234,1235}.
var (
	cveID     = lazyregexp.New(`CVE-\s*(\d{4})-\s*(\d{0,20})(?:\{([\d,\s]+)\})?`)
	cveNumber = lazyregexp.New(`^\d{4,19}$`)
)

// CVEs returns the ids that entries name, sorted and without repeats.
func CVEs(entries []Entry) (ids []string) {
	for _, e := range entries {
		for _, m := range cveID.FindAllStringSubmatch(strings.ToUpper(e.Text), -1) {
			for ending := range strings.SplitSeq(m[3], ",") {
				if number := m[2] + strings.TrimSpace(ending); cveNumber.MatchString(number) {
					ids = append(ids, "CVE-"+m[1]+"-"+number)
				}
			}
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
