package fsm

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/store/fsm/codec"
)

// The records are JSON values in flat buckets. Singleton records are stored by name in bucketRecords; every
// other kind has its own bucket.
var (
	bucketMeta     = []byte("meta")
	bucketRecords  = []byte("records")
	bucketMembers  = []byte("members")
	bucketEnrolled = []byte("enrolled") // joiners that may be added
	bucketRemoved  = []byte("removed")  // members that were removed, by id
	bucketInvites  = []byte("invites")  // join tokens
	bucketUsers    = []byte("users")
	bucketTokens   = []byte("tokens")
	bucketProfiles = []byte("profiles") // read by recordIn and eachRecord, written by entry.storeProfile
	bucketHistory  = []byte("history")  // upgrades that ended, newest first
	bucketRuns     = []byte("runs")     // see runParts
	bucketJobs     = []byte("jobs")
	bucketAudit    = []byte("audit")  // the audit trail, in chains
	bucketChains   = []byte("chains") // the last line of each chain
	bucketActs     = []byte("acts")   // audit lines that are not chained yet
	bucketReceipts = []byte("receipts")
	bucketEvidence = []byte(export.Evidence) // see package evidence
	bucketWithheld = []byte(export.Withheld)
	bucketRestore  = []byte("restore") // records of a backup that are not swapped in yet
	bucketAnswers  = []byte("answers") // request id to answer
	bucketOrder    = []byte("order")   // eviction order of the answers
)

var (
	keyCluster = []byte("cluster")
	keyStaging = []byte("staging")
	keyUpgrade = []byte("upgrade")
	keyCanary  = []byte("canary")
	keyRelease = []byte("release") // the last finished upgrade, once it is unstaged
	keyKeys    = []byte("keys")    // lists of trusted keys
)

// Buckets returns the buckets of a new records.db.
func Buckets() [][]byte {
	return [][]byte{bucketMeta, bucketRecords, bucketMembers, bucketUsers, bucketTokens,
		bucketProfiles, bucketHistory, bucketJobs, bucketActs, bucketRestore, bucketAnswers, bucketOrder,
		bucketEnrolled, bucketRemoved, bucketInvites, bucketAudit, bucketChains, bucketReceipts, bucketRuns, bucketEvidence,
		bucketWithheld, bucketParams}
}

// recordIn returns a record's JSON, or nil if it does not exist.
func recordIn(tx *bolt.Tx, bucket, key []byte) []byte {
	if bytes.Equal(bucket, bucketProfiles) {
		return profilesIn(tx).Get(key)
	}
	return tx.Bucket(bucket).Get(key)
}

// eachRecord iterates over a bucket in key order.
func eachRecord(tx *bolt.Tx, bucket []byte, do func(key, raw []byte) error) error {
	if bytes.Equal(bucket, bucketProfiles) {
		return profilesIn(tx).Each(nil, func(p profileEntry) (bool, error) { return true, do(p.Name, p.Record()) })
	}
	return tx.Bucket(bucket).ForEach(do)
}

// get reads one record strictly; ok is false when there is none.
func get[R any](tx *bolt.Tx, bucket, key []byte) (r R, ok bool, err error) {
	raw := recordIn(tx, bucket, key)
	if raw == nil {
		return r, false, nil
	}
	return r, true, decodeRecord(bucket, key, raw, &r)
}

func decodeRecord(bucket, key, raw []byte, r any) error {
	raw, err := faultyRead(bucket, raw)
	switch {
	case err != nil:
	case !cached(bucket, key, raw):
		err = strictjson.Known(raw, r)
	case !decoded.Load(key, raw, r):
		if err = strictjson.Known(raw, r); err == nil {
			decoded.Decoded(key, raw, r)
		}
	}
	if err != nil {
		return fmt.Errorf("read record %s/%s: %w: %w", bucket, key, ErrUnreadable, err)
	}
	return nil
}

// ErrUnreadable is returned for a record that this version cannot read.
var ErrUnreadable = errors.New("this version cannot read it")

// must is like get, but returns ErrNotFound for a missing record.
func must[R any](tx *bolt.Tx, bucket, key []byte) (R, error) {
	r, ok, err := get[R](tx, bucket, key)
	if err == nil && !ok {
		err = ErrNotFound
	}
	return r, err
}

