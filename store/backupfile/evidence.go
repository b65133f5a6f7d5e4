package backupfile

import (
	"bytes"
	"encoding/json"
	"errors"

	"github.com/theseusd/theseus/internal/estate/evidence"
	"github.com/theseusd/theseus/internal/text/strictjson"
)

// The CLIs of earlier releases verify the backups that they download, and reject records of unknown kinds. So a record
// of evidence is written as a history record whose transcript holds its JSON. No earlier daemon restores such a backup.

// evidencePrefix begins the key of such a record. It sorts after the digits of the history's own keys.
const evidencePrefix = Evidence + "/"

type wrapper struct {
	Transcript []string `json:"transcript"`
}

func wrapEvidence(r Record) (Record, error) {
	value, err := json.Marshal(wrapper{[]string{string(r.Value)}})
	return Record{Bucket: History, Key: append([]byte(evidencePrefix), r.Key...), Value: value}, err
}

// unwrapEvidence reverses wrapEvidence, and leaves other records as they are.
func unwrapEvidence(r *Record) error {
	key, wrapped := bytes.CutPrefix(r.Key, []byte(evidencePrefix))
	if r.Bucket != History || !wrapped {
		return nil
	}
	var w wrapper
	if err := strictjson.Known(r.Value, &w); err != nil {
		return err
	}
	if len(w.Transcript) != 1 {
		return errors.New("it does not hold exactly one record")
	}
	*r = Record{Bucket: Evidence, Key: key, Value: []byte(w.Transcript[0])}
	return nil
}

func checkEvidence(r Record) error {
	var value evidence.Record
	if err := strictjson.Known(r.Value, &value); err != nil {
		return err
	}
	return value.Check(r.Key)
}
