package api

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

// backupScript is a fake Backups that returns the results set in the embedded script.
type backupScript struct{ *script }

func (s backupScript) Make(_ context.Context, reason, by string) (model.Backup, error) {
	return model.Backup{Name: "manual-1.backup", By: by, Reason: reason}, s.err
}
func (s backupScript) List(context.Context) (model.BackupList, error) {
	return model.BackupList{Backups: []model.Backup{}, Silent: []string{"m2"}}, s.err
}
func (s backupScript) Open(_ context.Context, name string) (io.ReadCloser, int64, error) {
	return io.NopCloser(strings.NewReader(name)), int64(len(name)), s.err
}
func (s backupScript) Drop(context.Context, string) error { return s.err }
func (s backupScript) Restore(_ context.Context, body io.Reader, by string) (r model.Restored, err error) {
	s.got, _ = io.ReadAll(body)
	s.by = by
	return r, s.err
}

func TestBackups_Lifecycle(t *testing.T) {
	m := readyMember(t)
	for _, body := range []string{"", `{"reason":"before the move"}`} {
		if got := m.want(t, "POST", "/api/v3/backups", body, 201, "").Body.String(); !strings.Contains(got, `"by":"admin"`) {
			t.Errorf("made %s", got)
		}
	}
	m.want(t, "POST", "/api/v3/backups", `{"why":"x"}`, 400, "")
	if got := m.want(t, "GET", "/api/v3/backups", "", 200, "").Body.String(); !strings.Contains(got, `"silent":["m2"]`) {
		t.Errorf("listed %s", got)
	}
	got := m.do("GET", "/api/v3/backups/manual-1.backup", "")
	if got.Code != 200 || got.Body.String() != "manual-1.backup" || got.Header().Get("Content-Length") != "15" || got.Header().Get("Content-Type") != "application/octet-stream" {
		t.Errorf("sent %q with %v", got.Body.String(), got.Header())
	}
	m.want(t, "DELETE", "/api/v3/backups/manual-1.backup", "", 200, "")
	m.want(t, "POST", "/api/v3/backups/restore", "the bytes", 200, "")
	if string(m.upgrader.got) != "the bytes" || m.upgrader.by != "admin" {
		t.Errorf("restored %q by %q", m.upgrader.got, m.upgrader.by)
	}
	m.upgrader.err = model.Problemf(model.Conflict, "in use")
	m.want(t, "POST", "/api/v3/backups/restore", "the bytes", 409, "")
}

func TestBackups_AuditedBeforeDownload(t *testing.T) {
	m := readyMember(t)
	m.cluster.refuse = model.Problemf(model.Unavailable, "no leader")
	if got := m.want(t, "GET", "/api/v3/backups/manual-1.backup", "", 503, "").Body.String(); !strings.Contains(got, "no leader") {
		t.Errorf("response while the audit trail is unwritable: %s", got)
	}
	m.cluster.refuse = nil
	if got := m.do("GET", "/api/v3/backups/manual-1.backup", ""); got.Code != 200 {
		t.Errorf("%d %s", got.Code, got.Body)
	}
	if acts := m.acts(t, ""); len(acts) != 1 || acts[0].What != "fetched backup manual-1.backup" || acts[0].By != "admin" {
		t.Errorf("the trail is %+v", acts)
	}
}
