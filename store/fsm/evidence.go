package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
)

// This file stores the records of model/evidence, and drops the oldest.

// OpRetentionSet changes the retention. Its body is a model.Retention.
const OpRetentionSet Op = "retention.set"

// expiredPerCommand is how many records one command drops for their age, so that a wrong clock cannot erase the rest.
const expiredPerCommand = 3

// evidenceWriter accounts for the writes of one command.
type evidenceWriter struct {
	entry
	usage  evidence.Usage
	expire int // how many records may still be dropped for their age
}

// evidenceAt returns the zero Record if key has none.
func evidenceAt(tx *bolt.Tx, key string) (evidence.Record, error) {
	r, _, err := get[evidence.Record](tx, bucketEvidence, []byte(key))
	return r, err
}

func defaultUsage() (u evidence.Usage) {
	u.Days, u.MiB = evidence.DefaultDays, evidence.DefaultMiB
	return u
}

// Retention returns the bounds of the evidence, and its size.
func (v *View) Retention() (model.RetentionStatus, error) {
	r, err := evidenceAt(v.tx, evidence.KeyUsage)
	if r.Usage == nil {
		return defaultUsage().RetentionStatus, err
	}
	return r.Usage.RetentionStatus, err
}

// writeEvidence calls write, and then applies the retention. Below EstateLevel it does nothing.
func (e entry) writeEvidence(write func(*evidenceWriter) error) error {
	if b, err := behaviourIn(e.tx); err != nil || !b.estate {
		return err
	}
	r, err := evidenceAt(e.tx, evidence.KeyUsage)
	if err != nil {
		return err
	}
	w := &evidenceWriter{entry: e, usage: defaultUsage(), expire: expiredPerCommand}
	if r.Usage != nil {
		w.usage = *r.Usage
	} else if err := w.keepEarlierReceipts(); err != nil {
		return err
	}
	if err := write(w); err != nil {
		return err
	}
	if err := w.dropOldest(); err != nil {
		return err
	}
	return put(e.tx, bucketEvidence, []byte(evidence.KeyUsage), evidence.Record{Usage: &w.usage})
}

func (w *evidenceWriter) size(key string) int64 {
	if raw := w.tx.Bucket(bucketEvidence).Get([]byte(key)); raw != nil {
		return int64(len(key) + len(raw))
	}
	return 0
}

func (w *evidenceWriter) set(key string, r evidence.Record) error {
	w.tx.Bucket(bucketEvidence).FillPercent = 1 // nearly all new keys sort after the others
	before := w.size(key)
	err := put(w.tx, bucketEvidence, []byte(key), r)
	w.usage.Bytes += w.size(key) - before
	return err
}

func (w *evidenceWriter) remove(key string) error {
	w.usage.Bytes -= w.size(key)
	return w.tx.Bucket(bucketEvidence).Delete([]byte(key))
}

func (w *evidenceWriter) log(subject string, r evidence.Record) error {
	w.usage.Written++
	return w.set(fmt.Sprintf("%s%s/%010d/%s", evidence.LogPrefix, w.at, w.usage.Written, subject), r)
}

func (w *evidenceWriter) expired(stamp string) bool {
	now, err := time.Parse(time.RFC3339, w.at)
	return err == nil && stamp < model.Stamp(now.AddDate(0, 0, -w.usage.Days))
}

func (w *evidenceWriter) dropOldest() error {
	for key := []byte(evidence.LogPrefix); ; w.expire-- {
		key, _ = w.tx.Bucket(bucketEvidence).Cursor().Seek(key)
		key = bytes.Clone(key)
		at, _ := evidence.SplitKey(key)
		full := w.usage.Bytes > int64(w.usage.MiB)<<20
		if at == "" || !full && (w.expire <= 0 || !w.expired(at)) {
			return nil
		}
		w.usage.Dropped = max(w.usage.Dropped, at)
		if err := w.remove(string(key)); err != nil {
			return err
		}
	}
}

func setRetention(e entry, c model.Retention) error {
	within := func(n, least, most int) bool { return n == 0 || least <= n && n <= most }
	if !within(c.Days, evidence.MinDays, evidence.MaxDays) || !within(c.MiB, evidence.MinMiB, evidence.MaxMiB) {
		return ErrInvalid
	}
	return e.writeEvidence(func(w *evidenceWriter) error {
		w.usage.Days = cmp.Or(c.Days, w.usage.Days)
		w.usage.MiB = cmp.Or(c.MiB, w.usage.MiB)
		w.expire = math.MaxInt
		return w.forgetHosts()
	})
}

func describeRetention(c model.Retention) string {
	text := "set the retention of the hosts' history"
	if c.Days != 0 {
		text += fmt.Sprintf(", %d days", c.Days)
	}
	if c.MiB != 0 {
		text += fmt.Sprintf(", %d MiB", c.MiB)
	}
	return text
}
