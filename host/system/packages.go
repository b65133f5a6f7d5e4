package system

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// VersionedKernel matches a package that belongs to one release of the kernel. grep -E reads it too.
var VersionedKernel = lazyregexp.New(`^(linux|proxmox|pve)-[a-z0-9.-]*-[0-9]+\.[0-9]+\.[0-9]+`)

var (
	KernelPackage    = patch.KernelPackage
	MicrocodePackage = lazyregexp.New(`^(intel-microcode|amd64-microcode|microcode_ctl|amd-ucode-firmware)$`)
)

// HasKernel reports whether changes include a kernel.
func HasKernel(changes []model.PackageChange) bool {
	return slices.ContainsFunc(changes, func(p model.PackageChange) bool { return IsKernel(p.Name) })
}

// IsKernel reports whether a package holds a kernel's image, or only depends on one.
func IsKernel(name string) bool { return patch.IsKernel(name) }

// ByName orders changes by the names of their packages.
func ByName(a, b model.PackageChange) int { return strings.Compare(a.Name, b.Name) }

// IsNew reports whether a change adds a package.
func IsNew(one model.PackageChange) bool { return one.From == "" }

// BareName returns a package's name without ":architecture".
func BareName(name string) string {
	name, _, _ = strings.Cut(name, ":")
	return name
}

// IsRemoval reports whether a change removes a package.
func IsRemoval(one model.PackageChange) bool { return one.To == model.PackageRemoved }

// NamesOf returns the names of the packages in changes.
func NamesOf(changes []model.PackageChange) (names []string) {
	for _, one := range changes {
		names = append(names, one.Name)
	}
	return names
}

// bootPackage matches, beside the kernels and the microcode, the packages whose effect only a boot would show.
var bootPackage = lazyregexp.New(`^(linux-headers-|grub2?-|shim(-|$)|systemd-boot)`)

// IsBooted reports whether a package belongs to a kernel, to microcode or to a boot loader.
func IsBooted(name string) bool {
	patterns := []*lazyregexp.Regexp{KernelPackage, VersionedKernel, MicrocodePackage, bootPackage}
	return slices.ContainsFunc(patterns, func(p *lazyregexp.Regexp) bool { return p.MatchString(BareName(name)) })
}
