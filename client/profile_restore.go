package client

import (
	"context"
	"io"
	"net/http"
	"net/url"

	"github.com/theseusd/theseus/model"
)

// ProfileRestoreOptions selects the profiles to restore, and the backup: either Stored or File.
type ProfileRestoreOptions struct {
	Profiles []string
	Stored   string    // name of a backup that the members store
	File     io.Reader // a backup of Size bytes
	Size     int64
	DryRun   bool // only report what would change
	Force    bool // accept a backup whose profiles have been through different migrations
}

// RestoreProfiles creates or replaces individual profiles in a running cluster from a backup. It restores
// either all of them or none. The member verifies the whole backup first.
func (c *Client) RestoreProfiles(ctx context.Context, o ProfileRestoreOptions) (r model.ProfileRestore, err error) {
	req := request{method: http.MethodPost, within: backupTimeout}
	if o.File != nil {
		req = uploadRequest(o.File, o.Size)
	}
	req.path, req.query = "backups/restore/profiles", url.Values{"profile": o.Profiles}
	if o.Stored != "" {
		req.query.Set("backup", o.Stored)
	}
	if o.DryRun {
		req.query.Set("dry-run", "true")
	}
	if o.Force {
		req.query.Set("force", "true")
	}
	err = c.call(ctx, req, &r)
	return r, err
}
