package fsm

import (
	"bytes"

	"github.com/theseusd/theseus/store/fsm/internal/memo"
)

// decoded caches the records that grow with the cluster, or whose number does. Every member reads them for each
// command of a run, and would spend most of its time decoding them.
var decoded = memo.New(16384)

// cached reports whether a record is kept in decoded.
func cached(bucket, key []byte) bool {
	if !bytes.Equal(bucket, bucketRecords) {
		return bytes.Equal(bucket, bucketMembers) || bytes.Equal(bucket, bucketRuns)
	}
	switch string(key) {
	case string(keyUpgrade), string(keyRelease), string(keyStaging), string(keyLabels), string(keyRuns):
		return true
	}
	return false
}
