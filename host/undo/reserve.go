package undo

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/durable"
)

// An update may fill the disk, as with its log. So the last installation keeps two files that only hold space.

const (
	keptReserve = "/reserve"
	// recordsReserve is for the journals and the store of theseusd, which must notice the failure and stop the service.
	recordsReserve = keptReserve + "/records"
	recordsSpace   = 32 << 20
	// dpkgReserve is for the reinstallation: dpkgSpace, and the size of the largest package.
	dpkgReserve = keptReserve + "/dpkg"
	dpkgSpace   = 32 << 20

	// reserveStep is freed at a time, since the update may take that too. A segment of the store's log fits in it.
	reserveStep = 8 << 20
)

// The lines before and after a reinstallation. A further round may need the space again.
const (
	freeReserveScript  = `reserved=$(wc -c <` + KeptDir + dpkgReserve + `); rm -f ` + KeptDir + dpkgReserve
	renewReserveScript = `fallocate --length $((${reserved:-0} * 3 / 4)) ` + KeptDir + dpkgReserve + ` || rm -f ` + KeptDir + dpkgReserve
)

// reserves returns the size of each file. size returns the installed size of an old version.
func (k Kept) reserves(size func(*keptPackage) int64) map[string]int64 {
	var largest int64
	for _, one := range k.updates() {
		largest = max(largest, size(one))
	}
	return map[string]int64{recordsReserve: recordsSpace, dpkgReserve: dpkgSpace + largest}
}

func (k Kept) reserve(dir string, size func(*keptPackage) int64) error {
	if k.Run == "" || len(k.going()) == 0 {
		return nil
	}
	for name, bytes := range k.reserves(size) {
		if err := allocate(dir+name, bytes); err != nil {
			return fmt.Errorf("reserve the space for an undo: %w", err)
		}
	}
	return nil
}

func allocate(file string, size int64) error {
	return durable.Create(file, 0o600, func(w io.Writer) error {
		err := unix.Fallocate(int(w.(*os.File).Fd()), 0, 0, size)
		if errors.Is(err, errors.ErrUnsupported) {
			_, err = io.CopyN(w, rand.Reader, size) // the file system may compress
		}
		return err
	})
}

// FreeForRecords frees some space for theseusd if the disk is full.
func FreeForRecords() { freeIfFull(recordsReserve) }

// FreeForPlan frees some space for Resolve if the disk is full.
func FreeForPlan() { freeIfFull(dpkgReserve) }

func freeIfFull(reserve string) {
	info, err := os.Stat(KeptDir + reserve)
	var fs unix.Statfs_t
	if err != nil || info.Size() == 0 || unix.Statfs(system.PatchDir, &fs) != nil {
		return
	}
	if int64(fs.Bavail)*int64(fs.Bsize) <= reserveStep/2 {
		os.Truncate(KeptDir+reserve, max(0, info.Size()-reserveStep)) // the write that needs the space reports its lack
	}
}

// reserveServes reports whether the reinstallation has reserved space on the file system of dir.
func reserveServes(dir string) bool {
	var own, other unix.Stat_t
	return unix.Stat(KeptDir+dpkgReserve, &own) == nil && unix.Stat(dir, &other) == nil && own.Dev == other.Dev && own.Size > 0
}
