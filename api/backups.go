package api

import (
	"context"
	"io"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// Backups manages the backup files that the members store.
type Backups interface {
	Make(ctx context.Context, reason, by string) (model.Backup, error)
	List(ctx context.Context) (model.BackupList, error)
	Open(ctx context.Context, name string) (body io.ReadCloser, size int64, err error)
	Drop(ctx context.Context, name string) error
	Restore(ctx context.Context, body io.Reader, by string) (model.Restored, error)
}

type backupRoutes struct {
	backups Backups
	note    func(r *http.Request, class model.AuditClass, what string) error // adds an audit line
}

// backupRequest is the optional body of a request for a backup.
type backupRequest struct {
	Reason string `json:"reason"`
}

func (a *backupRoutes) list(_ http.Header, r *http.Request) (int, any, error) {
	list, err := a.backups.List(r.Context())
	return http.StatusOK, list, err
}

// create makes a backup on this member.
func (a *backupRoutes) create(_ http.Header, r *http.Request) (int, any, error) {
	var q backupRequest
	if r.ContentLength != 0 {
		if err := rest.ReadStrict(r, &q); err != nil {
			return 0, nil, err
		}
	}
	made, err := a.backups.Make(r.Context(), q.Reason, rest.User(r))
	return http.StatusCreated, made, err
}

func (a *backupRoutes) get(h http.Header, r *http.Request) (int, any, error) {
	name := r.PathValue("name")
	body, size, err := a.backups.Open(r.Context(), name)
	if err != nil {
		return 0, nil, err
	}
	if err := a.note(r, model.AuditAdmin, "fetched backup "+name); err != nil {
		body.Close()
		return 0, nil, model.Problemf(model.Unavailable, "send backup %s: the download must first be recorded in the audit trail: %w; without a quorum, copy the file from backups/ in a member's data directory", name, err)
	}
	h.Set("Content-Disposition", `attachment; filename="`+name+`"`)
	return http.StatusOK, rest.Download{Kind: "application/octet-stream", Size: size, Body: body}, nil
}

func (a *backupRoutes) drop(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.backups.Drop(r.Context(), r.PathValue("name"))
}

// restore restores the backup in the request, which is either a raw body of any content type or a file in a
// form.
func (a *backupRoutes) restore(_ http.Header, r *http.Request) (int, any, error) {
	body, err := openUpload(r)
	if err != nil {
		return 0, nil, err
	}
	restored, err := a.backups.Restore(r.Context(), body, rest.User(r))
	return http.StatusOK, restored, body.explain(err)
}
