package fsm

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strings"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

// actPart locates the audit records (acts) of one kind. Their keys are a prefix followed by the log index.
type actPart struct{ bucket, prefix []byte }

// Each kind of audit record has its own key range and quota, so that frequent automated writes cannot evict
// the record of an upgrade's start. Records that are not in a hash chain are divided into these two kinds.
const (
	actOnData    byte = 'd' // profiles, their params, and logins
	actOnCluster byte = 'k'
	actsKept          = 10_000 // per kind
)

func looseActs(kind byte) actPart { return actPart{bucketActs, []byte{kind}} }

func chainOf(c model.AuditClass) actPart { return actPart{bucketAudit, []byte(c + "\x00")} }

func (p actPart) key(index uint64) []byte {
	return binary.BigEndian.AppendUint64(slices.Clip(p.prefix), index)
}

// before returns the newest record before index, and a cursor positioned on that record. key is nil if there
// is none.
func (p actPart) before(tx *bolt.Tx, index uint64) (c *bolt.Cursor, key, raw []byte) {
	c = tx.Bucket(p.bucket).Cursor()
	if key, _ = c.Seek(p.key(index)); key == nil {
		key, raw = c.Last()
	} else {
		key, raw = c.Prev()
	}
	if !bytes.HasPrefix(key, p.prefix) {
		return c, nil, nil
	}
	return c, key, raw
}

// from returns the oldest record at or after index.
func (p actPart) from(tx *bolt.Tx, index uint64) (key, raw []byte) {
	key, raw = tx.Bucket(p.bucket).Cursor().Seek(p.key(index))
	if !bytes.HasPrefix(key, p.prefix) {
		return nil, nil
	}
	return key, raw
}

// actRecord is the stored form of an audit record that is not in a hash chain.
type actRecord struct {
	model.Act
	Number uint64 `json:"number"` // sequence number within its kind, without gaps
}

// addAct adds an audit record outside the hash chains. If its kind then exceeds the quota, the oldest record
// of that kind is evicted.
func addAct(e entry, kind byte, a model.Act) error {
	part, r := looseActs(kind), actRecord{Act: a}
	if _, key, raw := part.before(e.tx, math.MaxUint64); key != nil {
		var last actRecord
		if err := decodeRecord(bucketActs, key, raw, &last); err != nil {
			return err
		}
		r.Number = last.Number + 1
	}
	if err := put(e.tx, bucketActs, part.key(a.Index), r); err != nil {
		return err
	}
	var oldest actRecord
	key, raw := part.from(e.tx, 0)
	if err := decodeRecord(bucketActs, key, raw, &oldest); err != nil || r.Number-oldest.Number < actsKept {
		return err
	}
	return e.tx.Bucket(bucketActs).Delete(key)
}

// chainEnd is the last line of a chain. It is stored for each class rather than looked up, because a
// backward cursor misses lines after deletions in the same transaction.
type chainEnd struct {
	Seq    uint64 `json:"seq"`
	Index  uint64 `json:"index"`
	Digest string `json:"digest"`
}

const (
	maxChains      = 32  // far more than the number of audit classes
	chainBatchSize = 100 // records of each kind moved into chains per command; small, so that a long old trail does not delay writes
)

// mayChain returns an error if the audit class cannot have a hash chain.
func mayChain(tx *bolt.Tx, c model.AuditClass) error {
	known := c != "" && tx.Bucket(bucketChains).Get([]byte(c)) != nil
	if known || c != "" && len(c) <= 32 && !strings.Contains(string(c), "\x00") && fewer(tx, bucketChains, maxChains) {
		return nil
	}
	return ErrInvalid
}

// chainAct appends a line to its class's hash chain. It also moves a batch of lines that are not in a chain
// yet: those written before chains were introduced, and those written in the old format since then.
func chainAct(e entry, a model.Act) error {
	if key, _ := e.tx.Bucket(bucketActs).Cursor().First(); key != nil {
		if err := takeIn(e); err != nil {
			return err
		}
	}
	return link(e.tx, a)
}

