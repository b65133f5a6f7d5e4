package backups

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/model"
)

// Newest returns when the newest backup that meets a package's requirement was written, or the zero time. It needs no
// root. Earlier releases kept failed backups, so their directories count only if succeeded has them.
func Newest(service records.Service, succeeded []string) (last time.Time, err error) {
	s := store{service}
	entries, err := os.ReadDir(s.Backups())
	if errors.Is(err, fs.ErrNotExist) {
		return last, nil
	}
	for _, e := range entries {
		if !s.counts(e.Name(), succeeded) {
			continue
		}
		info, err := os.Stat(s.dir(e.Name()))
		if err != nil {
			continue // a dangling link, or deleted since the listing
		}
		empty := !info.IsDir() && info.Size() == 0
		if !empty && info.ModTime().After(last) {
			last = info.ModTime()
		}
	}
	return last, err
}

func (s store) counts(name string, succeeded []string) bool {
	if !ownName.MatchString(name) {
		return !strings.HasPrefix(name, ".") // an operator's
	}
	if r, err := disk.ReadJSON[Record](s.record(name)); err == nil {
		return r.Reason != model.BackupForRollback
	}
	return slices.Contains(succeeded, s.dir(name))
}
