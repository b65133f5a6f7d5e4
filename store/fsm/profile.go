package fsm

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/strictjson"
	"github.com/theseusd/theseus/store/fsm/changes"
	"github.com/theseusd/theseus/store/fsm/fault"
	"github.com/theseusd/theseus/store/fsm/profiles"

	"github.com/theseusd/theseus/model"
)

// ProfileCreate adds a profile that is not there yet.
type ProfileCreate struct {
	Profile model.Profile `json:"profile"`
}

// ProfilePut replaces a profile that is there.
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

// ProfileChange replaces a profile that is as it was read: ErrConflict when another command
// came in between.
type ProfileChange struct {
	Profile model.Profile `json:"profile"`
	Was     string        `json:"was"` // Stored.Digest of it
}

// profileOps are the writes of people, which wait for a migration that holds them.
func profileOps() map[Op]op {
	table := dataOps()
	for name, row := range table {
		table[name] = ofUsers(held(row))
	}
	return table
}

// ofUsers notes what a command changes, see Answer.
func ofUsers(row op) op {
	apply := row.apply
	row.apply = func(e entry, body json.RawMessage) error {
		*e.users = true
		return apply(e, body)
	}
	return row
}

// dataOps are what changes profiles, whoever does it.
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
	if profiles.In(e.tx).Has([]byte(c.Profile.Name)) {
		return ErrExists
	}
	return e.keepProfile(c.Profile)
}

func putProfile(e entry, c ProfilePut) error {
	if !profiles.In(e.tx).Has([]byte(c.Profile.Name)) {
		return ErrNotFound
	}
	return e.keepProfile(c.Profile)
}

func changeProfile(e entry, c ProfileChange) error {
	raw := recordIn(e.tx, bucketProfiles, []byte(c.Profile.Name))
	switch {
	case raw == nil:
		return ErrNotFound
	case EntryDigest(raw) != c.Was:
		return ErrConflict
	}
	return e.keepProfile(c.Profile)
}

func deleteProfile(e entry, c ProfileDelete) error {
	if !profiles.In(e.tx).Has([]byte(c.Name)) {
		return ErrNotFound
	}
	e.note(bucketProfiles, []byte(c.Name), changes.Delete)
	return profiles.In(e.tx).Delete([]byte(c.Name))
}

func setParam(e entry, c ParamSet) error {
	return changeParam(e, c.Profile, c.Key, func(params map[string]any) error {
		params[c.Key] = fault.Param(c.Value)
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
	return e.keepProfile(p)
}

// ParamChange is one parameter as it has to be and as it becomes. Without Was
// there must be none; without Now there is none after it.
type ParamChange struct {
	Profile string          `json:"profile"`
	Key     string          `json:"key"`
	Was     json.RawMessage `json:"was,omitempty"`
	Now     json.RawMessage `json:"now,omitempty"`
}

// ParamsChange changes parameters of any profiles, all or none: ErrConflict when
// one of them is not as it has to be.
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

// apply is what the changes make of profiles, none of which is kept; first is the change that the
// error is about.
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

// value reads a parameter as it is read in a record: numbers stay as they are written.
func value(raw json.RawMessage) (v any, err error) {
	if strictjson.Known(raw, &v) != nil {
		return nil, ErrInvalid
	}
	return v, nil
}

// opened is a profile that is being changed. Of one whose params are records of their own only
// those are there that were asked for, and nothing else of it.
type opened struct {
	model.Profile
	keys  []string
	split *profiles.Params // nil: all of the profile is there
}

// openProfile reads a profile to change some params of it.
func openProfile(tx *bolt.Tx, name string, keys ...string) (*opened, error) {
	split := profiles.In(tx).Params([]byte(name))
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
		return e.keepProfile(p.Profile)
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
	e.note(bucketProfiles, []byte(p.Name), changes.Update)
	return nil
}

// keepProfile keeps all of a profile, as entry.put does.
func (e entry) keepProfile(p model.Profile) error {
	action := changes.Update
	if !profiles.In(e.tx).Has([]byte(p.Name)) {
		action = changes.Create
	}
	if err := writeProfile(e.tx, p); err != nil {
		return err
	}
	e.note(bucketProfiles, []byte(p.Name), action)
	return nil
}

// writeProfile writes all of a profile. The params of a large one become records, once no member can
// be rolled back to the release that does not know this.
func writeProfile(tx *bolt.Tx, p model.Profile) error {
	if len(p.Name) == 0 || len(p.Name) > keyLimit {
		return ErrInvalid
	}
	raw, err := json.Marshal(p)
	if err != nil {
		return fmt.Errorf("write profile %s: %w", p.Name, err)
	}
	table := profiles.In(tx)
	if len(raw) > profiles.Whole && len(p.Params) > 0 {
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
