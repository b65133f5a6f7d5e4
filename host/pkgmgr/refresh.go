package pkgmgr

import (
	"context"
	"encoding/json"
	"errors"
	"hash/crc32"
	"os"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/durable"
)

const refreshFile = system.PatchDir + "/refresh.json"

// Refreshes records Theseus's own refreshes of the package lists.
type Refreshes struct {
	Succeeded time.Time `json:",omitzero"`
	Failed    time.Time `json:",omitzero"` // a success clears Failed and Error
	Error     string    `json:",omitempty"`
}

// LastRefreshes returns the host's record. One that is damaged, or dated by a clock that was ahead, counts as empty.
func LastRefreshes() (r Refreshes) {
	if json.Unmarshal([]byte(disk.ReadText(refreshFile)), &r) != nil || Later(r.Succeeded, r.Failed).After(time.Now()) {
		return Refreshes{}
	}
	return r
}

// RefreshKey changes whenever the result of LastRefreshes may have changed.
func RefreshKey() string { return disk.FilesKey(refreshFile) }

func (r Refreshes) save() error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return durable.WriteBytes(refreshFile, 0o644, text)
}

// Due reports whether the host's own time of day has come since the last success. A failure is retried after an hour.
func (r Refreshes) Due(now time.Time) bool {
	name, _ := os.Hostname() // it tells clones with one machine ID apart
	offset := time.Duration(crc32.ChecksumIEEE([]byte(disk.ReadText("/etc/machine-id")+name))%(24*60)) * time.Minute
	slot := now.Add(-offset).Truncate(24 * time.Hour).Add(offset)
	if !r.Failed.IsZero() {
		return now.Sub(r.Failed) >= time.Hour
	}
	return r.Succeeded.Before(slot)
}

// ErrListsInUse is the error of a refresh that has given way to another program.
var ErrListsInUse = errors.New("the package lists are in use")

// RefreshLists refreshes the package lists, and records the success or failure.
func RefreshLists(ctx context.Context, m Manager) error { return NoteRefresh(ctx, m.Refresh(ctx)) }

// NoteRefresh records the result of a refresh. One that is canceled or gives way stays due.
func NoteRefresh(ctx context.Context, err error) error {
	switch {
	case err == nil:
		return Refreshes{Succeeded: time.Now()}.save()
	case errors.Is(err, ErrListsInUse), errors.Is(ctx.Err(), context.Canceled):
		return nil
	}
	return Refreshes{Succeeded: LastRefreshes().Succeeded, Failed: time.Now(), Error: err.Error()}.save()
}

// ListsRefreshed returns the last time at which the package lists are known to have been current, or the zero time.
func ListsRefreshed(m Manager) time.Time {
	return Later(LastRefreshes().Succeeded, m.ListsDate()).UTC()
}

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