// keyLimit is the maximum length of a record's name, far below bbolt's limit. If bbolt refused a name, the
// command could not be applied, and every member would stop.
const keyLimit = 1024

func put(tx *bolt.Tx, bucket, key []byte, r any) error {
	if len(key) == 0 || len(key) > keyLimit {
		return ErrInvalid
	}
	raw, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("write record %s/%s: %w", bucket, key, err)
	}
	if cached(bucket, key, raw) {
		decoded.Encoded(key, raw, r)
	}
	return tx.Bucket(bucket).Put(key, raw)
}

// put stores a record and adds it to the change feed. All user-visible records are written through put and
// drop.
func (e entry) put(bucket, key []byte, r any) error {
	action := Updated
	if e.tx.Bucket(bucket).Get(key) == nil {
		action = Created
	}
	if err := put(e.tx, bucket, key, r); err != nil {
		return err
	}
	e.note(bucket, key, action)
	return nil
}

func (e entry) drop(bucket, key []byte) error {
	if e.tx.Bucket(bucket).Get(key) != nil {
		e.note(bucket, key, Deleted)
	}
	return e.tx.Bucket(bucket).Delete(key)
}

// list reads a whole bucket in the order of its keys.
func list[R any](tx *bolt.Tx, bucket []byte) ([]R, error) {
	all := []R{}
	err := eachRecord(tx, bucket, func(k, raw []byte) error {
		var r R
		if err := decodeRecord(bucket, k, raw, &r); err != nil {
			return err
		}
		all = append(all, r)
		return nil
	})
	return all, err
}

// listPrefix reads the records whose keys begin with prefix, in the order of their keys.
func listPrefix[R any](tx *bolt.Tx, bucket, prefix []byte) (all []R, err error) {
	c, count := tx.Bucket(bucket).Cursor(), 0
	for key, _ := c.Seek(prefix); key != nil && bytes.HasPrefix(key, prefix); key, _ = c.Next() {
		count++
	}
	all = slices.Grow(all, count)[:count]
	key, raw := c.Seek(prefix)
	for i := range all {
		if err := decodeRecord(bucket, key, raw, &all[i]); err != nil {
			return nil, err
		}
		key, raw = c.Next()
	}
	return all, nil
}

// Archives returns the digests of the packages that the records refer to. No other package is kept.
func (v *View) Archives() ([]string, error) {
	var known []string
	if s, ok, err := get[model.Staging](v.tx, bucketRecords, keyStaging); err != nil {
		return nil, err
	} else if ok {
		known = append(known, s.Archive.Digest)
	}
	runs, err := v.Runs()
	if err != nil {
		return nil, err
	}
	for _, u := range runs {
		if kind.StoresPackage(u.Archive) && !slices.Contains(known, u.Archive.Digest) {
			known = append(known, u.Archive.Digest)
		}
	}
	release, err := v.Release()
	if err != nil {
		return nil, err
	}
	migrates := release != nil && len(release.Migrated) < len(release.Archive.Migrations)
	if migrates && !slices.Contains(known, release.Archive.Digest) {
		known = append(known, release.Archive.Digest)
	}
	parked, err := v.Parked()
	for _, u := range parked {
		if kind.StoresPackage(u.Archive) && !slices.Contains(known, u.Archive.Digest) {
			known = append(known, u.Archive.Digest)
		}
	}
	return known, err
}

