package self

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/theseusd/theseus/host/disk"
	hostself "github.com/theseusd/theseus/host/self"
	"github.com/theseusd/theseus/model/release"
)

// programs reads the versions of root's programs, each time that a file has changed. It is safe for concurrent use.
type programs struct {
	root string

	mu   sync.Mutex
	read map[string]reading // by path
}

type reading struct {
	inode   uint64
	changed syscall.Timespec // two releases may agree in size and modification time
	version string
}

// version returns "" for a file that is missing or unreadable, or has no version.
func (p *programs) version(path string) string {
	info, err := os.Stat(p.root + path)
	if err != nil || !info.Mode().IsRegular() {
		return ""
	}
	stat := info.Sys().(*syscall.Stat_t)
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := p.read[path]; last.inode == stat.Ino && last.changed == stat.Ctim {
		return last.version
	}
	version, err := hostself.VersionOf(p.root + path)
	if err == nil {
		p.read[path] = reading{inode: stat.Ino, changed: stat.Ctim, version: version}
	}
	return version
}

// lag is the distance of root's files from a version.
type lag struct {
	target     string
	helper     string            // its version, if that is older
	clis       map[string]string // the versions of the older CLIs, by path
	unfinished bool              // the installation of target has begun, and has not succeeded
	failure    string            // of that installation
}

func (p *programs) look(target string) lag {
	l := lag{target: target, clis: map[string]string{}}
	if version := p.version(hostself.HelperLink); release.Older(version, target) {
		l.helper = version
	}
	for _, path := range hostself.CLIs {
		if version := p.version(path); release.Older(version, target) {
			l.clis[path] = version
		}
	}
	plan, _ := hostself.ReadPlan(p.root) // the helper reports a damaged plan
	if plan.Version == target {
		l.unfinished = true
		l.failure = plan.Failure
	}
	return l
}

// wantsPackage reports whether the helper has work to do.
func (l lag) wantsPackage() bool {
	return l.unfinished || l.helper != ""
}

// String names the older programs, or returns "".
func (l lag) String() string {
	var parts []string
	if l.helper != "" {
		parts = append(parts, "the root helper is "+l.helper)
	}
	for _, path := range slices.Sorted(maps.Keys(l.clis)) {
		parts = append(parts, fmt.Sprintf("the CLI %s is %s", path, l.clis[path]))
	}
	switch {
	case len(parts) > 0:
		return strings.Join(parts, " and ") + ", not " + l.target
	case l.unfinished:
		return "the installation of the root helper " + l.target + " is not finished"
	}
	return ""
}

// unmerged returns the units with local changes that have a new version beside them.
func (p *programs) unmerged() (paths []string) {
	for _, path := range slices.Sorted(maps.Keys(hostself.UnitSources)) {
		if disk.Exists(p.root + path + hostself.NewSuffix) {
			paths = append(paths, path)
		}
	}
	return paths
}
