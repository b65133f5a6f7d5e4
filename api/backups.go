package api

import (
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// backupRequest is the optional body of a request for a backup.
type backupRequest struct {
	Reason string `json:"reason"`
}

func (a *API) listBackups(_ http.Header, r *http.Request) (int, any, error) {
	list, err := a.Backups.List(r.Context())
	return http.StatusOK, list, err
}

// createBackup makes a backup on this member.
func (a *API) createBackup(_ http.Header, r *http.Request) (int, any, error) {
	var q backupRequest
	if r.ContentLength != 0 {
		if err := rest.ReadStrict(r, &q); err != nil {
			return 0, nil, err
		}
	}
	made, err := a.Backups.Make(r.Context(), q.Reason, rest.User(r))
	return http.StatusCreated, made, err
}

func (a *API) getBackup(h http.Header, r *http.Request) (int, any, error) {
	name := r.PathValue("name")
	body, size, err := a.Backups.Open(r.Context(), name)
	if err != nil {
		return 0, nil, err
	}
	if err := a.access.Note(r, model.AuditAdmin, "fetched backup "+name); err != nil {
		body.Close()
		return 0, nil, model.Problemf(model.Unavailable, "send backup %s: the download must first be recorded in the audit trail: %w; without a quorum, copy the file from backups/ in a member's data directory", name, err)
	}
	h.Set("Content-Disposition", `attachment; filename="`+name+`"`)
	return http.StatusOK, rest.Download{Kind: "application/octet-stream", Size: size, Body: body}, nil
}

func (a *API) dropBackup(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.Backups.Drop(r.Context(), r.PathValue("name"))
}

// restoreBackup restores the backup in the request, which is either a raw body of any content type or a file in a
// form.
func (a *API) restoreBackup(_ http.Header, r *http.Request) (int, any, error) {
	body, err := openUpload(r)
	if err != nil {
		return 0, nil, err
	}
	restored, err := a.Backups.Restore(r.Context(), body, rest.User(r))
	return http.StatusOK, restored, body.explain(err)
}