// Check returns an error unless this version can decode every record. It is the first step of a trial run.
func (v *View) Check() error {
	tx := v.tx
	for _, check := range []func() error{
		func() error { return checkLevel(tx) },
		func() error { _, err := v.Archives(); return err },
		func() error { _, _, err := get[model.Upgrade](tx, bucketRecords, keyRelease); return err },
		func() error { _, _, err := get[model.Authorities](tx, bucketRecords, keyAuthorities); return err },
		func() error { _, _, err := get[model.Canary](tx, bucketRecords, keyCanary); return err },
		func() error { _, err := v.KeyLists(); return err },
		func() error { return readable[model.Member](tx, bucketMembers) },
		func() error { return readable[model.Enrolment](tx, bucketEnrolled) },
		func() error { return readable[model.Removal](tx, bucketRemoved) },
		func() error { return readable[model.JoinToken](tx, bucketInvites) },
		func() error { return readable[model.User](tx, bucketUsers) },
		func() error { return readable[model.Token](tx, bucketTokens) },
		func() error { return readable[model.Profile](tx, bucketProfiles) },
		func() error { return readable[model.Upgrade](tx, bucketHistory) },
		func() error { return readable[model.Job](tx, bucketJobs) },
		func() error { return readable[actRecord](tx, bucketActs) },
		func() error { return readable[model.Act](tx, bucketAudit) },
		func() error { return readable[chainEnd](tx, bucketChains) },
		func() error { return readable[ReceiptPut](tx, bucketReceipts) },
		func() error { return readable[evidence.Record](tx, bucketEvidence) },
		func() error { return readable[model.Withheld](tx, bucketWithheld) },
		func() error { _, err := Past{v}.Outbox(); return err },
		func() error { _, err := v.ScheduledBackups(); return err },
		func() error { _, err := listPrefix[patch.Received](tx, bucketRecords, receivedKey("")); return err },
		func() error { _, err := v.LeftDown(); return err },
		func() error { _, err := v.AlertServers(); return err },
		func() error { _, err := listPrefix[[]patch.Approval](tx, bucketRecords, keyRunApprovals); return err },
		func() error { _, err := v.Troubles(); return err },
		func() error { _, err := v.MigrationRecord(); return err },
		func() error { _, err := v.ServiceData(); return err },
		func() error { _, err := v.settings(); return err },
		func() error { _, err := listPrefix[patch.Proof](tx, bucketRecords, proofKey("")); return err },
		func() error { _, err := listPrefix[model.PatchState](tx, bucketRecords, patchStateKey("")); return err },
		func() error { _, err := v.estate(); return err },
		func() error { _, err := v.Preparations(); return err },
		func() error { _, err := v.PatchSchedules(); return err },
		func() error { _, _, err := get[restoring](tx, bucketRecords, keyRestore); return err },
		func() error { _, _, err := get[map[string]spent](tx, bucketRecords, keyQuotas); return err },
		func() error { _, _, err := get[string](tx, bucketRecords, keyHeld); return err },
		func() error { _, _, err := get[[]Converted](tx, bucketRecords, keyConverted); return err },
		func() error { _, _, err := get[[]model.Backup](tx, bucketRecords, keyBackups); return err },
	} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

// readable returns an error unless every record in a bucket can be decoded.
func readable[R any](tx *bolt.Tx, bucket []byte) error {
	form := codec.FormOf[R]()
	return eachRecord(tx, bucket, func(k, raw []byte) error {
		if seen, err := faultyRead(bucket, raw); err == nil && form.Fits(seen) {
			return nil
		}
		var r R
		return decodeRecord(bucket, k, raw, &r)
	})
}

// Meta returns the bucket with the applied log position and the store's other log metadata. It changes in the
// same transaction as the records, so the file is always a valid snapshot. The digest excludes it.
func Meta(tx *bolt.Tx) *bolt.Bucket { return tx.Bucket(bucketMeta) }

var keyPosition = []byte("position")

// Position identifies a log entry by index and term.
type Position struct {
	Index, Term uint64
}

func (p Position) bytes() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, p.Index), p.Term)
}

// PositionIn returns the position of the last applied entry.
func PositionIn(tx *bolt.Tx) Position {
	raw := Meta(tx).Get(keyPosition)
	if len(raw) != 16 {
		return Position{}
	}
	return Position{Index: binary.BigEndian.Uint64(raw), Term: binary.BigEndian.Uint64(raw[8:])}
}

// PutPosition records p as the last applied entry.
func PutPosition(tx *bolt.Tx, p Position) error {
	if err := feedIn(tx).Move(p.bytes()); err != nil {
		return err
	}
	return Meta(tx).Put(keyPosition, p.bytes())
}

// Index returns the index of the last log entry that v reflects.
func (v *View) Index() uint64 { return PositionIn(v.tx).Index }
