package system

import (
	"context"
	"regexp"
	"slices"
	"strings"
)

// versionedKernel matches a package that belongs to one release of the kernel. grep -E reads it too.
var versionedKernel = regexp.MustCompile(`^(linux|proxmox|pve)-[a-z0-9.-]*-[0-9]+\.[0-9]+\.[0-9]+`)

// autoremoveArgs returns apt-get's arguments for listing the unneeded packages. apt keeps the running kernel and
// the newest by its own rule. It knows neither the boot loader's default nor the exclusions.
func (p Patch) autoremoveArgs(c Config) []string {
	const keep = "APT::NeverAutoRemove::="
	args := append(p.aptOptions(), "--simulate", "autoremove")
	if k := currentKernels(""); k.pin != "" {
		args = append(args, "-o", keep+regexp.QuoteMeta(k.next))
	}
	for _, pattern := range c.Exclude {
		args = append(args, "-o", keep+"^"+strings.NewReplacer(`\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(pattern))+"$")
	}
	return args
}

// pruneScript defines the shell function prune, which removes the old kernels if c allows that.
func (p Patch) pruneScript(c Config) string {
	if !c.RemoveOldKernels {
		return "prune() { :; }\n"
	}
	return `prune() {
	unneeded=$(apt-get ` + quoted(p.autoremoveArgs(c)) + `) || finish "the search for old kernels"
	old=$(echo "$unneeded" | grep -E '^(Remv|Purg) ' | cut -d ' ' -f 2 | grep -E '` + versionedKernel.String() + `') || return 0
	apt-get ` + quoted(p.pinnedOptions()) + ` --quiet --yes purge $old || finish "the removal of old kernels"
}
`
}

// prunedSize returns the space in /boot that prune frees before the installation.
func (p Patch) prunedSize(ctx context.Context, c Config) (size int64, err error) {
	if !c.RemoveOldKernels {
		return 0, nil
	}
	out, err := run(ctx, "apt-get", p.autoremoveArgs(c)...)
	old := parseSimulation(out).removed
	for _, release := range currentKernels("").installed {
		if slices.ContainsFunc(old, func(name string) bool { return kernelPackage.MatchString(name) && strings.Contains(name, release) }) {
			size += largestFile("/boot/vmlinuz-"+release) + largestFile("/boot/initrd.img-"+release)
		}
	}
	return size, err
}
