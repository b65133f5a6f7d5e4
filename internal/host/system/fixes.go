package system

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
)

// fixesFile remembers the CVE ids of the latest updates of each package.
const fixesFile = PatchDir + "/fixes.json"

// maxCVEs keeps a host's ids well within one message between members.
const maxCVEs = 30000

const notRead = "not read yet"

// reading holds the CVE ids of some updates.
type reading struct {
	Updates []model.PackageChange
	Span    string    `json:",omitempty"` // the source package and its two versions
	CVEs    []string  `json:",omitempty"`
	Unknown string    `json:",omitempty"`
	Expires time.Time `json:",omitzero"` // set if a later reading may differ
}

func (r reading) expired() bool { return !r.Expires.IsZero() && time.Now().After(r.Expires) }

// failedReading is a reading that is tried again later.
func failedReading(updates []model.PackageChange, err error) reading {
	return reading{Updates: updates, Unknown: fmt.Sprintf("%.300v", err), Expires: time.Now().Add(6 * time.Hour)}
}

type readings []reading

func rememberedReadings() (all readings) {
	if json.Unmarshal([]byte(readText(fixesFile)), &all) != nil {
		return nil // the ids are read again
	}
	return all
}

func (all readings) of(one model.PackageChange) reading {
	for _, r := range all {
		for _, read := range r.Updates {
			if read.Name == one.Name && read.From == one.From && read.To == one.To {
				return r
			}
		}
	}
	return reading{Unknown: notRead}
}

// fixes groups changes by their ids.
func (all readings) fixes(changes []model.PackageChange) (groups []model.Fixes) {
	for _, one := range changes {
		r := all.of(one)
		i := slices.IndexFunc(groups, func(g model.Fixes) bool { return g.Unknown == r.Unknown && slices.Equal(g.CVEs, r.CVEs) })
		switch {
		case len(r.CVEs) == 0 && r.Unknown == "":
		case i < 0:
			groups = append(groups, model.Fixes{Packages: []string{one.Name}, CVEs: r.CVEs, Unknown: r.Unknown})
		case !slices.Contains(groups[i].Packages, one.Name):
			groups[i].Packages = append(groups[i].Packages, one.Name)
		}
	}
	room := maxCVEs
	for i, g := range groups {
		if len(g.CVEs) > room {
			groups[i].CVEs = nil
			groups[i].Unknown = fmt.Sprintf("the updates name more than %d ids", maxCVEs)
		}
		room -= len(groups[i].CVEs)
	}
	return groups
}

// without returns the readings without the updates that drop selects.
func (all readings) without(drop func(model.PackageChange) bool) (rest readings) {
	for _, r := range all {
		r.Updates = slices.DeleteFunc(slices.Clone(r.Updates), drop)
		if len(r.Updates) > 0 {
			rest = append(rest, r)
		}
	}
	return rest
}

// KnownFixes returns the remembered CVE ids of updates. It runs no program.
func KnownFixes(changes []model.PackageChange) []model.Fixes {
	return rememberedReadings().fixes(changes)
}

// UnknownFixes marks the CVE ids of all changes as unknown.
func UnknownFixes(changes []model.PackageChange, why string) []model.Fixes {
	return readings{{Updates: changes, Unknown: why}}.fixes(changes)
}

// FixesDue reports whether ReadFixes may add to KnownFixes.
func FixesDue(changes []model.PackageChange) bool {
	all := rememberedReadings()
	return slices.ContainsFunc(changes, func(one model.PackageChange) bool {
		r := all.of(one)
		return r.Unknown == notRead || r.expired()
	})
}

// ReadFixes reads and remembers the CVE ids of changes, until ctx ends. With fetch, it downloads the debs that p lacks.
// The ids are valid even after an error, which says that they were not remembered.
func (p Patch) ReadFixes(ctx context.Context, changes []model.PackageChange, fetch bool) ([]model.Fixes, error) {
	if len(changes) == 0 {
		return nil, nil
	}
	known := rememberedReadings()
	read, err := p.Manager.readFixes(ctx, p, changes, known, fetch)
	if err != nil && ctx.Err() != nil {
		return known.fixes(changes), nil
	}
	if err != nil {
		read = readings{failedReading(changes, err)}
	}
	names := namesOf(changes)
	others := known.without(func(one model.PackageChange) bool { return slices.Contains(names, one.Name) })
	text, err := json.Marshal(append(others, read.without(isNew)...)) // each kernel has a new name, which would stay for ever
	if err == nil {
		err = durable.WriteBytes(fixesFile, 0o644, text)
	}
	return read.fixes(changes), err
}
