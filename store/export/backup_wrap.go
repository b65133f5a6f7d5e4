package export

import (
	"bytes"
	"errors"
	"slices"

	"github.com/theseusd/theseus/internal/text/strictjson"
)

// Releases 1.4 to 1.7 wrote a record of a later kind as a history record whose transcript holds its JSON.

// wrappedKinds are those kinds. Each begins the keys of its records.
var wrappedKinds = []string{Migrations, Withheld, Settings, Evidence}

type wrapper struct {
	Transcript []string `json:"transcript"`
}

// unwrap turns such a record into its own kind, and leaves others as they are.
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
