package patch

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/kernel"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// oldCode returns model.HostStatus.OldCode. installed holds the host's packages.
func (l Local) oldCode(ctx context.Context, n host.Needs, installed map[string]string) ([]string, error) {
	var names []string
	for name := range installed {
		names = append(names, system.BareName(name))
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	old := withSuccessors(slices.Concat(n.OldFiles, n.Others.OldFiles))
	var files map[string]map[string]bool
	if len(old) > 0 && len(names) > 0 {
		var err error
		if files, err = l.packageManager().FilesByPackage(ctx, names); err != nil {
			return nil, err
		}
	}
	unbooted := kernel.Unbooted(names)
	return slices.DeleteFunc(names, func(name string) bool {
		awaitsBoot := slices.Contains(unbooted, name) || n.Reboot == model.NeedYes && system.MicrocodePackage.MatchString(name)
		return !awaitsBoot && !slices.ContainsFunc(old, func(file string) bool { return files[name][file] })
	}), nil
}

// versionInPath matches the version in a name such as libz.so.1.2.13 or netty-4.1.jar.
var versionInPath = lazyregexp.New(`([./-])\d+(\.\d+)*`)

// withSuccessors adds, for each file that is gone, those whose paths differ from it only in a version.
func withSuccessors(files []string) []string {
	files = slices.Compact(slices.Sorted(slices.Values(files)))
	for _, file := range files {
		if !disk.Exists(file) {
			successors, _ := filepath.Glob(versionInPath.ReplaceAllString(file, "${1}[0-9]*")) // a malformed pattern matches nothing
			files = append(files, successors...)
		}
	}
	return files
}
