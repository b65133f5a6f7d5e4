package pkgmgr

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
)

// This file remembers the CVE ids that a package manager has read for each update.

// fixesFile remembers the CVE ids of the latest updates of each package.
const fixesFile = system.PatchDir + "/fixes.json"

// MaxCVEs keeps a host's ids well within one message between members.
const MaxCVEs = 30000

const notRead = "not read yet"

// CVEReading holds the CVE ids of some updates.
type CVEReading struct {
	Updates []model.PackageChange
	Span    string    `json:",omitempty"` // the source package and its two versions
	CVEs    []string  `json:",omitempty"`
	Unknown string    `json:",omitempty"`
	Expires time.Time `json:",omitzero"` // set if a later reading may differ
}

// Expired reports whether the ids should be read again.
func (r CVEReading) Expired() bool { return !r.Expires.IsZero() && time.Now().After(r.Expires) }

// FailedCVEReading is a reading that is tried again later.
func FailedCVEReading(updates []model.PackageChange, err error) CVEReading {
	return CVEReading{Updates: updates, Unknown: fmt.Sprintf("%.300v", err), Expires: time.Now().Add(6 * time.Hour)}
}

// CVEReadings holds the CVE ids of many updates.
type CVEReadings []CVEReading

// RememberedCVEs returns the readings that the host has saved.
func RememberedCVEs() (all CVEReadings) {
	if json.Unmarshal([]byte(disk.ReadText(fixesFile)), &all) != nil {
		return nil // the ids are read again
	}
	return all
}

func (all CVEReadings) of(one model.PackageChange) CVEReading {
	for _, r := range all {
		for _, read := range r.Updates {
			if read.Name == one.Name && read.From == one.From && read.To == one.To {
				return r
			}
		}
	}
	return CVEReading{Unknown: notRead}
}

// Fixes groups changes by their ids.
func (all CVEReadings) Fixes(changes []model.PackageChange) (groups []model.Fixes) {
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
	room := MaxCVEs
	for i, g := range groups {
		if len(g.CVEs) > room {
			groups[i].CVEs = nil
			groups[i].Unknown = fmt.Sprintf("the updates name more than %d ids", MaxCVEs)
		}
		room -= len(groups[i].CVEs)
	}
	return groups
}

// without returns the readings without the updates that drop selects.
func (all CVEReadings) without(drop func(model.PackageChange) bool) (rest CVEReadings) {
	for _, r := range all {
		r.Updates = lists.Without(r.Updates, drop)
		if len(r.Updates) > 0 {
			rest = append(rest, r)
		}
	}
	return rest
}

// KnownCVEs returns the remembered CVE ids of updates. It runs no program.
func KnownCVEs(changes []model.PackageChange) []model.Fixes {
	return RememberedCVEs().Fixes(changes)
}

// UnknownCVEs marks the CVE ids of all changes as unknown.
func UnknownCVEs(changes []model.PackageChange, why string) []model.Fixes {
	return CVEReadings{{Updates: changes, Unknown: why}}.Fixes(changes)
}

// CVEsDue reports whether ReadFixes may add to KnownCVEs.
func CVEsDue(changes []model.PackageChange) bool {
	all := RememberedCVEs()
	return slices.ContainsFunc(changes, func(one model.PackageChange) bool {
		r := all.of(one)
		return r.Unknown == notRead || r.Expired()
	})
}

// Replace remembers all, with read in place of the readings for the packages in changes.
func (all CVEReadings) Replace(changes []model.PackageChange, read CVEReadings) error {
	names := system.NamesOf(changes)
	others := all.without(func(one model.PackageChange) bool { return slices.Contains(names, one.Name) })
	text, err := json.Marshal(append(others, read.without(system.IsNew)...)) // each kernel has a new name, which would stay for ever
	if err != nil {
		return err
	}
	return durable.WriteBytes(fixesFile, 0o644, text)
}
