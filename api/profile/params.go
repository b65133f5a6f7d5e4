package profile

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
	"github.com/theseusd/theseus/store/fsm"
)

// paramKey is everything after params/: keys may hold slashes.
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

func (a *Routes) Params(_ http.Header, r *http.Request) (int, any, error) {
	p, err := a.Profile(rest.Name(r))
	return http.StatusOK, p.Params, err
}

// ReplaceParams sets all params at once and answers them.
func (a *Routes) ReplaceParams(_ http.Header, r *http.Request) (int, any, error) {
	name := rest.Name(r)
	if err := writable(name); err != nil {
		return 0, nil, err
	}
	params := map[string]any{}
	if err := rest.ReadLoose(r, &params); err != nil {
		return 0, nil, err
	}
	err := a.growth.write(map[string]become{name: replaced(func(p *model.Profile) { p.Params = params })}, func() error {
		return a.Write(r, fsm.OpParamsReplace, fsm.ParamsReplace{Profile: name, Params: params})
	})
	return http.StatusOK, params, aboutProfile(name, err)
}

// Param answers the bare value; null when the profile does not have it.
func (a *Routes) Param(_ http.Header, r *http.Request) (int, any, error) {
	key, err := paramKey(r)
	if err != nil {
		return 0, nil, err
	}
	value, err := a.param(rest.Name(r), key)
	return http.StatusOK, value, err
}

// param is the value of one param, nil when the profile does not have it.
func (a *Routes) param(name, key string) (value any, err error) {
	if name == model.TrackingProfile {
		p, err := a.Tracking()
		return p.Params[key], err
	}
	err = a.Records.View(func(v *fsm.View) error {
		all, err := v.Stored(name).Params(key)
		value = json.RawMessage(bytes.Clone(all[key]))
		return err
	})
	return value, aboutProfile(name, err)
}

func (a *Routes) SetParam(_ http.Header, r *http.Request) (int, any, error) {
	name := rest.Name(r)
	key, err := paramKey(r)
	if err != nil {
		return 0, nil, err
	}
	if err := writable(name); err != nil {
		return 0, nil, err
	}
	var value any
	if err := rest.ReadLoose(r, &value); err != nil {
		return 0, nil, err
	}
	err = a.growth.write(map[string]become{name: changed(map[string]int{key: sized(value)})}, func() error {
		return a.Write(r, fsm.OpParamSet, fsm.ParamSet{Profile: name, Key: key, Value: value})
	})
	return http.StatusOK, value, aboutProfile(name, err)
}

// RemoveParam answers the value as it was.
func (a *Routes) RemoveParam(_ http.Header, r *http.Request) (int, any, error) {
	name := rest.Name(r)
	key, err := paramKey(r)
	if err != nil {
		return 0, nil, err
	}
	if err := writable(name); err != nil {
		return 0, nil, err
	}
	old, err := a.param(name, key)
	if err != nil {
		return 0, nil, err
	}
	return http.StatusOK, old, aboutParam(name, key, a.remove(r, name, key))
}

func (a *Routes) remove(r *http.Request, name, key string) error {
	err := a.Write(r, fsm.OpParamRemove, fsm.ParamRemove{Profile: name, Key: key})
	return err
}

func aboutParam(name, key string, err error) error {
	if err = aboutProfile(name, err); model.KindOf(err) == model.NotFound {
		return model.Problemf(model.NotFound, "Not Found: the profile %s has no such param", name).About("params", key)
	}
	return err
}

// paramLimit bounds the value of a param, as JSON in bytes.
const paramLimit = model.ProfileLimit / 2

// growth keeps profiles below their limits. One that is over a limit, from before there was
// one, can be read and made smaller.
type growth struct {
	records Records

	mu     sync.Mutex     // held for what follows
	coming map[string]int // bytes that are being written into each profile
}

func newGrowth(r Records) *growth { return &growth{records: r, coming: map[string]int{}} }

// become is what a write makes of a profile.
type become func(v *fsm.View, name string) (sizes, error)

// sizes are those of a profile, as JSON in bytes, before a write and after it.
type sizes struct {
	was, is int
	key     string // of a param whose value is over its limit, and was not so large before
	value   int    // how large that is; 0: there is none
}

func (s *sizes) look(key string, was, is int) {
	if is > paramLimit && is > was {
		s.key, s.value = key, is
	}
}

// replaced is of a write that brings all params.
func replaced(change func(*model.Profile)) become {
	return func(v *fsm.View, name string) (sizes, error) {
		before, err := v.Profile(name)
		if err != nil && !errors.Is(err, fsm.ErrNotFound) {
			return sizes{}, err
		}
		before.Fill()
		after := before
		change(&after)
		s := sizes{was: v.Stored(name).Size(), is: sized(after)}
		for key, value := range after.Params {
			if s.is > paramLimit {
				s.look(key, sized(before.Params[key]), sized(value))
			}
		}
		return s, nil
	}
}

// changed is of a write that brings some params, by how large their values are; 0: it removes it.
func changed(values map[string]int) become {
	return func(v *fsm.View, name string) (sizes, error) {
		before, err := v.Stored(name).Params(slices.Collect(maps.Keys(values))...)
		if err != nil && !errors.Is(err, fsm.ErrNotFound) {
			return sizes{}, err
		}
		size := v.Stored(name).Size()
		s := sizes{was: size, is: size}
		for key, is := range values {
			was := len(before[key])
			s.look(key, was, is)
			s.is += pairSize(key, is) - pairSize(key, was)
		}
		return s, nil
	}
}

// pairSize is how much a param takes in a profile.
func pairSize(key string, value int) int {
	if value == 0 {
		return 0
	}
	return sized(key) + len(":,") + value
}

// write commits what changes profiles, by name, if none of them becomes too large.
func (g *growth) write(all map[string]become, commit func() error) error {
	for name, change := range all {
		by, err := g.reserve(name, change)
		if err != nil {
			return err
		}
		defer g.release(name, by)
	}
	return commit()
}

// reserve answers by how much a profile grows. Of one that is not there the write says so.
func (g *growth) reserve(name string, change become) (by int, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var s sizes
	err = g.records.View(func(v *fsm.View) (err error) {
		s, err = change(v, name)
		return err
	})
	if err != nil {
		return 0, err
	}
	by = max(0, s.is-s.was)
	if err := s.fit(s.is + g.coming[name]); err != nil {
		return 0, err.About("profiles", name)
	}
	g.coming[name] += by
	return by, nil
}

// fit refuses a value or a profile that is over its limit, unless it was so and does not grow.
func (s sizes) fit(size int) *model.Problem {
	if s.value > 0 {
		return model.Problemf(model.TooLarge, "param %s: its value has %d bytes as JSON, more than %d, the limit: nothing was changed", s.key, s.value, paramLimit)
	}
	if size > model.ProfileLimit && size > s.was {
		return model.Problemf(model.TooLarge, "the profile would have %d bytes as JSON, more than %d, the limit: nothing was changed. "+
			"Remove params that are not needed, or use another profile too", size, model.ProfileLimit)
	}
	return nil
}

// sized is how long v is in a record. What cannot be written is refused for that later.
func sized(v any) int {
	raw, _ := json.Marshal(v)
	return len(raw)
}

func (g *growth) release(name string, by int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.coming[name] -= by; g.coming[name] == 0 {
		delete(g.coming, name)
	}
}
