package apt

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// checkFileSystems returns an error if the files of the downloaded debs do not fit where they go, as on a separate /opt.
// apt's index, which CheckSpace reads, has only their total size.
func checkFileSystems(ctx context.Context, p pkgmgr.Patch, changes []model.PackageChange) error {
	offered, err := binaries(ctx, p, system.NamesOf(changes)...)
	if err != nil {
		return err
	}
	var debs []binary
	for _, one := range changes {
		b, _ := findBinary(offered, one.Name, one.To)
		debs = append(debs, b)
	}
	if fitAnywhere(ctx, p, debs) {
		return nil
	}
	d := newDemand()
	for _, b := range debs {
		if err := d.addDeb(ctx, p, b); err != nil {
			return err
		}
	}
	for _, mount := range slices.Sorted(maps.Keys(d.growth)) {
		if err := pkgmgr.CheckFree(mount, d.growth[mount]+d.backups[mount], "free some space"); err != nil {
			return err
		}
	}
	return nil
}

// fitAnywhere reports whether each file system that may get files has room for all debs twice. They then need not be unpacked,
// which takes longer than all other checks together.
func fitAnywhere(ctx context.Context, p pkgmgr.Patch, debs []binary) bool {
	var total int64
	unsized := newDemand()
	for _, b := range debs {
		if b.unpacked >= b.size/2 && b.unpacked > 0 { // a vendor's script may have left the field out, or made it up
			total += b.unpacked
		} else if unsized.addDeb(ctx, p, b) != nil {
			return false
		}
	}
	for mount, growth := range unsized.growth {
		total += growth + unsized.backups[mount]
	}
	mounts, err := procfs.GetMounts()
	if err != nil {
		return false
	}
	return !slices.ContainsFunc(mounts, func(m *procfs.MountInfo) bool {
		if takesNoPackages.MatchString(m.MountPoint) {
			return false
		}
		return !localType.MatchString(m.FSType) || pkgmgr.CheckFree(m.MountPoint, 2*total, "") != nil
	})
}

var (
	takesNoPackages = lazyregexp.New(`^/(proc|sys|dev|run|snap|boot/efi|efi)(/|$)`)
	// localType matches the file systems that tell their free space without a server, which could hang.
	localType = lazyregexp.New(`^(ext[234]|xfs|btrfs|zfs|f2fs|vfat|tmpfs|overlay)$`)
)

// demand holds the bytes that debs need, by mount point.
type demand struct {
	growth  map[string]int64
	backups map[string]int64  // dpkg keeps the old files of one package at a time
	mounts  map[string]string // caches mountOf
}

func newDemand() demand {
	return demand{mounts: map[string]string{"/": "/"}, growth: map[string]int64{}, backups: map[string]int64{}}
}

func (d demand) addDeb(ctx context.Context, p pkgmgr.Patch, b binary) error {
	file := ownDeb(ctx, p, b)
	if file == "" { // apt leaves a deb on a CD in place
		return nil
	}
	if err := scanDeb(ctx, file, d.add); err != nil {
		return fmt.Errorf("list the files of %s: %w", b.name, err)
	}
	return nil
}

// add counts the files of one deb.
func (d demand) add(files *tar.Reader) error {
	replaced := map[string]int64{}
	for {
		h, err := files.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		file := path.Join("/", h.Name)
		var old int64
		if info, err := os.Lstat(file); err == nil {
			old = min(info.Size(), h.Size)
		}
		mount := d.mountOf(path.Dir(file))
		replaced[mount] += old
		d.growth[mount] += h.Size - old
		d.backups[mount] = max(d.backups[mount], replaced[mount])
	}
}

// mountOf returns the top directory of the file system that holds dir, or will hold it.
func (d demand) mountOf(dir string) string {
	if mount, known := d.mounts[dir]; known {
		return mount
	}
	switch real, err := filepath.EvalSymlinks(dir); {
	case err == nil && real != dir:
		d.mounts[dir] = d.mountOf(real)
	case isMountPoint(dir):
		d.mounts[dir] = dir
	default:
		d.mounts[dir] = d.mountOf(path.Dir(dir))
	}
	return d.mounts[dir]
}

func isMountPoint(dir string) bool {
	var own, parent unix.Stat_t
	return unix.Stat(dir, &own) == nil && unix.Stat(path.Dir(dir), &parent) == nil && own.Dev != parent.Dev
}
