package fsm

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// ProfileCreate adds a new profile.
type ProfileCreate struct {
	Profile model.Profile `json:"profile"`
}

// ProfilePut replaces an existing profile.
type ProfilePut struct {
	Profile model.Profile `json:"profile"`
}

// ProfileDelete removes a profile.
type ProfileDelete struct {
	Name string `json:"name"`
}

// ParamSet sets one parameter of a profile.
type ParamSet struct {
	Profile string `json:"profile"`
	Key     string `json:"key"`
	Value   any    `json:"value"`
}

// ParamRemove removes one parameter of a profile.
type ParamRemove struct {
	Profile string `json:"profile"`
	Key     string `json:"key"`
}

// ParamsReplace replaces all parameters of a profile.
type ParamsReplace struct {
	Profile string         `json:"profile"`
	Params  map[string]any `json:"params"`
}

// ProfileChange replaces a profile, or returns ErrConflict if it has changed since it was read.
type ProfileChange struct {
	Profile model.Profile `json:"profile"`
	Was     string        `json:"was"` // the profile's Stored.Digest when it was read
}

// profileOps returns the users' profile writes, which a migration can block.
func profileOps() map[Op]op {
	table := dataOps()
	for name, row := range table {
		table[name] = userData(held(row))
	}
	return table
}

// userData marks a command as changing only user data. See Answer.Users.
func userData(row op) op {
	apply := row.apply
	row.apply = func(e entry, body json.RawMessage) error {
		*e.users = true
		return apply(e, body)
	}
	return row
}

// dataOps returns the commands that change profiles, for users and jobs alike.
func dataOps() map[Op]op {
	return map[Op]op{
		OpProfileCreate: with(createProfile, ProfileCreate{Profile: model.Profile{Name: "sample"}}),
		OpProfilePut:    with(putProfile, ProfilePut{Profile: model.Profile{Name: "sample"}}),
		OpProfileChange: with(changeProfile, ProfileChange{Profile: model.Profile{Name: "sample"}}).from(6),
		OpProfileDelete: with(deleteProfile, ProfileDelete{Name: "sample"}),
		OpParamSet:      with(setParam, ParamSet{Profile: "sample", Key: "k", Value: 1}),
		OpParamsReplace: with(replaceParams, ParamsReplace{Profile: "sample"}),
		OpParamRemove:   with(removeParam, ParamRemove{Profile: "sample", Key: "k"}),
		OpParamsChange:  with(changeBatch, ParamsChange{Changes: []ParamChange{{Profile: "sample", Key: "k"}}}),
	}
}

func createProfile(e entry, c ProfileCreate) error {
	if profilesIn(e.tx).Has([]byte(c.Profile.Name)) {
		return ErrExists
	}
	return e.storeProfile(c.Profile)
}

func putProfile(e entry, c ProfilePut) error {
	if !profilesIn(e.tx).Has([]byte(c.Profile.Name)) {
		return ErrNotFound
	}
	return e.storeProfile(c.Profile)
}

func changeProfile(e entry, c ProfileChange) error {
	raw := recordIn(e.tx, bucketProfiles, []byte(c.Profile.Name))
	switch {
	case raw == nil:
		return ErrNotFound
	case EntryDigest(raw) != c.Was:
		return ErrConflict
	}
	return e.storeProfile(c.Profile)
}

func deleteProfile(e entry, c ProfileDelete) error {
	if !profilesIn(e.tx).Has([]byte(c.Name)) {
		return ErrNotFound
	}
	e.note(bucketProfiles, []byte(c.Name), Deleted)
	return profilesIn(e.tx).Delete([]byte(c.Name))
}

func setParam(e entry, c ParamSet) error {
	return changeParam(e, c.Profile, c.Key, func(params map[string]any) error {
		params[c.Key] = faultyParam(c.Value)
		return nil
	})
}

func removeParam(e entry, c ParamRemove) error {
	return changeParam(e, c.Profile, c.Key, func(params map[string]any) error {
		if _, there := params[c.Key]; !there {
			return ErrNotFound
		}
		delete(params, c.Key)
		return nil
	})
}

func changeParam(e entry, name, key string, change func(map[string]any) error) error {
	p, err := openProfile(e.tx, name, key)
	if err != nil {
		return err
	}
	if err := change(p.Params); err != nil {
		return err
	}
	return p.keep(e)
}

func replaceParams(e entry, c ParamsReplace) error {
	p, err := must[model.Profile](e.tx, bucketProfiles, []byte(c.Profile))
	if err != nil {
		return err
	}
	p.Fill()
	clear(p.Params)
	maps.Copy(p.Params, c.Params)
	return e.storeProfile(p)
}

