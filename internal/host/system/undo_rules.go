package system

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/theseusd/theseus/internal/host/proc"
	"github.com/theseusd/theseus/internal/host/repack"
	"github.com/theseusd/theseus/internal/service/recipes"
	"github.com/theseusd/theseus/model"
)

var (
	// bootPackage matches, beside the kernels and the microcode, the packages whose effect only a boot would show.
	bootPackage = regexp.MustCompile(`^(linux-headers-|grub2?-|shim(-|$)|systemd-boot)`)
	serviceFile = regexp.MustCompile(`/systemd/system/[^/]+\.service$|^/etc/init\.d/.`)
)

// whyUnsafe returns why the undo of a change is not known to be safe, or "". files are those of the installed package.
// It returns a doubt instead if root may allow the undo.
func whyUnsafe(one model.PackageChange, files []repack.File, programs map[string]bool) (why, doubt string) {
	name := bareName(one.Name)
	for _, pattern := range []*regexp.Regexp{kernelPackage, versionedKernel, microcodePackage, bootPackage} {
		if pattern.MatchString(name) {
			return "kernels, microcode and boot loaders stay installed", ""
		}
	}
	recipe := recipes.OfPackage(name)
	from, to := recipes.SeriesStep(recipe, one.From, one.To)
	step := fmt.Sprintf("the step from series %s to %s may change a daemon's data for good", from, to)
	ofDaemon := func(f repack.File) bool {
		return serviceFile.MatchString(f.Path) || programs[f.Place] || programs["/usr"+f.Place]
	}
	switch {
	case recipe != "" && isNew(one):
		return "a new server may hold data", ""
	case from == to:
		return "", ""
	case recipe != "":
		return step, ""
	case slices.ContainsFunc(files, ofDaemon):
		return "", step + "; if it does not, list the package under undo-any-series in host.yaml"
	}
	return "", ""
}

// applyDoubts makes the secured packages stay whose series root has not allowed to go back. markTied must follow.
func (k Kept) applyDoubts(c Config) {
	for i, one := range k.Packages {
		switch {
		case !one.Secured:
		case matchesPackage(c.UndoAnySeries, bareName(one.Name)):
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
		if real, err := filepath.EvalSymlinks(path); err == nil && !exists(real+"/") {
			all[real] = true
		}
	}
	return all
}
