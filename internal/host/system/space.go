package system

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/model"
)

const spareSpace = 64 << 20

// checkSpace returns an error if the updates may not fit on the disk. It allows for dpkg keeping the old
// files of one package at a time.
func (p Patch) checkSpace(ctx context.Context, c Config, changes []model.PackageChange) error {
	args := append(p.aptOptions(), "show")
	adds := map[string]bool{}
	for _, one := range changes {
		args = append(args, one.Name+"="+one.To)
		adds[bareName(one.Name)] = isNew(one)
	}
	out, err := run(ctx, "apt-cache", args...)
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
	if err := checkFree("/usr", added+largest+spareSpace, "free some space"); err != nil || !HasKernel(changes) {
		return err
	}
	freed, err := p.prunedSize(ctx, c)
	if err != nil {
		return err
	}
	// Allow for two initrd images, because update-initramfs writes the new one beside the old one.
	return checkFree("/boot", largestFile("/boot/vmlinuz-*")+2*largestFile("/boot/initrd.img-*")-freed,
		"remove old kernels with `apt-get autoremove`; with `remove-old-kernels: true` in "+ConfigFile+" a patch does that")
}

func largestFile(pattern string) (size int64) {
	files, _ := filepath.Glob(pattern)
	for _, file := range files {
		if info, err := os.Stat(file); err == nil {
			size = max(size, info.Size())
		}
	}
	return size
}

func checkFree(dir string, needed int64, remedy string) error {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return fmt.Errorf("find the free space of %s: %w", dir, err)
	}
	if free := int64(fs.Bavail) * int64(fs.Bsize); free < needed {
		return fmt.Errorf("the updates need %d MiB in %s, but only %d MiB are free: %s", needed>>20+1, dir, free>>20, remedy)
	}
	return nil
}
