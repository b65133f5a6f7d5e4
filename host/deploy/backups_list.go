package deploy

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
)

// ListBackups returns the backups that Theseus has made of a service, oldest first. It needs no root.
func ListBackups(service records.Service) (all []model.StoredBackup, err error) {
	s := store{service}
	entries, err := os.ReadDir(s.Backups())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if !ownName.MatchString(e.Name()) {
			continue
		}
		r, err := disk.ReadOptional[BackupRecord](s.record(e.Name()))
		if err != nil {
			return nil, err
		}
		if r.Time.IsZero() {
			r.Time, _ = time.Parse(nameLayout, e.Name()[:len(nameLayout)]) // a name with no date has the zero time
		}
		all = append(all, model.StoredBackup{Path: s.dir(e.Name()), Time: r.Time, Reason: r.Reason, Size: r.Size,
			Version: r.Version, Target: r.Target, Cluster: r.Cluster, OneWay: r.OneWay,
			Partial: disk.Exists(s.partial(e.Name()))})
	}
	slices.SortStableFunc(all, func(a, b model.StoredBackup) int { return a.Time.Compare(b.Time) })
	return all, nil
}

// NewestBackup returns when the newest backup that meets a package's requirement was written, or the zero time. It needs no
// root. Earlier releases kept failed backups, so their directories count only if succeeded has them.
func NewestBackup(service records.Service, succeeded []string) (last time.Time, err error) {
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
	if r, err := disk.ReadJSON[BackupRecord](s.record(name)); err == nil {
		return r.Reason != model.BackupForRollback
	}
	return slices.Contains(succeeded, s.dir(name))
}
