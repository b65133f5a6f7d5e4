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

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/host/pkgmgr"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/model"
)

// checkFileSystems returns an error if the files of the downloaded debs do not fit where they go, as on a separate /opt.
// apt's index, which CheckSpace reads, has only their total size.
func checkFileSystems(ctx context.Context, p pkgmgr.Patch, changes []model.PackageChange) error {
	offered, err := binaries(ctx, p, system.NamesOf(changes)...)
	if err != nil {
		return err
	}
	d := demand{mounts: map[string]string{"/": "/"}, growth: map[string]int64{}, backups: map[string]int64{}}
	for _, one := range changes {
		b, _ := findBinary(offered, one.Name, one.To)
		if file := ownDeb(p, b); file != "" { // apt leaves a deb on a CD in place
			if err := scanDeb(ctx, file, d.add); err != nil {
				return fmt.Errorf("list the files of %s: %w", one.Name, err)
			}
		}
	}
	for _, mount := range slices.Sorted(maps.Keys(d.growth)) {
		if err := pkgmgr.CheckFree(mount, d.growth[mount]+d.backups[mount], "free some space"); err != nil {
			return err
		}
	}
	return nil
}

// demand holds the bytes that debs need, by mount point.
type demand struct {
	growth  map[string]int64
	backups map[string]int64  // dpkg keeps the old files of one package at a time
	mounts  map[string]string // caches mountOf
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
