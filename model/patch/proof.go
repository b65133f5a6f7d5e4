package patch

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
)

// The code in proof*.go records which versions each host has run and for how long, and decides from that which updates other hosts may
// install. It is pure: each host keeps its own record, and package fsm only stores it.
//
// A version has no timer: it joins the clock of each run that watches its host, and stores its offset from that
// clock. So a bake ends exactly when its versions are proven, two runs at once do not count twice, and a failed bake
// takes its time with it.

// The bounds of one host's record.
const (
	ProofPackageLimit = 8192 // installed binaries
	OfferLimit        = 2048 // pending updates
	keptLimit         = 3    // runs with downloads
	formerLimit       = 2    // replaced versions of one binary
)

// Proof is the record of one host. Its packages are unknown if it has none.
type Proof struct {
	Revision int                `json:"revision"` // counts the writes
	Platform Platform           `json:"platform,omitempty"`
	Packages map[string]Package `json:"packages,omitempty"` // by binary, without its architecture
	Batches  map[int]Batch      `json:"batches,omitempty"`
	Clocks   Clocks             `json:"clocks,omitempty"` // as they stood when the packages were last seen
	Offers   []Offer            `json:"offers,omitempty"`
	Down     string             `json:"down,omitempty"` // describes a unit that its updates have left down, or their unaccepted losses
}

// Package is an installed binary.
type Package struct {
	Version string `json:"version"`
	Source  string `json:"source,omitempty"` // "" if it has the binary's name
	// Batch is a key of Proof.Batches. It is 0 while the host still runs the old code.
	Batch   int      `json:"batch,omitempty"`
	Former  []Former `json:"former,omitempty"`  // oldest first
	Dropped string   `json:"dropped,omitempty"` // the version from which the host has gone back
	Changed string   `json:"changed,omitempty"` // when it was first seen in place of another version, RFC 3339
}

// Former is a version that a later one has replaced. It keeps its time, and gains no more.
type Former struct {
	Version string        `json:"version"`
	Healthy time.Duration `json:"healthy"`
}

// Sight is the state of a host's packages at one time.
type Sight struct {
	Installed map[string]string // the versions, by name with or without an architecture
	Sources   map[string]string
	OldCode   []string // binaries whose new version is not in use yet
	At        string   // RFC 3339
	// Received holds the updates of a turn since the last sight. Another tool may have taken one back already.
	Received []model.PackageChange
}

func bareName(name string) string {
	name, _, _ = strings.Cut(name, ":")
	return name
}

// Observe brings the packages up to date, and returns the downgrades as the updates that they took back. Call Advance after it,
// so that no version gains time after it was last seen.
func (h *Proof) Observe(s Sight) (changed bool, dropped []model.PackageChange) {
	installed := h.lowestVersions(s.Installed)
	for _, one := range s.Received {
		version, has := installed[bareName(one.Name)]
		wasUpdate := one.From != "" && !strings.HasPrefix(one.To, "(")
		if has && wasUpdate && h.Platform.Compare(version, one.From) <= 0 {
			h.Move([]model.PackageChange{one})
		}
	}
	idle := map[string]bool{} // by source
	for _, name := range s.OldCode {
		idle[SourceOf(name, s.Sources)] = true
	}
	batch := h.nextBatch()
	packages := make(map[string]Package, len(installed))
	for _, name := range slices.Sorted(maps.Keys(installed)) {
		p, known := h.Packages[name]
		version := installed[name]
		if known && p.Version != version {
			changed = true
			if h.Platform.Compare(version, p.Version) < 0 {
				dropped = append(dropped, model.PackageChange{Name: name, From: version, To: p.Version})
			}
			p = h.moved(p, version)
			p.Changed = s.At
		}
		p.Version = version
		source := SourceOf(name, s.Sources)
		if source != name {
			p.Source = source
		}
		if p.Batch == 0 && !idle[source] {
			p.Batch = batch
		}
		packages[name] = p
	}
	h.Packages = packages
	h.tidyBatches()
	return changed, dropped
}

// lowestVersions drops the architectures. A binary counts as updated once all of them are.
func (h *Proof) lowestVersions(installed map[string]string) map[string]string {
	lowest := make(map[string]string, len(installed))
	for name, version := range installed {
		name = bareName(name)
		if other, known := lowest[name]; !known || h.Platform.Compare(version, other) < 0 {
			lowest[name] = version
		}
	}
	return lowest
}

// moved returns a package in another version, which has yet to run.
func (h *Proof) moved(p Package, version string) Package {
	next := Package{Version: version}
	last := Former{p.Version, h.healthy(p.Batch)}
	for _, f := range p.Former {
		if f.Version == last.Version { // the host had returned to it
			last.Healthy = max(last.Healthy, f.Healthy)
		} else {
			next.Former = append(next.Former, f)
		}
	}
	next.Former = slices.DeleteFunc(append(next.Former, last), func(f Former) bool {
		return f.Healthy == 0 || h.Platform.Compare(f.Version, version) > 0
	})
	next.Former = next.Former[max(0, len(next.Former)-formerLimit):]
	for _, left := range []string{p.Dropped, p.Version} {
		if left != "" && h.Platform.Compare(left, version) > 0 {
			next.Dropped = left
		}
	}
	return next
}

// Move records changes without a sight. An undo calls it beforehand, so that the versions lose their time even if the host does
// not return, and Observe does not report them.
func (h *Proof) Move(changes []model.PackageChange) {
	for _, one := range changes {
		name := bareName(one.Name)
		p, known := h.Packages[name]
		if !known || p.Version == one.To || one.To == model.PackageRemoved {
			continue
		}
		back := h.moved(p, one.To)
		back.Source = p.Source
		h.Packages[name] = back
	}
}

func (h *Proof) nextBatch() (next int) {
	for n := range h.Batches {
		next = max(next, n)
	}
	return next + 1
}

// tidyBatches keeps exactly the batches that have a package.
func (h *Proof) tidyBatches() {
	used := map[int]Batch{}
	for _, p := range h.Packages {
		if p.Batch != 0 {
			used[p.Batch] = h.Batches[p.Batch]
		}
	}
	h.Batches = used
}
