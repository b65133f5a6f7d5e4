package api

import (
	"io"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func (a *API) restoreProfiles(_ http.Header, r *http.Request) (int, any, error) {
	names := rest.QueryValues(r, "profile")
	dryRun, err := rest.QuerySwitch(r, "dry-run")
	if err != nil {
		return 0, nil, err
	}
	force, err := rest.QuerySwitch(r, "force")
	if err != nil {
		return 0, nil, err
	}
	selection, err := a.requestedProfiles(r, names)
	if err != nil {
		return 0, nil, err
	}
	if len(names) == 0 {
		return 0, nil, model.Problemf(model.Malformed, "query parameter profile: name at least one profile to restore")
	}
	if err := a.readIndex(r); err != nil { // catch up after the upload, which may take long
		return 0, nil, err
	}
	plan, err := fsm.Read(a.Store, selection.Plan)
	switch {
	case err != nil || dryRun:
		return http.StatusOK, plan, err
	case plan.Mismatch != "" && !force:
		return 0, nil, model.Problemf(model.Conflict, "%s: nothing was restored; choose a newer backup, or force the restore if these profiles need no migration", plan.Mismatch)
	}
	err = a.access.Write(r, fsm.OpProfilesRestore, selection.Command(plan.Mismatch != ""))
	if model.KindOf(err) == model.TooLarge { // a profile from protocol level 3 may be this large, because that level had no size limit
		err = model.Problemf(model.TooLarge, "the profile is larger than a follower can forward: nothing was restored; send the request to the leader, shown by `theseus system ha leader`")
	}
	plan.Restored = true
	plan.Confirm = ""
	return http.StatusOK, plan, err
}

// requestedProfiles verifies the stored backup that the request names, or else the one in its body.
func (a *API) requestedProfiles(r *http.Request, names []string) (s restoreSelection, err error) {
	name, stored, err := rest.QueryValue(r, "backup")
	switch {
	case err != nil:
		return s, err
	case stored == (r.ContentLength != 0):
		return s, model.Problemf(model.Malformed, "expected either a backup as the body, or the name of a stored one in the query parameter backup")
	case stored:
		var file io.ReadCloser
		if file, _, err = a.Backups.Open(r.Context(), name); err != nil {
			return s, err
		}
		defer file.Close()
		return readRestore(file, names)
	}
	body, err := openUpload(r)
	if err != nil {
		return s, err
	}
	s, err = readRestore(body, names)
	return s, body.explain(err)
}
