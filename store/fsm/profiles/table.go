package profiles

import (
	"bytes"
	"encoding/json"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
)

// The buckets that hold profiles.
var (
	Bucket = []byte("profiles")
	// ParamsBucket has a sub-bucket for each split profile, with its params by key. The sub-bucket's sequence
	// holds their total size as JSON, counting a comma after each.
	ParamsBucket = []byte("params")
)

// Whole is the JSON size up to which a profile is best stored as one record, since a disk writes at least a
// page.
const Whole = 4096

// keyLimit is the longest key of a separately stored param, far below bbolt's limit.
const keyLimit = 1024

// Table accesses the profiles in a transaction.
type Table struct{ profiles, params *bolt.Bucket }

// In returns the Table for tx.
func In(tx *bolt.Tx) Table {
	return Table{profiles: tx.Bucket(Bucket), params: tx.Bucket(ParamsBucket)}
}

// Has reports whether there is a profile of that name.
func (t Table) Has(name []byte) bool { return t.profiles.Get(name) != nil }

// Get returns a profile as one record, or nil. The result is valid until the transaction ends.
func (t Table) Get(name []byte) []byte { return t.join(name, t.profiles.Get(name)) }

// Size returns the length of a profile as one record, or 0 if it does not exist.
func (t Table) Size(name []byte) int {
	return Entry{Name: name, table: t, record: t.profiles.Get(name)}.Size()
}

// Put stores a profile as one record.
func (t Table) Put(name, record []byte) error {
	if err := t.unsplit(name); err != nil {
		return err
	}
	return t.profiles.Put(name, record)
}

// PutSplit stores a profile with one record per param. If a key is unsuitable for that, it changes nothing
// and returns false.
func (t Table) PutSplit(p model.Profile) (bool, error) {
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
		if err := (&Params{b}).Put(key, value); err != nil {
			return false, err
		}
	}
	return true, nil
}

func canBeRecord(key string) bool { return key != "" && len(key) <= keyLimit }

// Delete removes a profile, if it exists.
func (t Table) Delete(name []byte) error {
	if err := t.unsplit(name); err != nil {
		return err
	}
	return t.profiles.Delete(name)
}

func (t Table) unsplit(name []byte) error {
	if t.params.Bucket(name) == nil {
		return nil
	}
	return t.params.DeleteBucket(name)
}

// Each calls do for the profiles in name order, starting after the given name, until do returns false.
func (t Table) Each(after []byte, do func(Entry) (more bool, err error)) error {
	c := t.profiles.Cursor()
	k, record := c.Seek(after)
	if bytes.Equal(k, after) {
		k, record = c.Next()
	}
	for ; k != nil; k, record = c.Next() {
		if more, err := do(Entry{Name: k, table: t, record: record}); !more || err != nil {
			return err
		}
	}
	return nil
}

// Entry is a profile whose record is assembled on demand.
type Entry struct {
	Name   []byte
	table  Table
	record []byte
}

// Record returns the profile as Table.Get does.
func (e Entry) Record() []byte { return e.table.join(e.Name, e.record) }

// Size returns the length of Record's result.
func (e Entry) Size() int {
	params := e.table.Params(e.Name)
	if params == nil {
		return len(e.record)
	}
	return len(e.record) - len("null") + params.size()
}

// noParams is the placeholder in the record of a split profile. It cannot occur elsewhere: in a string the
// quotes would be escaped, and the profile's other objects hold only strings.
var noParams = []byte(`"Params":null`)

func (t Table) join(name, record []byte) []byte {
	params := t.Params(name)
	if record == nil || params == nil {
		return record
	}
	before, behind, _ := bytes.Cut(record, noParams)
	whole := make([]byte, 0, len(record)+params.size())
	whole = append(append(whole, before...), noParams[:len(noParams)-len("null")]...)
	return append(params.appendTo(whole), behind...)
}
