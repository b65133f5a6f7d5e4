package pkgmgr

import (
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// OwnCall is in the environment of the package managers that Theseus runs.
const OwnCall = "THESEUS_SEES_WITHHELD=1"

// Bar is a withheld version in the form for other updaters, such as unattended-upgrades.
type Bar struct {
	Packages []string `json:"packages"` // binaries
	Versions string   `json:"versions"` // a regular expression that both apt and Python read
	Present  []string `json:"-"`        // those of Packages that have such a version installed
}

// BarsOf returns a Bar for each entry of a list. builds are those of the installed packages.
func BarsOf(list []model.PackageVersion, builds patch.Builds) (bars []Bar) {
	sources := builds.Sources()
	installed := slices.Sorted(maps.Keys(sources))
	for _, entry := range list {
		var changes []model.PackageChange
		for _, name := range installed {
			changes = append(changes, model.PackageChange{Name: name, To: entry.Version})
		}
		names := patch.WithheldNames(changes, []model.PackageVersion{entry}, sources)
		bar := Bar{Packages: names, Versions: versionPattern(entry.Version)}
		unbuilt := model.PackageVersion{Version: patch.WithoutRebuild(entry.Version)} // builds has the source's version
		for _, name := range names {
			if patch.VersionCovers(unbuilt, builds[name].Version) {
				bar.Present = append(bar.Present, name)
			}
		}
		if !slices.Contains(names, entry.Package) { // an update may bring it
			bar.Packages = append(bar.Packages, entry.Package)
		}
		bars = append(bars, bar)
	}
	return bars
}

// versionPattern matches the versions that an entry covers: with any epoch, and also after a rebuild.
func versionPattern(version string) string {
	if version == "" {
		return "."
	}
	plain := version[strings.Index(version, ":")+1:]
	return `^([0-9]+:)?` + regexp.QuoteMeta(plain) + `(\+b[0-9]+)?$`
}

// WriteIfChanged leaves a file alone that has the text already, because its time is a part of StateKey.
func WriteIfChanged(file, text string) error {
	if disk.ReadText(file) == text {
		return nil
	}
	if err := tree.MakeDirs(filepath.Dir(file)); err != nil {
		return err
	}
	return durable.WriteBytes(file, 0o644, []byte(text))
}
