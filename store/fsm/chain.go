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
	"github.com/theseusd/theseus/store/auditfile"
)

// actPart is where acts of one kind are: keys with a prefix, and the index behind it.
type actPart struct{ bucket, prefix []byte }

// What programs do all day must not drive out who started an upgrade: each kind of act has its
// own part, and its own share. Those without a chain have two.
const (
	actOnData    byte = 'd' // profiles, their params, and logins
	actOnCluster byte = 'k'
	actsKept          = 10_000 // of each of the two
)

func looseActs(kind byte) actPart { return actPart{bucketActs, []byte{kind}} }

func chainOf(c model.AuditClass) actPart { return actPart{bucketAudit, []byte(c + "\x00")} }

func (p actPart) key(index uint64) []byte {
	return binary.BigEndian.AppendUint64(slices.Clip(p.prefix), index)
}

// before is the newest record before an index, and the cursor there; no key: there is none.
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

// from is the oldest record from an index on.
func (p actPart) from(tx *bolt.Tx, index uint64) (key, raw []byte) {
	key, raw = tx.Bucket(p.bucket).Cursor().Seek(p.key(index))
	if !bytes.HasPrefix(key, p.prefix) {
		return nil, nil
	}
	return key, raw
}

// actRecord is an act without a chain as it is kept.
type actRecord struct {
	model.Act
	Number uint64 `json:"number"` // among those of its kind, without gaps
}

// addAct adds a line that is in no chain, and forgets the oldest of its kind when there are
// too many.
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

// chainEnd is the last line of a chain. It is on record by the class, and not looked for among the
// lines: a cursor that goes backwards misses some where the same transaction has deleted others.
type chainEnd struct {
	Seq    uint64 `json:"seq"`
	Index  uint64 `json:"index"`
	Digest string `json:"digest"`
}

const (
	chainsMost  = 32  // there are far fewer
	takenAtOnce = 100 // acts of each kind: a trail from before there were chains may be long, and nobody is to wait for it
)

// mayChain refuses a class that cannot have a chain.
func mayChain(tx *bolt.Tx, c model.AuditClass) error {
	known := c != "" && tx.Bucket(bucketChains).Get([]byte(c)) != nil
	if known || c != "" && len(c) <= 32 && !strings.Contains(string(c), "\x00") && fewer(tx, bucketChains, chainsMost) {
		return nil
	}
	return ErrInvalid
}

// chainAct adds a line to the chain of its class, and takes in some that have none: those from
// before there were chains, and what came in the old form since.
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
			if left = left || key != nil && n == takenAtOnce; key == nil || n == takenAtOnce {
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

// link has a new line hold the digest of the last one in its chain. The oldest goes when there
// are too many: its digest stays, in the one behind it.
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
	end := chainEnd{Seq: a.Seq, Index: a.Index, Digest: auditfile.Digest(tx.Bucket(bucketAudit).Get(key))}
	if err := put(tx, bucketChains, []byte(a.Class), end); err != nil {
		return err
	}
	var oldest model.Act
	key, raw := part.from(tx, 0)
	if err := decodeRecord(bucketAudit, key, raw, &oldest); err != nil || a.Seq-oldest.Seq < auditfile.Kept {
		return err
	}
	return tx.Bucket(bucketAudit).Delete(key)
}

// ActsOf are the lines of one class before index, as Acts has those of all.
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

// Acts are the lines of the audit trail before index, the newest first, limit of
// them at most; 0 is from the newest on. No others are read.
func (v *View) Acts(before uint64, limit int) ([]model.Act, error) {
	acts := []model.Act{}
	read := func(part actPart, after uint64) error {
		c, key, raw := part.before(v.tx, cmp.Or(before, math.MaxUint64))
		for n := 0; n < limit && bytes.HasPrefix(key, part.prefix) && bytes.Compare(key, part.key(after)) > 0; n++ {
			var r actRecord // in a chain it has no number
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
