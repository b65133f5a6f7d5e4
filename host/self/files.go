package self

import (
	"io"
	"io/fs"
	"os"

	"github.com/theseusd/theseus/model/release"
)

const (
	// HelperLink is the root helper, or a link to it.
	HelperLink = "/usr/lib/theseus/theseusd"
	// WorkDir holds an installation until it has succeeded. It is not in /var, which may forbid programs.
	WorkDir = "/usr/libexec/theseus/next"
	// NewSuffix marks the new version of a unit with local changes.
	NewSuffix = ".theseus-new"

	unitDir = "/etc/systemd/system/"
	users   = "/etc/sysusers.d/theseus.conf"
	dirs    = "/etc/tmpfiles.d/theseus.conf"
)

// CLIs lists the places of a CLI that belongs to the host.
var CLIs = []string{"/usr/libexec/theseus/theseus", "/usr/local/bin/theseus", "/usr/bin/theseus"}

// UnitSources maps each file that `theseus setup` writes on a host without the deb or rpm to its name in theseus.HostFiles.
var UnitSources = map[string]string{
	unitDir + "theseusd.service":               "docs/systemd/theseusd.service",
	unitDir + "theseusd.service.d/seed.conf":   "deploy/package/seed.conf",
	unitDir + "theseus-service-helper.service": "deploy/package/theseus-service-helper.service",
	unitDir + "theseus-service-helper.socket":  "deploy/package/theseus-service-helper.socket",

	users: "deploy/package/sysusers.conf",
	dirs:  "deploy/package/tmpfiles.conf",
}

// Units returns the text of each of UnitSources by its path on a host.
func Units(hostFiles fs.FS) (map[string]string, error) {
	units := map[string]string{}
	for path, source := range UnitSources {
		text, err := fs.ReadFile(hostFiles, source)
		if err != nil {
			return nil, err
		}
		units[path] = string(text)
	}
	return units, nil
}

// VersionOf returns the version of a program without running it, or "" if it has none.
func VersionOf(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	var found release.StampFinder
	if _, err := io.Copy(&found, f); err != nil {
		return "", err
	}
	stamps := found.Stamps()
	if len(stamps) != 1 || stamps[0].Version == release.NoVersion {
		return "", nil
	}
	return stamps[0].Version, nil
}
