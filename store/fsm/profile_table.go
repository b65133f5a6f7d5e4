package fsm

import (
	"bytes"
	"encoding/json"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
)

// This file and profile_params.go store profiles in the records. A small profile is one JSON record. A large one
// has a record per param, so the cost of writing a param does not grow with the profile. Readers
// see one record either way.

// bucketParams has a sub-bucket for each split profile, with its params by key. The sub-bucket's sequence
// holds their total size as JSON, counting a comma after each.
var bucketParams = []byte("params")

// wholeProfile is the JSON size up to which a profile is best stored as one record, since a disk writes at least a
// page.
const wholeProfile = 4096

// paramKeyLimit is the longest key of a separately stored param, far below bbolt's limit.
const paramKeyLimit = 1024

// profileTable accesses the profiles in a transaction.
type profileTable struct{ profiles, params *bolt.Bucket }

// profilesIn returns the profileTable for tx.
func profilesIn(tx *bolt.Tx) profileTable {
	return profileTable{profiles: tx.Bucket(bucketProfiles), params: tx.Bucket(bucketParams)}
}

// Has reports whether there is a profile of that name.
func (t profileTable) Has(name []byte) bool { return t.profiles.Get(name) != nil }

// Get returns a profile as one record, or nil. The result is valid until the transaction ends.
func (t profileTable) Get(name []byte) []byte { return t.join(name, t.profiles.Get(name)) }

// Size returns the length of a profile as one record, or 0 if it does not exist.
func (t profileTable) Size(name []byte) int {
	return profileEntry{Name: name, table: t, record: t.profiles.Get(name)}.Size()
}

// Put stores a profile as one record.
func (t profileTable) Put(name, record []byte) error {
	if err := t.unsplit(name); err != nil {
		return err
	}
	return t.profiles.Put(name, record)
}

// PutSplit stores a profile with one record per param. If a key is unsuitable for that, it changes nothing
// and returns false.
func (t profileTable) PutSplit(p model.Profile) (bool, error) {
	for key := range p.Params {
		if !canBeRecord(key) {
			return false, nil
		}
	}
	name, all := []byte(p.Name), p.Params
	p.Params = nil
	record, err := json.Marshal(p)
	if err != nil {
		return false, err
	}
	if err := t.Put(name, record); err != nil {
		return false, err
	}
	b, err := t.params.CreateBucket(name)
	if err != nil {
		return false, err
	}
	for key, value := range all {
		if err := (&ProfileParams{b}).Put(key, value); err != nil {
			return false, err
		}
	}
	return true, nil
}

func canBeRecord(key string) bool { return key != "" && len(key) <= paramKeyLimit }

// Delete removes a profile, if it exists.
func (t profileTable) Delete(name []byte) error {
	if err := t.unsplit(name); err != nil {
		return err
	}
	return t.profiles.Delete(name)
}

func (t profileTable) unsplit(name []byte) error {
	if t.params.Bucket(name) == nil {
		return nil
	}
	return t.params.DeleteBucket(name)
}

// Each calls do for the profiles in name order, starting after the given name, until do returns false.
func (t profileTable) Each(after []byte, do func(profileEntry) (more bool, err error)) error {
	c := t.profiles.Cursor()
	k, record := c.Seek(after)
	if bytes.Equal(k, after) {
		k, record = c.Next()
	}
	for ; k != nil; k, record = c.Next() {
		if more, err := do(profileEntry{Name: k, table: t, record: record}); !more || err != nil {
			return err
		}
	}
	return nil
}

// profileEntry is a profile whose record is assembled on demand.
type profileEntry struct {
	Name   []byte
	table  profileTable
	record []byte
}

// Record returns the profile as profileTable.Get does.
func (e profileEntry) Record() []byte { return e.table.join(e.Name, e.record) }

// Size returns the length of Record's result.
func (e profileEntry) Size() int {
	params := e.table.Params(e.Name)
	if params == nil {
		return len(e.record)
	}
	return len(e.record) - len("null") + params.size()
}

// noParams is the placeholder in the record of a split profile. It cannot occur elsewhere: in a string the
// quotes would be escaped, and the profile's other objects hold only strings.
var noParams = []byte(`"Params":null`)

func (t profileTable) join(name, record []byte) []byte {
	params := t.Params(name)
	if record == nil || params == nil {
		return record
	}
	before, behind, _ := bytes.Cut(record, noParams)
	whole := make([]byte, 0, len(record)+params.size())
	whole = append(append(whole, before...), noParams[:len(noParams)-len("null")]...)
	return append(params.appendTo(whole), behind...)
}
