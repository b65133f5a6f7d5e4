package apt

import (
	"context"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
)

// SpareSpace is the number of bytes that a patch leaves free.
const SpareSpace = 64 << 20

// CheckSpace returns an error if the updates may not fit on the disk. It allows for dpkg keeping the old
// files of one package at a time.
func CheckSpace(ctx context.Context, p pkgmgr.Patch, c system.Config, changes []model.PackageChange) error {
	args := append(Options(p), "show")
	adds := map[string]bool{}
	for _, one := range changes {
		args = append(args, one.Name+"="+one.To)
		adds[system.BareName(one.Name)] = system.IsNew(one)
	}
	out, err := pkgmgr.Run(ctx, "apt-cache", args...)
	if err != nil {
		return err
	}
	var name string
	var added, largest int64
	for line := range strings.Lines(out) {
		switch field, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": "); field {
		case "Package":
			name = value
		case "Installed-Size":
			kib, _ := strconv.ParseInt(value, 10, 64) // an invalid size counts as 0, as it does in apt
			largest = max(largest, kib<<10)
			if adds[name] {
				added += kib << 10
			}
		}
	}
	if err := pkgmgr.CheckFree("/usr", added+largest+SpareSpace, "free some space"); err != nil || !system.HasKernel(changes) {
		return err
	}
	freed, err := prunedSize(ctx, p, c)
	if err != nil {
		return err
	}
	// Allow for two initrd images, because update-initramfs writes the new one beside the old one.
	return pkgmgr.CheckFree("/boot", disk.LargestFile("/boot/vmlinuz-*")+2*disk.LargestFile("/boot/initrd.img-*")-freed,
		"remove old kernels with `apt-get autoremove`; with `remove-old-kernels: true` in "+system.ConfigFile+" a patch does that")
}
