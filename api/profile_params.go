package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"sync"
	"unicode/utf8"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// paramKey returns the path after params/, since keys may contain slashes.
func paramKey(r *http.Request) (string, error) {
	key := r.PathValue("*")
	if key == "" {
		return "", model.Problemf(model.Malformed, "no param given")
	}
	if !utf8.ValidString(key) {
		return "", model.Problemf(model.Malformed, "param %.64q: its name is not UTF-8: percent-encode its UTF-8 bytes", key)
	}
	return key, nil
}

func (a *API) getParams(_ http.Header, r *http.Request) (int, any, error) {
	run, err := namedRun(r)
	if err != nil {
		return 0, nil, err
	}
	if rest.Name(r) == model.TrackingProfile {
		p, err := a.trackingProfile(run)
		return http.StatusOK, p.Params, err
	}
	p, err := a.profile(rest.Name(r))
	return http.StatusOK, p.Params, err
}

// replaceParams replaces all params and returns them.
func (a *API) replaceParams(_ http.Header, r *http.Request) (int, any, error) {
	name := rest.Name(r)
	if err := checkWritable(name); err != nil {
		return 0, nil, err
	}
	params := map[string]any{}
	if err := rest.ReadLoose(r, &params); err != nil {
		return 0, nil, err
	}
	err := a.sizeLimiter.write(map[string]sizeFunc{name: sizeAfterReplacing(func(p *model.Profile) { p.Params = params })}, func() error {
		return a.access.Write(r, fsm.OpParamsReplace, fsm.ParamsReplace{Profile: name, Params: params})
	})
	return http.StatusOK, params, profileError(name, err)
}

// getParam returns a param's bare value, or null if the profile lacks it.
func (a *API) getParam(_ http.Header, r *http.Request) (int, any, error) {
	run, err := namedRun(r)
	if err != nil {
		return 0, nil, err
	}
	key, err := paramKey(r)
	if err != nil {
		return 0, nil, err
	}
	if rest.Name(r) == model.TrackingProfile {
		p, err := a.trackingProfile(run)
		return http.StatusOK, p.Params[key], err
	}
	value, err := a.param(rest.Name(r), key)
	return http.StatusOK, value, err
}

// param returns a stored param's value, or nil if the profile lacks it.
func (a *API) param(name, key string) (value any, err error) {
	err = a.Store.View(func(v *fsm.View) error {
		all, err := v.Stored(name).Params(key)
		value = json.RawMessage(bytes.Clone(all[key]))
		return err
	})
	return value, profileError(name, err)
}

func (a *API) setParam(_ http.Header, r *http.Request) (int, any, error) {
	name := rest.Name(r)
	key, err := paramKey(r)
	if err != nil {
		return 0, nil, err
	}
	if err := checkWritable(name); err != nil {
		return 0, nil, err
	}
	var value any
	if err := rest.ReadLoose(r, &value); err != nil {
		return 0, nil, err
	}
	err = a.sizeLimiter.write(map[string]sizeFunc{name: sizeAfterChanges(map[string]int{key: encodedSize(value)})}, func() error {
		return a.access.Write(r, fsm.OpParamSet, fsm.ParamSet{Profile: name, Key: key, Value: value})
	})
	return http.StatusOK, value, profileError(name, err)
}

// removeParam deletes a param and returns its last value.
func (a *API) removeParam(_ http.Header, r *http.Request) (int, any, error) {
	name := rest.Name(r)
	key, err := paramKey(r)
	if err != nil {
		return 0, nil, err
	}
	if err := checkWritable(name); err != nil {
		return 0, nil, err
	}
	old, err := a.param(name, key)
	if err != nil {
		return 0, nil, err
	}
	err = a.access.Write(r, fsm.OpParamRemove, fsm.ParamRemove{Profile: name, Key: key})
	return http.StatusOK, old, aboutParam(name, key, err)
}

func aboutParam(name, key string, err error) error {
	if err = profileError(name, err); model.KindOf(err) == model.NotFound {
		return model.Problemf(model.NotFound, "Not Found: the profile %s has no such param", name).About("params", key)
	}
	return err
}

