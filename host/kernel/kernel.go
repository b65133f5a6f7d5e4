// Package kernel finds out which kernel a host boots next, and whether the host needs and allows a reboot.
package kernel

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/rpm"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// RebootFor returns why the host will need a reboot once changes are installed, or "".
func RebootFor(changes []model.PackageChange) string {
	if system.HasKernel(changes) && currentKernels("").pin == "" {
		return "a new kernel"
	}
	if slices.ContainsFunc(changes, func(p model.PackageChange) bool { return system.MicrocodePackage.MatchString(p.Name) }) {
		return "new microcode"
	}
	return ""
}

// Next reports whether the host boots another kernel or microcode once pending is installed, and whether
// another build has taken the place of the running kernel by then.
func Next(pending []model.PackageChange) (changes, replaced bool) {
	k := currentKernels("")
	namesakes := lists.Without(pending, func(p model.PackageChange) bool { return !strings.Contains(p.Name, k.running) })
	replaced = system.HasKernel(namesakes) || disk.ChangedAfter(k.image(k.running), BootTime())
	return replaced || k.newer(k.next) || RebootFor(pending) != "", replaced
}

// Unbooted returns those of the installed packages that may belong to a newer kernel than the running one.
func Unbooted(packages []string) []string {
	k := currentKernels("")
	replaced := disk.ChangedAfter(k.image(k.running), BootTime())
	if !replaced && !k.newer(k.newest) {
		return nil
	}
	return lists.Without(packages, func(name string) bool {
		ofKernel := system.IsKernel(name) || system.VersionedKernel.MatchString(name) || strings.HasPrefix(name, "kernel-modules")
		return !ofKernel || !replaced && strings.Contains(name, k.running)
	})
}

// Releases returns the releases of the installed kernels.
func Releases() []string { return currentKernels("").installed }

// Pinned returns the kernel that should boot next, and whether a setting fixes it.
func Pinned() (release string, pinned bool) {
	k := currentKernels("")
	return k.next, k.pin != ""
}

// OnTrial reports whether a trial boot has set a kernel to fall back to.
func OnTrial() bool { return currentKernels("").trial.Fallback != "" }

// kernels describes the kernels of the host below root by their releases.
type kernels struct {
	root      string
	installed []string
	running   string
	newest    string // of the running kernel's flavour
	next      string // the kernel that should boot next
	pin       string // the file that fixes next; "" if the host follows its newest kernel
	trial     boot.Status
}

func currentKernels(root string) kernels { return readKernels(root, system.CurrentBoot(root).Kernel) }

func readKernels(root, running string) kernels {
	k := kernels{root: root, running: running, newest: running}
	images, _ := filepath.Glob(k.image("[1-9]*"))
	for _, image := range images {
		release := strings.TrimPrefix(filepath.Base(image), "vmlinuz-")
		k.installed = append(k.installed, release)
		if newerKernel(release, k.newest) {
			k.newest = release
		}
	}
	chosen, file := chosenKernel(root, k.installed)
	k.next = cmp.Or(chosen, k.newest)
	if chosen != k.newest || !followsUpdates(root, file) {
		k.pin = file
	}
	if root == "" {
		loader, _ := boot.Read(system.CurrentBoot("")) // a damaged pin bars every run
		k.trial = loader.Status
	}
	if k.trial.Stage == boot.Failed {
		k.next = k.trial.Fallback
	}
	if c, _ := system.ParseConfig([]byte(disk.ReadText(root + system.ConfigFile))); c.KernelPinned { // a mistake in the file bars every run
		k.next = cmp.Or(chosen, running)
		k.pin = system.ConfigFile
	}
	return k
}

func (k kernels) image(release string) string { return k.root + "/boot/vmlinuz-" + release }

func (k kernels) newer(release string) bool { return newerKernel(release, k.running) }

// Missed describes a newer kernel that was ready before this boot and did not boot, although no pin explains that.
// It returns "" if there is none. Another reboot would not help, so NeedsReboot does not ask for one.
func Missed(root string) string { return currentKernels(root).missed(BootTime()) }

func (k kernels) missed(booted time.Time) string {
	if k.trial.HoldsBack() {
		return ""
	}
	if !k.newer(k.next) || disk.ChangedAfter(k.image(k.next), booted) || disk.ChangedAfter(k.root+grubDir(k.root)+"/grub.cfg", booted) {
		return ""
	}
	return fmt.Sprintf("the host booted kernel %s although %s was installed: check the boot loader, "+
		"or set `kernel-pinned: true` in %s if that is intended", k.running, k.next, system.ConfigFile)
}

// Warnings reports a newer kernel that the host below root does not boot.
func Warnings(root string) []string {
	k := currentKernels(root)
	if k.trial.HoldsBack() {
		return []string{k.trial.Note()}
	}
	if missed := k.missed(BootTime()); missed != "" {
		return []string{missed}
	}
	if newerKernel(k.newest, k.next) {
		return []string{fmt.Sprintf("%s pins kernel %s, which lacks the fixes of the installed kernel %s", k.pin, k.next, k.newest)}
	}
	return nil
}

// CheckInitrd returns an error if the host below root uses initrds, and the kernel that it will boot has none.
func CheckInitrd(root string) error { return currentKernels(root).checkInitrd() }

func (k kernels) checkInitrd() (err error) {
	if !disk.Exists(k.image(k.next)) {
		return nil // the kernel comes from elsewhere, as in a container
	}
	for _, style := range []struct{ file, program, remedy string }{
		{"/boot/initramfs-*.img", "/usr/bin/dracut", "dracut --force --kver"},
		{"/boot/initrd.img-*", "/usr/sbin/update-initramfs", "update-initramfs -c -k"},
	} {
		file := strings.Replace(style.file, "*", k.next, 1)
		if info, err := os.Stat(k.root + file); err == nil && info.Size() > 0 {
			return nil
		}
		if others, _ := filepath.Glob(k.root + style.file); len(others) > 0 || disk.Exists(k.root+style.program) {
			err = fmt.Errorf("kernel %s may not boot, because %s is missing or empty: check the space in /boot, and run `%s %[1]s`",
				k.next, file, style.remedy)
		}
	}
	return err
}

var (
	debianFlavour = lazyregexp.New(`-[a-zA-Z].*`)                        // as in 6.1.0-9-cloud-amd64
	redHatFlavour = lazyregexp.New(`uek|\.rt|\.elrepo|\.plus|\+[\w-]+$`) // as in 5.14.0-427.el9.x86_64+debug
)

func splitRelease(release string) (version, flavour string) {
	flavour = debianFlavour.FindString(release)
	if flavour != "" {
		return strings.TrimSuffix(release, flavour), flavour
	}
	return release, strings.Join(redHatFlavour.FindAllString(release, -1), "")
}

// newerKernel reports whether a has the flavour of b, and a later version. rpm's order suits Debian's releases too.
func newerKernel(a, b string) bool {
	versionA, flavourA := splitRelease(a)
	versionB, flavourB := splitRelease(b)
	return flavourA == flavourB && rpm.Compare(versionA, versionB) > 0
}
