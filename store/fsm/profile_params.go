package fsm

import (
	"encoding/json"
	"fmt"

	bolt "go.etcd.io/bbolt"
)

// ProfileParams holds the params of a split profile, one record each.
type ProfileParams struct{ bucket *bolt.Bucket }

// Params returns the params of a split profile, or nil if the profile is missing or not split.
func (t profileTable) Params(name []byte) *ProfileParams {
	if b := t.params.Bucket(name); b != nil {
		return &ProfileParams{b}
	}
	return nil
}

// Takes reports whether a param with that key can be stored as its own record.
func (p *ProfileParams) Takes(key string) bool { return canBeRecord(key) }

// Get returns a param's value as JSON, or nil.
func (p *ProfileParams) Get(key string) []byte { return p.bucket.Get([]byte(key)) }

// Put sets the value of a param.
func (p *ProfileParams) Put(key string, value any) error {
	raw, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("write param %s: %w", key, err)
	}
	if err := p.resize(key, p.Get(key), raw); err != nil {
		return err
	}
	return p.bucket.Put([]byte(key), raw)
}

// Delete removes a param, if it exists.
func (p *ProfileParams) Delete(key string) error {
	if err := p.resize(key, p.Get(key), nil); err != nil {
		return err
	}
	return p.bucket.Delete([]byte(key))
}

func (p *ProfileParams) resize(key string, before, after []byte) error {
	return p.bucket.SetSequence(p.bucket.Sequence() - sizeOf(key, before) + sizeOf(key, after))
}

// sizeOf returns the length of a param in a JSON object, including its comma, or 0 for a nil value.
func sizeOf(key string, value []byte) uint64 {
	if value == nil {
		return 0
	}
	return uint64(len(appendParam(nil, []byte(key), value)))
}

func appendParam(to, key, value []byte) []byte {
	quoted, _ := json.Marshal(string(key)) // a string always encodes
	return append(append(append(append(to, quoted...), ':'), value...), ',')
}

// size returns the length of the params as one JSON object.
func (p *ProfileParams) size() int { return max(len("{}"), int(p.bucket.Sequence())+1) }

// appendTo appends the params as one object, exactly as encoding/json would.
func (p *ProfileParams) appendTo(to []byte) []byte {
	to = append(to, '{')
	empty := len(to)
	_ = p.bucket.ForEach(func(key, value []byte) error { // cannot fail
		to = appendParam(to, key, value)
		return nil
	})
	if len(to) > empty {
		to = to[:len(to)-1] // the last comma
	}
	return append(to, '}')
}
