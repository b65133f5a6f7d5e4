package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"sync"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// profile returns a stored profile, or the tracking profile, by name.
func (a *API) profile(name string) (p model.Profile, err error) {
	if name == model.TrackingProfile {
		return a.Status.Profile()
	}
	p, err = fsm.Find(a.Store, (*fsm.View).Profile, name)
	p.Fill()
	return p, profileError(name, err)
}

// profileError translates a command's error into Digital Rebar's wording.
func profileError(name string, err error) error {
	switch {
	case errors.Is(err, fsm.ErrNotFound):
		return model.Problemf(model.NotFound, "Not Found").About("profiles", name)
	case errors.Is(err, fsm.ErrExists):
		return model.Problemf(model.Conflict, "already exists").About("profiles", name)
	}
	return err
}

// checkWritable returns an error for the tracking profile, which is read-only.
func checkWritable(name string) error {
	if name == model.TrackingProfile {
		return model.Problemf(model.Forbidden, "this profile tracks the system upgrade and is read-only: to stage, run or unstage an upgrade, use /api/v3/system/upgrade").About("profiles", name)
	}
	return nil
}

func (a *API) getProfile(_ http.Header, r *http.Request) (int, any, error) {
	run, err := namedRun(r)
	if err != nil {
		return 0, nil, err
	}
	name := rest.Name(r)
	if name == model.TrackingProfile {
		p, err := a.pageOf(run)
		return http.StatusOK, p, err
	}
	p, err := a.profile(name)
	if err != nil {
		return 0, nil, err
	}
	body, err := rest.Tagged(p)
	return http.StatusOK, body, err
}

// profileName matches the names that Digital Rebar accepts, which begin with a letter.
var profileName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^\pL([- _.]|\pN|\pL)+$`)
})

// readProfile decodes a profile and sets the server-owned fields.
func readProfile(r *http.Request) (p model.Profile, err error) {
	var body json.RawMessage
	if err := rest.ReadLoose(r, &body); err != nil {
		return p, err
	}
	var fields map[string]json.RawMessage
	if err := cmp.Or(strictjson.DecodeLoose(body, &p), json.Unmarshal(body, &fields)); err != nil {
		return p, model.Problemf(model.Malformed, "read the body as JSON: %v", err)
	}
	if err := checkSpelling(fields); err != nil {
		return p, err
	}
	p.ReadOnly, p.Errors = false, nil
	p.Fill()
	return p, nil
}

func (a *API) createProfile(_ http.Header, r *http.Request) (int, any, error) {
	p, err := readProfile(r)
	if err != nil {
		return 0, nil, err
	}
	if err := checkWritable(p.Name); err != nil {
		return 0, nil, err
	}
	if !profileName().MatchString(p.Name) {
		return 0, nil, model.Problemf(model.Refused, "Name %q: it must begin with a letter, followed by letters, digits, - _ . or spaces, and have at least two characters", p.Name).About("profiles", p.Name)
	}
	err = a.replaceProfile(p, func() error { return a.access.Write(r, fsm.OpProfileCreate, fsm.ProfileCreate{Profile: p}) })
	return http.StatusCreated, p, profileError(p.Name, err)
}

func (a *API) putProfile(_ http.Header, r *http.Request) (int, any, error) {
	name := rest.Name(r)
	if err := checkWritable(name); err != nil {
		return 0, nil, err
	}
	p, err := readProfile(r)
	if err != nil {
		return 0, nil, err
	}
	if p.Name == "" {
		p.Name = name
	}
	if p.Name != name {
		return 0, nil, model.Problemf(model.Refused, "Name %q: a profile cannot be renamed", p.Name).About("profiles", name)
	}
	err = a.replaceProfile(p, func() error { return a.access.Write(r, fsm.OpProfilePut, fsm.ProfilePut{Profile: p}) })
	return http.StatusOK, p, profileError(name, err)
}

// replaceProfile calls commit, unless p would be too large.
func (a *API) replaceProfile(p model.Profile, commit func() error) error {
	return a.sizeLimiter.write(map[string]sizeFunc{p.Name: sizeAfterReplacing(func(is *model.Profile) { *is = p })}, commit)
}

// deleteProfile removes a profile and returns its last state.
func (a *API) deleteProfile(_ http.Header, r *http.Request) (int, any, error) {
	name := rest.Name(r)
	if err := checkWritable(name); err != nil {
		return 0, nil, err
	}
	p, err := a.profile(name)
	if err != nil && model.KindOf(err) != model.NotFound {
		return 0, nil, err
	}
	// Try the delete even if the profile was not found here: another member may have just created it.
	p.Name = name
	err = a.access.Write(r, fsm.OpProfileDelete, fsm.ProfileDelete{Name: name})
	return http.StatusOK, p, profileError(name, err)
}
