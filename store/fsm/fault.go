package fsm

import (
	"bytes"
	"errors"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/testrig/fault"
)

// This file implements the faults that test builds inject into record handling. In a normal
// build it does nothing.
//
//   - badstate cannot read member records.
//   - badreplay reads every record but applies a command differently, which only a comparison
//     detects.
//   - oneway writes an extra field when serving, but not in a trial run. The previous version then
//     cannot read the record.

// extraField is the field that only a build with FAULT=oneway can read.
const extraField = `,"fault":"oneway"}`

// faultyRead applies this build's fault to a record that is being read.
func faultyRead(bucket, raw []byte) ([]byte, error) {
	if fault.Is("badstate") && string(bucket) == "members" {
		return nil, errors.New("this build was made with FAULT=badstate and cannot read members")
	}
	if fault.Is("oneway") {
		if rest, marked := bytes.CutSuffix(raw, []byte(extraField)); marked {
			return append(bytes.Clone(rest), '}'), nil
		}
	}
	return raw, nil
}

// faultyParam applies this build's fault to a param value that is being set.
func faultyParam(value any) any {
	if fault.Is("badreplay") {
		return "FAULT=badreplay"
	}
	return value
}

// FaultyServe applies this build's fault to records that are opened for serving.
func FaultyServe(update func(func(*bolt.Tx) error) error) error {
	if !fault.Is("oneway") {
		return nil
	}
	return update(func(tx *bolt.Tx) error {
		b, key := tx.Bucket([]byte("records")), []byte("cluster")
		raw := bytes.Clone(b.Get(key))
		if raw == nil || bytes.HasSuffix(raw, []byte(extraField)) {
			return nil
		}
		return b.Put(key, append(raw[:len(raw)-1], extraField...))
	})
}