func takeIn(e entry) error {
	left := false
	for _, kind := range []byte{actOnData, actOnCluster} {
		class := classOfLoose(kind)
		for n := 0; ; n++ {
			end, _, err := get[chainEnd](e.tx, bucketChains, []byte(class))
			if err != nil {
				return err
			}
			key, raw := looseActs(kind).from(e.tx, end.Index+1)
			if left = left || key != nil && n == chainBatchSize; key == nil || n == chainBatchSize {
				break
			}
			var r actRecord
			if err := decodeRecord(bucketActs, key, raw, &r); err != nil {
				return err
			}
			r.Class, r.Taken = class, e.index
			if err := link(e.tx, r.Act); err != nil {
				return err
			}
		}
	}
	if left {
		return nil
	}
	return emptyBucket(e.tx, bucketActs)
}

func classOfLoose(kind byte) model.AuditClass {
	if kind == actOnData {
		return model.AuditEarlierData
	}
	return model.AuditEarlier
}

// link appends a line that holds the digest of its predecessor. Beyond the quota it evicts the oldest line,
// whose digest survives in the line after it.
func link(tx *bolt.Tx, a model.Act) error {
	last, _, err := get[chainEnd](tx, bucketChains, []byte(a.Class))
	if err != nil {
		return err
	}
	a.Seq, a.Previous = last.Seq+1, last.Digest
	part := chainOf(a.Class)
	key := part.key(a.Index)
	if err := put(tx, bucketAudit, key, a); err != nil {
		return err
	}
	end := chainEnd{Seq: a.Seq, Index: a.Index, Digest: export.AuditDigest(tx.Bucket(bucketAudit).Get(key))}
	if err := put(tx, bucketChains, []byte(a.Class), end); err != nil {
		return err
	}
	var oldest model.Act
	key, raw := part.from(tx, 0)
	if err := decodeRecord(bucketAudit, key, raw, &oldest); err != nil || a.Seq-oldest.Seq < export.AuditKept {
		return err
	}
	return tx.Bucket(bucketAudit).Delete(key)
}

// ActsOf is like Acts for a single class.
func (p Past) ActsOf(class model.AuditClass, before uint64, limit int) (acts []model.Act, err error) {
	acts = []model.Act{}
	part := chainOf(class)
	c, key, raw := part.before(p.tx, cmp.Or(before, math.MaxUint64))
	for ; len(acts) < limit && bytes.HasPrefix(key, part.prefix); key, raw = c.Prev() {
		var a model.Act
		if err := decodeRecord(bucketAudit, key, raw, &a); err != nil {
			return nil, err
		}
		acts = append(acts, a)
	}
	return acts, nil
}

// Acts returns up to limit audit lines before the given index, newest first, and reads no others. Index 0
// starts at the newest.
func (v *View) Acts(before uint64, limit int) ([]model.Act, error) {
	acts := []model.Act{}
	read := func(part actPart, after uint64) error {
		c, key, raw := part.before(v.tx, cmp.Or(before, math.MaxUint64))
		for n := 0; n < limit && bytes.HasPrefix(key, part.prefix) && bytes.Compare(key, part.key(after)) > 0; n++ {
			var r actRecord // chained lines have no number
			if err := decodeRecord(part.bucket, key, raw, &r); err != nil {
				return err
			}
			acts = append(acts, r.Act)
			key, raw = c.Prev()
		}
		return nil
	}
	for _, kind := range []byte{actOnData, actOnCluster} {
		taken, _, err := get[chainEnd](v.tx, bucketChains, []byte(classOfLoose(kind)))
		if err == nil {
			err = read(looseActs(kind), taken.Index)
		}
		if err != nil {
			return nil, err
		}
	}
	err := v.tx.Bucket(bucketChains).ForEach(func(class, _ []byte) error { return read(chainOf(model.AuditClass(class)), 0) })
	slices.SortFunc(acts, func(a, b model.Act) int { return cmp.Compare(b.Index, a.Index) })
	return acts[:min(limit, len(acts))], err
}
