package api

import (
	"errors"
	"net/http"
	"reflect"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// patchTries limits the attempts to apply a patch during concurrent changes.
const patchTries = 10

// patchProfile patches a profile and returns the result.
func (a *API) patchProfile(_ http.Header, r *http.Request) (int, any, error) {
	p, err := a.patched(r, func(patch rest.Patch, was model.Profile) (p model.Profile, err error) {
		err = patch.Apply(was, &p)
		if err == nil && p.Name != was.Name {
			err = model.Problemf(model.Refused, "Name %q: a profile cannot be renamed", p.Name)
		}
		p.ReadOnly, p.Errors = false, nil
		return p, err
	})
	return http.StatusOK, p, err
}

// patchParams patches a profile's params.
func (a *API) patchParams(_ http.Header, r *http.Request) (int, any, error) {
	p, err := a.patched(r, func(patch rest.Patch, was model.Profile) (model.Profile, error) {
		p := was
		p.Params = nil
		return p, patch.Apply(was.Params, &p.Params)
	})
	return http.StatusOK, p.Params, err
}

// patched applies r's patch to the stored profile. After a concurrent change it applies the patch again to
// the new state, so the patch's test operations are checked again too.
func (a *API) patched(r *http.Request, apply func(rest.Patch, model.Profile) (model.Profile, error)) (p model.Profile, err error) {
	name := rest.Name(r)
	if err := checkWritable(name); err != nil {
		return p, err
	}
	patch, err := rest.ReadPatch(r)
	if err != nil {
		return p, err
	}
	for range patchTries {
		p, err = a.patchOnce(r, func(p model.Profile) (model.Profile, error) { return apply(patch, p) })
		if !errors.Is(err, fsm.ErrConflict) {
			return p, withProfileName(name, profileError(name, err))
		}
	}
	return p, model.Problemf(model.Conflict, "other requests changed the profile %d times before this one could: nothing was changed, try again", patchTries).About("profiles", name)
}

// withProfileName adds the profile's name to an error that has no subject.
func withProfileName(name string, err error) error {
	if p, ok := errors.AsType[*model.Problem](err); ok && p.Model == "" {
		return p.About("profiles", name)
	}
	return err
}

func (a *API) patchOnce(r *http.Request, apply func(model.Profile) (model.Profile, error)) (p model.Profile, err error) {
	var was model.Profile
	var digest string
	err = a.Store.View(func(v *fsm.View) (err error) {
		name := rest.Name(r)
		digest = v.Stored(name).Digest()
		was, err = v.Profile(name)
		return err
	})
	if err != nil {
		return p, err
	}
	was.Fill()
	if p, err = apply(was); err != nil {
		return p, err
	}
	if p.Fill(); reflect.DeepEqual(p, was) {
		return p, nil
	}
	return p, a.replaceProfile(p, func() error {
		return a.access.Write(r, fsm.OpProfileChange, fsm.ProfileChange{Profile: p, Was: digest})
	})
}
