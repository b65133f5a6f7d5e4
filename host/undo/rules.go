package undo

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

var (
	// oneWayServer matches the servers that mark or migrate their data in any release, and do not support a lower one afterwards.
	oneWayServer = lazyregexp.New(`^((elasticsearch|kibana)(-oss)?|opensearch(-dashboards)?|wazuh-indexer|graylog-datanode|` +
		`gitlab-[ce]e|mysql-(community-|commercial-)?server(-core)?(-[\d.]+)?|percona-(server|xtradb-cluster)-server)$`)
	serviceFile = lazyregexp.New(`/systemd/system/[^/]+\.service$|^/etc/init\.d/.`)
)

// whyUnsafe returns why the undo of a change is not known to be safe, or "". files are those of the installed package.
// It returns a doubt instead if root may allow the undo.
func whyUnsafe(one model.PackageChange, files []apt.PackageFile, programs map[string]bool) (why, doubt string) {
	name := system.BareName(one.Name)
	if system.IsBooted(name) {
		return "kernels, microcode and boot loaders stay installed", ""
	}
	if isOneWay(one) {
		return oneWay, ""
	}
	recipeName := recipe.OfPackage(name)
	from, to := recipe.SeriesStep(recipeName, one.From, one.To)
	step := fmt.Sprintf("the step from series %s to %s may change a daemon's data for good", from, to)
	ofDaemon := func(f apt.PackageFile) bool {
		return serviceFile.MatchString(f.Path) || programs[f.Place] || programs["/usr"+f.Place]
	}
	switch {
	case recipeName != "" && system.IsNew(one):
		return "a new server may hold data", ""
	case from == to:
		return "", ""
	case recipeName != "":
		return step, ""
	case slices.ContainsFunc(files, ofDaemon):
		return "", step + "; if it does not, list the package under undo-any-series in host.yaml"
	}
	return "", ""
}

const oneWay = "an older release may refuse the data that this one has opened"

func isOneWay(one model.PackageChange) bool {
	return oneWayServer.MatchString(system.BareName(one.Name)) && isNewRelease(one)
}

// isNewRelease reports whether a change brings another release, and not only another build.
func isNewRelease(one model.PackageChange) bool {
	from, _, _ := strings.Cut(one.From, "-")
	to, _, _ := strings.Cut(one.To, "-")
	return from != to
}

// markExtensions makes the new releases of a database's extensions stay, unless they are suspects. No probe shows that a
// database refers to a library that is gone. The extensions that are built with a server follow its series.
func (k Kept) markExtensions(c system.Config, now database) {
	servers := map[string]bool{}
	for _, one := range k.Packages {
		if recipe.OfPackage(one.Name) != "" {
			servers[now.source(one.Name)] = true
		}
	}
	for _, one := range k.going() {
		allowed := slices.Contains(k.Choice.Round.Only, one.Name) || system.MatchesPackage(c.UndoAnySeries, system.BareName(one.Name))
		if allowed || servers[now.source(one.Name)] || !isNewRelease(one.PackageChange) || !now.finished(one.Name) {
			continue
		}
		if slices.ContainsFunc(now.files(one.Name), func(f apt.PackageFile) bool { return system.IsExtension(f.Path) }) {
			one.Stays = "a database may already use this release of its extension; if none does, list it under undo-any-series in host.yaml"
		}
	}
}

// applyDoubts makes the secured packages stay that root has excluded, or not allowed to leave their series. markTied must follow.
func (k Kept) applyDoubts(c system.Config) {
	for i, one := range k.Packages {
		switch {
		case !one.Secured:
		case isOneWay(one.PackageChange): // an earlier release has secured it
			k.Packages[i].Stays = oneWay
		case system.MatchesPackage(c.UndoExclude, one.Name):
			k.Packages[i].Stays = "listed under undo-exclude in host.yaml"
		case system.MatchesPackage(c.UndoAnySeries, system.BareName(one.Name)):
			k.Packages[i].Stays = ""
		default:
			k.Packages[i].Stays = one.Doubt
		}
	}
}

// runningPrograms returns the files that the host's processes run, with scripts and jars, and the files in more.
func runningPrograms(more []string) map[string]bool {
	paths := slices.Clone(more)
	for _, pid := range slices.DeleteFunc(proc.All(), proc.InContainer) {
		for _, use := range proc.Code(pid) {
			if use.Kind != proc.Mapped {
				paths = append(paths, use.Path)
			}
		}
	}
	all := map[string]bool{}
	for _, path := range paths {
		if real, err := filepath.EvalSymlinks(path); err == nil && !disk.Exists(real+"/") {
			all[real] = true
		}
	}
	return all
}
