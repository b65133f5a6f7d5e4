package patch

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// KernelPackage matches the packages that hold a kernel's image or its debug symbols, or only depend on one.
var KernelPackage = lazyregexp.New(`^(linux-image-.*|(proxmox|pve)-kernel-\d.*|raspberrypi-kernel|` +
	`kernel[\d.]*(-(uek|uek64k|rt|16k|64k|ml|lt|plus|debug))*(-core|-uki-virt)?)$`)

// IsKernel reports whether a package holds a kernel's image, or only depends on one.
func IsKernel(name string) bool {
	return KernelPackage.MatchString(name) && !strings.Contains(name, "-dbg")
}

// IsKernelName reports whether a name is the kernel's plain one, which stands for all its flavours.
func IsKernelName(name string) bool { return name == "linux" || name == "kernel" }

// kernelName returns the name that advisories have for the kernel in an image: kernel for rpms, and linux for debs.
func kernelName(image string) string {
	if strings.HasPrefix(image, "kernel") {
		return "kernel"
	}
	return "linux"
}

// KernelSources returns the sources of the images among binaries, sorted, if name is the kernel's plain name. A flavour has a
// source of its own, such as linux-aws, while the source linux gives that host only headers and tools.
func KernelSources(name string, sources map[string]string) []string {
	if !IsKernelName(name) {
		return nil
	}
	var found []string
	for binary := range sources {
		if IsKernel(bare(binary)) && kernelName(binary) == name {
			found = append(found, SourceOf(binary, sources))
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// NamesKernelOf reports whether name is the kernel's plain name, and one of the binaries an image.
func NamesKernelOf(name string, binaries []string) bool {
	return slices.ContainsFunc(binaries, func(binary string) bool { return IsKernel(bare(binary)) && kernelName(binary) == name })
}

// WithFlavours returns list with a copy of each entry for the kernel's plain name, for each other source of an image.
func WithFlavours(list []model.PackageVersion, sources map[string]string) []model.PackageVersion {
	all := slices.Clip(list)
	for _, entry := range list {
		for _, source := range KernelSources(entry.Package, sources) {
			if source != entry.Package {
				all = append(all, model.PackageVersion{Package: source, Source: source, Version: entry.Version})
			}
		}
	}
	return all
}

// otherLinux matches the sources that are named like a flavour, and build no kernel.
var otherLinux = lazyregexp.New(`^linux-(firmware|base|atm|ftpd|igd|minidisc|show-player|apfs|entra)\b`)

// WithFlavour is WithFlavours for one source whose binaries are unknown, so that its name must decide.
func WithFlavour(list []model.PackageVersion, source string) []model.PackageVersion {
	isFlavour := strings.HasPrefix(source, "linux-") && !otherLinux.MatchString(source)
	if !isFlavour && !strings.HasPrefix(source, "proxmox-kernel-") {
		return list
	}
	return WithFlavours(list, map[string]string{"linux-image-any": source})
}
