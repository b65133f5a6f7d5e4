package binary

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"github.com/theseusd/theseus/internal/os/durable"
)

// Recovery from a failed binary writes records after the swap, when the disk may be full. Begin therefore
// allocates a spare file for each record. The names start with "part-", so that every release's Sweep removes
// them.

// spareSize is one block, and more than any of these records takes.
const spareSize = 4096

func (r Attempts) spare(kind string) string { return r.files.Path("part-spare-" + kind) }

// Spares returns the paths of the spare files, which must stay while an attempt is open.
func (r Attempts) Spares() []string {
	return []string{r.spare("ends"), r.spare("verdict"), r.spare("beat"), r.spare("stopped")}
}

// allocateSpares creates the spare files. It need not sync them, because the file system reserves the blocks
// when they are written.
func (r Attempts) allocateSpares() error {
	for _, path := range r.Spares() {
		if err := overwrite(path, os.O_CREATE, bytes.Repeat([]byte(" "), spareSize), false); err != nil {
			return fmt.Errorf("reserve disk space for the records of an attempt: %w", err)
		}
	}
	return nil
}

func (r Attempts) removeSpares() error {
	var errs []error
	for _, path := range r.Spares() {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// write replaces a record. On a full disk it reuses allocated blocks: the first time, it writes to the spare
// file and renames it; later, it overwrites the record in place.
func (r Attempts) write(kind string, record any) error {
	full := r.files.Write(kind, record)
	if !errors.Is(full, syscall.ENOSPC) && !errors.Is(full, syscall.EDQUOT) {
		return full
	}
	raw, err := json.Marshal(record)
	if err != nil {
		return err
	}
	err = overwrite(r.spare(kind), 0, raw, true)
	if errors.Is(err, fs.ErrNotExist) {
		err = overwrite(r.files.Path(kind), 0, raw, true)
	} else if err == nil {
		err = durable.Rename(r.spare(kind), r.files.Path(kind))
	}
	if err != nil {
		return full // report the original error, not the fallback's
	}
	return nil
}

// overwrite replaces the content of a file with a single write, padded with blanks. It does not
// truncate, which would release the blocks.
func overwrite(path string, flags int, raw []byte, sync bool) error {
	f, err := os.OpenFile(path, os.O_WRONLY|syscall.O_NOFOLLOW|flags, 0o600)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		_, err = f.Write(append(raw, bytes.Repeat([]byte(" "), max(0, int(info.Size())-len(raw)))...))
	}
	if err == nil && sync {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
