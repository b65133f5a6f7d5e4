package dnf

import (
	_ "embed"
	"encoding/json"
	"errors"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// dnf 4 has no directory for further settings, and versionlock may be missing. So a plugin excludes the withheld
// versions. deploy/package/before-removal knows the names of its files.
const (
	barFile    = "/etc/dnf/plugins/theseus-withheld.json"
	pluginName = "/theseus_withheld.py"
)

//go:embed theseus_withheld.py
var plugin string

var pluginPath = lazyregexp.New(`(?m)^pluginpath\s*=\s*([^\s,]+)`)

// pluginDirs returns the directories from which dnf loads its plugins, one for each Python that has dnf.
func pluginDirs() (dirs []string) {
	if own := pluginPath.FindStringSubmatch(disk.ReadText("/etc/dnf/dnf.conf")); own != nil {
		return own[1:]
	}
	modules, _ := filepath.Glob("/usr/lib/python3*/*-packages/dnf/plugin.py") // the pattern is valid
	for _, file := range modules {
		dirs = append(dirs, strings.TrimSuffix(file, "/plugin.py")+"-plugins")
	}
	return dirs
}

// SetBars keeps dnf-automatic, and any other upgrade with dnf, from some versions.
func SetBars(bars []pkgmgr.Bar) error {
	dirs := pluginDirs()
	if len(bars) == 0 {
		return removeBars(dirs)
	}
	if len(dirs) == 0 {
		return errors.New("dnf's directory of plugins was not found: set pluginpath in /etc/dnf/dnf.conf")
	}
	text, err := json.Marshal(bars)
	if err != nil {
		return err
	}
	if err := pkgmgr.WriteIfChanged(barFile, string(text)); err != nil {
		return err
	}
	for _, dir := range dirs {
		if err := pkgmgr.WriteIfChanged(dir+pluginName, plugin); err != nil {
			return err
		}
	}
	return nil
}

// removeBars removes the plugin first, because it needs barFile.
func removeBars(dirs []string) error {
	if !disk.Exists(barFile) {
		return nil
	}
	for _, dir := range dirs {
		if err := durable.Remove(dir + pluginName); err != nil {
			return err
		}
	}
	return durable.Remove(barFile)
}
