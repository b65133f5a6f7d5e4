package export

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"

	"github.com/theseusd/theseus/internal/text/strictjson"
)

// The CLIs of earlier releases verify the backups that they download, and reject records of unknown kinds. So a record
// of a later kind is written as a history record whose transcript holds its JSON. No earlier daemon restores such a backup.

// wrappedKinds are those kinds. Each begins the keys of its records, which so sort after the digits of the history's own.
// A further kind must sort between History and the first of them, because released CLIs unwrap the others.
var wrappedKinds = []string{Migrations, Withheld, Settings, Evidence}

type wrapper struct {
	Transcript []string `json:"transcript"`
}

func wrap(r Record) (Record, error) {
	value, err := json.Marshal(wrapper{[]string{string(r.Value)}})
	return Record{Bucket: History, Key: append([]byte(r.Bucket+"/"), r.Key...), Value: value}, err
}

// unwrap reverses wrap, and leaves other records as they are.
func unwrap(r *Record) error {
	kind, key, wrapped := bytes.Cut(r.Key, []byte("/"))
	if r.Bucket != History || !wrapped || !slices.Contains(wrappedKinds, string(kind)) {
		return nil
	}
	var w wrapper
	if err := strictjson.Known(r.Value, &w); err != nil {
		return err
	}
	if len(w.Transcript) != 1 {
		return errors.New("it does not hold exactly one record")
	}
	*r = Record{Bucket: string(kind), Key: key, Value: []byte(w.Transcript[0])}
	return nil
}