// ParamChange is a compare-and-set on one param. If Was is unset, the param must not exist yet. If Now is
// unset, the param is deleted.
type ParamChange struct {
	Profile string          `json:"profile"`
	Key     string          `json:"key"`
	Was     json.RawMessage `json:"was,omitempty"`
	Now     json.RawMessage `json:"now,omitempty"`
}

// ParamsChange atomically changes params of several profiles. It returns ErrConflict if any param differs
// from its expected value.
type ParamsChange struct {
	Changes []ParamChange `json:"changes"`
}

func changeBatch(e entry, c ParamsChange) error {
	changed, _, err := c.apply(e.tx)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		if err := changed[name].keep(e); err != nil {
			return err
		}
	}
	return nil
}

// apply returns the changed profiles without storing them. On error, first is the index of the failed change.
func (c ParamsChange) apply(tx *bolt.Tx) (changed map[string]*opened, first int, err error) {
	keys := map[string][]string{}
	for _, one := range c.Changes {
		keys[one.Profile] = append(keys[one.Profile], one.Key)
	}
	changed = map[string]*opened{}
	for i, one := range c.Changes {
		p := changed[one.Profile]
		if p == nil {
			if p, err = openProfile(tx, one.Profile, keys[one.Profile]...); err != nil {
				return nil, i, err
			}
			changed[one.Profile] = p
		}
		if err := one.apply(p.Params); err != nil {
			return nil, i, err
		}
	}
	return changed, 0, nil
}

func (c ParamChange) apply(params map[string]any) error {
	is, there := params[c.Key]
	if there != (c.Was != nil) {
		return ErrConflict
	}
	if there {
		was, err := value(c.Was)
		if err != nil {
			return err
		}
		if !reflect.DeepEqual(is, was) {
			return ErrConflict
		}
	}
	if c.Now == nil {
		delete(params, c.Key)
		return nil
	}
	now, err := value(c.Now)
	params[c.Key] = now
	return err
}

// value decodes a param like a stored record, preserving the text of numbers.
func value(raw json.RawMessage) (v any, err error) {
	if strictjson.Known(raw, &v) != nil {
		return nil, ErrInvalid
	}
	return v, nil
}

// opened is a profile being changed. If its params are separate records, only the requested params are
// loaded.
type opened struct {
	model.Profile
	keys  []string
	split *ProfileParams // nil if the whole profile is loaded
}

// openProfile loads a profile in order to change the given params.
func openProfile(tx *bolt.Tx, name string, keys ...string) (*opened, error) {
	split := profilesIn(tx).Params([]byte(name))
	if split == nil || slices.ContainsFunc(keys, func(key string) bool { return !split.Takes(key) }) {
		p, err := must[model.Profile](tx, bucketProfiles, []byte(name))
		p.Fill()
		return &opened{Profile: p}, err
	}
	p := &opened{Profile: model.Profile{Name: name, Params: map[string]any{}}, keys: keys, split: split}
	for _, key := range keys {
		raw := split.Get(key)
		if raw == nil {
			continue
		}
		v, err := value(raw)
		if err != nil {
			return nil, err
		}
		p.Params[key] = v
	}
	return p, nil
}

func (p *opened) keep(e entry) error {
	if p.split == nil {
		return e.storeProfile(p.Profile)
	}
	for _, key := range p.keys {
		if v, there := p.Params[key]; !there {
			if err := p.split.Delete(key); err != nil {
				return err
			}
		} else if err := p.split.Put(key, v); err != nil {
			return err
		}
	}
	e.note(bucketProfiles, []byte(p.Name), Updated)
	return nil
}

// storeProfile stores a whole profile and updates the change feed, like entry.put.
func (e entry) storeProfile(p model.Profile) error {
	action := Updated
	if !profilesIn(e.tx).Has([]byte(p.Name)) {
		action = Created
	}
	if err := writeProfile(e.tx, p); err != nil {
		return err
	}
	e.note(bucketProfiles, []byte(p.Name), action)
	return nil
}

// writeProfile stores a whole profile. It splits a large profile's params into separate records, once no
// member can roll back to a release that cannot read them.
func writeProfile(tx *bolt.Tx, p model.Profile) error {
	if len(p.Name) == 0 || len(p.Name) > keyLimit {
		return ErrInvalid
	}
	raw, err := json.Marshal(p)
	if err != nil {
		return fmt.Errorf("write profile %s: %w", p.Name, err)
	}
	table := profilesIn(tx)
	if len(raw) > wholeProfile && len(p.Params) > 0 {
		b, err := behaviourIn(tx)
		if err != nil {
			return err
		}
		if b.splitsProfiles {
			if split, err := table.PutSplit(p); split || err != nil {
				return err
			}
		}
	}
	return table.Put([]byte(p.Name), raw)
}
