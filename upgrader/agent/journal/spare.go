package journal

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/durable"
)

// An undo needs its journals even on a full disk. The space that the root helper frees may not help, since ext4
// gives its last blocks only to root. So a journal can take the blocks of a spare file.

const (
	spareName = ".journal-spare-"
	spareSize = 256 << 10
	spares    = 8 // one for each journal that is written, and one to exchange
)

// KeepSpares creates the spare files that are missing.
func (d Dir) KeepSpares() error {
	for i := range spares {
		if file := filepath.Join(string(d), fmt.Sprint(spareName, i)); !hasSpareSize(file) {
			if err := os.WriteFile(file, make([]byte, spareSize), 0o600); err != nil {
				return err
			}
		}
	}
	return nil
}

func hasSpareSize(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.Size() == spareSize
}

// spareMu keeps two journals from taking the same spare file.
var spareMu sync.Mutex

// writeInSpare replaces a journal atomically, without new blocks. It pads the JSON with spaces.
func writeInSpare(file string, raw []byte) error {
	spareMu.Lock()
	defer spareMu.Unlock()
	spare := findSpare(filepath.Dir(file))
	if spare == "" || len(raw) > spareSize {
		return unix.ENOSPC
	}
	f, err := os.OpenFile(spare, os.O_WRONLY|os.O_SYNC, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.Write(append(raw, bytes.Repeat([]byte(" "), spareSize-len(raw))...)); err != nil {
		return err
	}
	if !hasSpareSize(file) {
		return durable.Rename(spare, file)
	}
	if err := unix.Renameat2(unix.AT_FDCWD, spare, unix.AT_FDCWD, file, unix.RENAME_EXCHANGE); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(file))
}

// findSpare returns a spare file in dir, or "".
func findSpare(dir string) string {
	for i := range spares {
		if file := filepath.Join(dir, fmt.Sprint(spareName, i)); hasSpareSize(file) {
			return file
		}
	}
	return ""
}