// paramLimit bounds the value of a param, as JSON in bytes.
const paramLimit = model.ProfileLimit / 2

// sizeLimiter enforces the size limits of profiles. An older profile that exceeds a limit can still be read and
// shrunk.
type sizeLimiter struct {
	records *store.Store

	mu       sync.Mutex     // guards the fields below
	reserved map[string]int // bytes reserved by pending writes, by profile
}

// sizeFunc computes a profile's sizes for a write.
type sizeFunc func(v *fsm.View, name string) (sizes, error)

// sizes holds a profile's JSON size in bytes before and after a write.
type sizes struct {
	was, is int
	key     string // a param whose value grows beyond its limit
	value   int    // that value's size, or 0
}

func (s *sizes) noteParamSize(key string, was, is int) {
	if is > paramLimit && is > was {
		s.key, s.value = key, is
	}
}

// sizeAfterReplacing returns the size function for a write that replaces all params.
func sizeAfterReplacing(change func(*model.Profile)) sizeFunc {
	return func(v *fsm.View, name string) (sizes, error) {
		before, err := v.Profile(name)
		if err != nil && !errors.Is(err, fsm.ErrNotFound) {
			return sizes{}, err
		}
		before.Fill()
		after := before
		change(&after)
		s := sizes{was: v.Stored(name).Size(), is: encodedSize(after)}
		for key, value := range after.Params {
			if s.is > paramLimit {
				s.noteParamSize(key, encodedSize(before.Params[key]), encodedSize(value))
			}
		}
		return s, nil
	}
}

// sizeAfterChanges returns the size function for a write of some params. values holds their new sizes; 0 means
// deleted.
func sizeAfterChanges(values map[string]int) sizeFunc {
	return func(v *fsm.View, name string) (sizes, error) {
		before, err := v.Stored(name).Params(slices.Collect(maps.Keys(values))...)
		if err != nil && !errors.Is(err, fsm.ErrNotFound) {
			return sizes{}, err
		}
		size := v.Stored(name).Size()
		s := sizes{was: size, is: size}
		for key, is := range values {
			was := len(before[key])
			s.noteParamSize(key, was, is)
			s.is += pairSize(key, is) - pairSize(key, was)
		}
		return s, nil
	}
}

// pairSize returns the bytes that a param takes in a profile.
func pairSize(key string, value int) int {
	if value == 0 {
		return 0
	}
	return encodedSize(key) + len(":,") + value
}

// write calls commit, unless one of the named profiles would become too large.
func (g *sizeLimiter) write(all map[string]sizeFunc, commit func() error) error {
	for name, change := range all {
		by, err := g.reserve(name, change)
		if err != nil {
			return err
		}
		defer g.release(name, by)
	}
	return commit()
}

// reserve reserves the bytes by which a profile will grow, and returns their number. If the profile is
// missing, the write reports that later.
func (g *sizeLimiter) reserve(name string, change sizeFunc) (by int, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	s, err := fsm.Find(g.records, change, name)
	if err != nil {
		return 0, err
	}
	by = max(0, s.is-s.was)
	if err := s.fit(s.is + g.reserved[name]); err != nil {
		return 0, err.About("profiles", name)
	}
	g.reserved[name] += by
	return by, nil
}

// fit refuses a value or profile that exceeds its limit, unless it was already over the limit and does not
// grow.
func (s sizes) fit(size int) *model.Problem {
	if s.value > 0 {
		return model.Problemf(model.TooLarge, "param %s: its value has %d bytes as JSON, over the limit of %d: nothing was changed", s.key, s.value, paramLimit)
	}
	if size > model.ProfileLimit && size > s.was {
		return model.Problemf(model.TooLarge, "the profile would have %d bytes as JSON, over the limit of %d: nothing was changed. "+
			"Remove params that are not needed, or move some to another profile", size, model.ProfileLimit)
	}
	return nil
}

// encodedSize returns v's encoded size. A value that cannot be encoded is refused later.
func encodedSize(v any) int {
	raw, _ := json.Marshal(v)
	return len(raw)
}

func (g *sizeLimiter) release(name string, by int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.reserved[name] -= by; g.reserved[name] == 0 {
		delete(g.reserved, name)
	}
}
