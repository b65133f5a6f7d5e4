package raftlog

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/store/fsm"
)

// Raft compacts its log after each snapshot, but an upgrade's trial runs replay all commands since staging.
// While retention is on, commands are therefore copied to a separate bucket before they are deleted. Raft
// never reads that bucket.
var (
	bucketRetained = []byte("retained")  // commands by index, as in the log
	keyRetention   = []byte("retention") // in bucketAbout
)

// retention describes the range of retained commands.
type retention struct {
	After   uint64 `json:"after"`   // retention starts after this index
	Through uint64 `json:"through"` // commands up to here are in the bucket, later ones in the log
	Size    int    `json:"size"`    // bytes in the bucket
	Limit   int    `json:"limit"`   // maximum Size
	Over    bool   `json:"over"`    // the limit was exceeded, and the bucket was cleared
}

// Retain keeps the commands applied from now on available to Commands, until Release is called or they exceed
// limit bytes.
func (l *Log) Retain(limit int) error {
	at := l.applied().Index
	return l.retainFrom(&retention{After: at, Through: at, Limit: limit})
}

// Release ends retention. It is safe to call at any time.
func (l *Log) Release() error { return l.retainFrom(nil) }

// Retained returns the number of entries applied since Retain, or 0 if retention is off or over its limit.
func (l *Log) Retained() uint64 {
	r, on, err := l.retention()
	if err != nil || !on || r.Over {
		return 0
	}
	applied := l.applied().Index
	return applied - min(applied, r.After)
}

func retentionIn(tx *bolt.Tx) (r retention, on bool, err error) {
	raw := tx.Bucket(bucketAbout).Get(keyRetention)
	if raw == nil {
		return r, false, nil
	}
	if err := strictjson.Decode(raw, &r); err != nil {
		return r, true, fmt.Errorf("read the range of retained commands: %w", err)
	}
	return r, true, nil
}

func (r *retention) put(tx *bolt.Tx) error {
	raw, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return tx.Bucket(bucketAbout).Put(keyRetention, raw)
}

func (l *Log) retention() (r retention, on bool, err error) {
	err = l.db.View(func(tx *bolt.Tx) error {
		r, on, err = retentionIn(tx)
		return err
	})
	return r, on, err
}

func (l *Log) retainFrom(r *retention) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.release(); err != nil || r == nil {
		return err
	}
	if err := l.db.Update(r.put); err != nil {
		return fmt.Errorf("retain commands of the log: %w", err)
	}
	return nil
}

// release ends retention, and writes nothing if it is off. The caller holds mu.
func (l *Log) release() error {
	if _, on, err := l.retention(); !on {
		return err
	}
	if err := l.db.Update(release); err != nil {
		return fmt.Errorf("release the retained commands of the log: %w", err)
	}
	return nil
}

func release(tx *bolt.Tx) error {
	if err := clearRetained(tx); err != nil {
		return err
	}
	return tx.Bucket(bucketAbout).Delete(keyRetention)
}

func clearRetained(tx *bolt.Tx) error {
	if err := tx.DeleteBucket(bucketRetained); err != nil {
		return err
	}
	_, err := tx.CreateBucket(bucketRetained)
	return err
}

// retain copies commands into the retained bucket before they are deleted. through is the last index to copy.
// If the log does not belong to the generation named home, it ends retention instead. The caller has locked
// out readers.
func (l *Log) retain(home string, through uint64) error {
	r, on, err := l.retention()
	if err != nil || !on || r.Over || through <= r.Through {
		return err
	}
	now, err := l.at.entries.Home()
	if err != nil {
		return err
	}
	if now != home {
		return l.release()
	}
	return l.db.Update(func(tx *bolt.Tx) error {
		for i := r.Through + 1; i <= through && !r.Over; i++ {
			data, err := commandIn(l.at.entries, i)
			if errors.Is(err, raft.ErrLogNotFound) {
				return release(tx)
			}
			if err != nil {
				return err
			}
			if err := r.add(tx, i, data); err != nil {
				return err
			}
		}
		return r.put(tx)
	})
}

func (r *retention) add(tx *bolt.Tx, index uint64, data []byte) error {
	r.Through, r.Size = index, r.Size+len(data)
	if r.Size > r.Limit {
		r.Over, r.Size = true, 0
		return clearRetained(tx)
	}
	if data == nil {
		return nil
	}
	b := tx.Bucket(bucketRetained)
	b.FillPercent = 1 // commands arrive in order
	return b.Put(indexKey(index), data)
}

// commandIn returns the command at index. It returns nil for chunks and Raft's internal entries, which change
// no record.
func commandIn(in entries, index uint64) ([]byte, error) {
	var l raft.Log
	s, err := entryIn(in, index, &l)
	if err != nil || s != nil || l.Type != raft.LogCommand || fsm.IsChunk(l.Data) {
		return nil, err
	}
	return l.Data, nil
}

// Errors returned by Commands.
var (
	ErrCompacted = errors.New("the log does not reach back that far")
	ErrTooMuch   = errors.New("too many commands to replay")
)

// Commands calls each for the commands in (after, through], in order.
func (l *Log) Commands(after, through uint64, each func(index uint64, data []byte) error) error {
	return l.at.read(func(in entries) error {
		from, tooMuch, err := l.retained(after, through, each)
		for i := from + 1; err == nil && i <= through; i++ {
			var data []byte
			data, err = commandIn(in, i)
			if err == nil && data != nil {
				err = each(i, data)
			}
		}
		switch {
		case errors.Is(err, raft.ErrLogNotFound) && tooMuch:
			return ErrTooMuch
		case errors.Is(err, raft.ErrLogNotFound):
			return ErrCompacted
		}
		return err
	})
}

// retained calls each for the commands in the retained bucket, and returns the index after which the log
// continues. tooMuch reports that the limit was exceeded.
func (l *Log) retained(after, through uint64, each func(index uint64, data []byte) error) (from uint64, tooMuch bool, err error) {
	from = after
	err = l.db.View(func(tx *bolt.Tx) error {
		r, on, err := retentionIn(tx)
		if tooMuch = r.Over; err != nil || !on || r.Over || r.After > after {
			return err
		}
		c := tx.Bucket(bucketRetained).Cursor()
		for k, data := c.Seek(indexKey(after + 1)); k != nil && indexOf(k) <= through; k, data = c.Next() {
			if err := each(indexOf(k), clone(data)); err != nil {
				return err
			}
		}
		from = max(after, r.Through)
		return nil
	})
	return from, tooMuch, err
}
