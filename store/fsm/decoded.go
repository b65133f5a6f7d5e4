package fsm

import (
	"bytes"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/fsm/codec"
)

// decoded caches the records that grow with the cluster, or whose number does, and those that loops poll. Every member
// reads them for each command of a run, and would spend most of its time decoding them.
var decoded = codec.NewCache(16384)

// cached reports whether a record is kept in decoded.
func cached(bucket, key, raw []byte) bool {
	if len(raw) <= polledLimit && polled(bucket, key) {
		return true
	}
	if !bytes.Equal(bucket, bucketRecords) {
		return bytes.Equal(bucket, bucketMembers) || bytes.Equal(bucket, bucketRuns)
	}
	switch string(key) {
	case string(keyUpgrade), string(keyRelease), string(keyStaging), string(keyLabels), string(keyRuns):
		return true
	}
	return false
}

// polledLimit bounds the memory for the records of hosts, which grow with their packages.
const polledLimit = 16 << 10

// polledKeys holds the beginnings of keys in bucketRecords.
var polledKeys = [][]byte{keyCluster, keyPreparations, scheduleKey(""), progressKey(""), patchStateKey(""), proofKey(""), receivedKey(""),
	keyHolds, keyRunApprovals}

// polled reports whether a loop reads a record far more often than it changes.
func polled(bucket, key []byte) bool {
	if bytes.Equal(bucket, bucketRecords) {
		return slices.ContainsFunc(polledKeys, func(prefix []byte) bool { return bytes.HasPrefix(key, prefix) })
	}
	return bytes.Equal(bucket, bucketWithheld)
}

// borrow is like get without the copy, so the caller must not change the result. A missing record has the zero value.
func borrow[R any](tx *bolt.Tx, bucket, key []byte) (R, error) {
	var r R
	if decoded.Lend(key, recordIn(tx, bucket, key), &r) {
		return r, nil
	}
	r, _, err := get[R](tx, bucket, key)
	return r, err
}
