package apt

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/kernel"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/shellword"
)

// autoremoveArgs returns apt-get's arguments for listing the unneeded packages. apt keeps the running kernel and
// the newest by its own rule. It knows neither the boot loader's default nor the exclusions.
func autoremoveArgs(p pkgmgr.Patch, c system.Config) []string {
	const keep = "APT::NeverAutoRemove::="
	args := append(Options(p), "--simulate", "autoremove")
	if release, pinned := kernel.Pinned(); pinned {
		args = append(args, "-o", keep+regexp.QuoteMeta(release))
	}
	for _, pattern := range c.Exclude {
		args = append(args, "-o", keep+"^"+strings.NewReplacer(`\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(pattern))+"$")
	}
	return args
}

// pruneScript defines the shell function prune, which removes the old kernels if c allows that.
func pruneScript(p pkgmgr.Patch, c system.Config) string {
	if !c.RemoveOldKernels {
		return "prune() { :; }\n"
	}
	return `prune() {
	unneeded=$(apt-get ` + shellword.Join(autoremoveArgs(p, c)...) + `) || finish "the search for old kernels"
	old=$(echo "$unneeded" | grep -E '^(Remv|Purg) ' | cut -d ' ' -f 2 | grep -E '` + system.VersionedKernel.String() + `') || return 0
	apt-get ` + shellword.Join(pinnedOptions(p)...) + ` --quiet --yes purge $old || finish "the removal of old kernels"
}
`
}

// prunedSize returns the space in /boot that prune frees before the installation.
func prunedSize(ctx context.Context, p pkgmgr.Patch, c system.Config) (size int64, err error) {
	if removes, err := RemovesOldKernels(ctx, c); !removes {
		return 0, err
	}
	out, err := pkgmgr.Run(ctx, "apt-get", autoremoveArgs(p, c)...)
	old := parseSimulation(out).Removed
	for _, release := range kernel.Releases() {
		if slices.ContainsFunc(old, func(name string) bool {
			return system.KernelPackage.MatchString(name) && strings.Contains(name, release)
		}) {
			size += disk.LargestFile("/boot/vmlinuz-"+release) + disk.LargestFile("/boot/initrd.img-"+release)
		}
	}
	return size, err
}
