package patch

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// footprint is what the pending packages of a patch will change.
type footprint struct {
	files map[string]bool
	units []string // patterns of the units that their maintainer scripts restart
	stops []string // likewise for a stop
}

func footprintOf(ctx context.Context, m pkgmgr.Manager, pending []model.PackageChange) (f footprint, err error) {
	if len(pending) == 0 {
		return f, nil
	}
	for _, script := range apt.ControlFiles(system.NamesOf(pending), "postinst") {
		f.units = append(f.units, restartedByScript(script)...)
	}
	f.files, err = m.Files(ctx, pending)
	return f, err
}

// restartCall matches a line of a script that restarts units, and captures their names. Debhelper's lines have
// a variable for the verb.
var restartCall = lazyregexp.New(`(?m)^[^#\n]*\b(?:` +
	`(?:systemctl|deb-systemd-invoke)(?: +-\S+)* +(?:(?:try-)?restart|\$_dh_action) +([^|&;>\n]+)|` +
	`(?:invoke-rc\.d|service)(?: +-\S+)* +(\S+) +(?:(?:try-)?restart|\$_dh_action))`)

// restartedByScript returns the units that the postinst of an installed deb restarts. That of its update probably
// does the same, even if the units run none of its files.
func restartedByScript(script string) []string {
	return calledUnits(restartCall.FindAllStringSubmatch(script, -1))
}

// calledUnits returns the patterns in the matches of restartCall or stopCall.
func calledUnits(calls [][]string) (units []string) {
	for _, m := range calls {
		for word := range strings.FieldsSeq(m[1] + m[2]) {
			word = strings.Trim(word, `'"`)
			units = append(units, word, word+".service")
		}
	}
	return units
}

// replaces reports whether the patch replaces a part of some code.
func (f footprint) replaces(c instance.Code) bool {
	for file := range c.Files {
		if f.files[file] {
			return true
		}
	}
	return false
}

// restarts reports whether a maintainer script is known to restart a unit.
func (f footprint) restarts(u unit.State) bool {
	return matchesAny(f.units, u.Name) || slices.ContainsFunc(u.Names, func(alias string) bool { return slices.Contains(f.units, alias) })
}

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := filepath.Match(pattern, name) // a malformed pattern matches nothing
		return matches
	})
}

// touches reports whether the patch may restart a unit.
func (f footprint) touches(u unit.State) bool {
	return f.restarts(u) || len(f.files) > 0 && f.replaces(codeOf(u))
}

// codeOf returns the code of a unit's processes, plus its program and its unit files.
func codeOf(u unit.State) instance.Code {
	c := instance.LoadedCode(u.Processes, u.Args, records.TreesDir)
	for _, file := range append([]string{u.Program, u.File}, u.DropIns...) {
		c.Add(file)
	}
	return c
}
