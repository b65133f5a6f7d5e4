package dnf

import (
	"path"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// Locks holds the patterns of the plugin versionlock. One that begins with "!" rules versions out.
type Locks []string

var (
	lockListSetting = lazyregexp.New(`(?m)^locklist\s*=\s*(\S+)`)
	pluginOff       = lazyregexp.New(`(?mi)^enabled\s*=\s*(0|no|false|off)\b`)
)

// ReadLocks returns the host's version locks.
func ReadLocks() (all Locks) {
	settings := disk.ReadText("/etc/dnf/plugins/versionlock.conf")
	list := lockListSetting.FindStringSubmatch(settings)
	if list == nil || pluginOff.MatchString(settings) {
		return nil
	}
	for line := range strings.Lines(disk.ReadText(list[1])) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			all = append(all, line)
		}
	}
	return all
}

// Forbid reports whether the locks keep an installed package from another version.
func (all Locks) Forbid(installed, other Header) bool {
	var locked, allowed bool
	for _, line := range all {
		pattern, rulesOut := strings.CutPrefix(line, "!")
		switch {
		case rulesOut && other.matches(pattern):
			return true
		case !rulesOut:
			locked = locked || installed.matches(pattern)
			allowed = allowed || other.matches(pattern)
		}
	}
	return locked && !allowed
}

// matches reports whether a pattern selects a build, with or without its epoch, release and architecture.
func (h Header) matches(pattern string) bool {
	epoch, full, found := strings.Cut(h.Version, ":")
	if !found {
		epoch, full = "0", h.Version
	}
	upstream, _, _ := strings.Cut(full, "-")
	return slices.ContainsFunc([]string{full + "." + h.Arch, full, upstream}, func(version string) bool {
		plain, _ := path.Match(pattern, label(h.Name, version)) // a malformed pattern matches nothing
		withEpoch, _ := path.Match(pattern, label(h.Name, epoch+":"+version))
		return plain || withEpoch
	})
}
