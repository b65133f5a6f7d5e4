package fsm

import (
	"bufio"
	"bytes"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

// RestoreBegin starts restoring a backup into a new cluster. It drops any uncommitted restore.
type RestoreBegin struct {
	ID     string             `json:"id"`
	By     string             `json:"by"`
	Backup model.BackupHeader `json:"backup"`
}

// RestorePut adds records to a restore. Have is the number of records that the restore must already hold.
type RestorePut struct {
	ID      string          `json:"id"`
	Have    int             `json:"have"`
	Records []export.Record `json:"records"`
}

// RestoreCommit replaces the cluster's records with the restored ones, if all have arrived and the cluster is
// still new.
type RestoreCommit struct {
	ID      string `json:"id"`
	Records int    `json:"records"`
	Digest  string `json:"digest"`
	Cluster string `json:"cluster"` // the cluster's new ID
}

// RestoreRef names a restore.
type RestoreRef struct {
	ID string `json:"id"`
}

// restoring is the record of a restore in progress.
type restoring struct {
	ID      string             `json:"id"`
	By      string             `json:"by"`
	Begun   string             `json:"begun"`
	Backup  model.BackupHeader `json:"backup"`
	Records int                `json:"records"` // so far
}

var keyRestore = []byte("restore")

func restoreOps() map[Op]op {
	return map[Op]op{
		OpRestoreBegin:  with(beginRestore, RestoreBegin{ID: "sample"}),
		OpRestorePut:    with(putRestore, RestorePut{ID: "sample"}),
		OpRestoreCommit: with(commitRestore, RestoreCommit{ID: "sample"}),
		OpRestoreDrop:   with(dropRestore, RestoreRef{ID: "sample"}),

		OpRestoreDismiss: with(dismissGaps, RestoreDismiss{}).from(IdentityLevel),
	}
}

// Untouched reports whether a cluster is new: it has only its members and its first user.
func (v *View) Untouched() (bool, error) { return untouched(v.tx), nil }

func untouched(tx *bolt.Tx) bool {
	for _, key := range [][]byte{keyStaging, keyUpgrade, keyRelease, keyRuns} {
		if tx.Bucket(bucketRecords).Get(key) != nil {
			return false
		}
	}
	return fewer(tx, bucketProfiles, 1) && fewer(tx, bucketHistory, 1) && fewer(tx, bucketUsers, 2)
}

// fewer reports whether a bucket's record count is below the given number.
func fewer(tx *bolt.Tx, bucket []byte, than int) bool {
	n, c := 0, tx.Bucket(bucket).Cursor()
	for k, _ := c.First(); k != nil && n < than; k, _ = c.Next() {
		n++
	}
	return n < than
}

func beginRestore(e entry, c RestoreBegin) error {
	if c.ID == "" || !untouched(e.tx) {
		return ErrConflict
	}
	if err := emptyBucket(e.tx, bucketRestore); err != nil {
		return err
	}
	return e.put(bucketRecords, keyRestore, restoring{ID: c.ID, By: c.By, Begun: e.at, Backup: c.Backup})
}

// restoreIn returns the restore in progress, if it has the given ID.
func restoreIn(tx *bolt.Tx, id string) (restoring, error) {
	r, ok, err := get[restoring](tx, bucketRecords, keyRestore)
	if err == nil && (!ok || r.ID != id) {
		err = ErrConflict
	}
	return r, err
}

func putRestore(e entry, c RestorePut) error {
	r, err := restoreIn(e.tx, c.ID)
	if err != nil {
		return err
	}
	if r.Records != c.Have {
		return ErrConflict
	}
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	for _, one := range c.Records {
		place := one.Place()
		long := len(one.Key) > keyLimit || !b.restoresAnyKey && len(place) > keyLimit
		if !backedUp([]byte(one.Bucket)) || len(one.Key) == 0 || long || len(one.Value) == 0 {
			return ErrInvalid
		}
		if one.Bucket == export.Settings {
			if _, err := export.ReadSetting(one); err != nil || !b.keepsSetUp {
				return ErrInvalid
			}
		}
		if one.Bucket == export.Migrations {
			if err := export.CheckMigrations(one); err != nil || !b.recordsMigrations {
				return ErrInvalid
			}
		}
		if err := e.tx.Bucket(bucketRestore).Put(place, one.Value); err != nil {
			return err
		}
	}
	r.Records += len(c.Records)
	return e.put(bucketRecords, keyRestore, r)
}

// commitRestore swaps in the restored records in one transaction on each member. It omits records specific to
// the source cluster, and ends work in progress in this one.
func commitRestore(e entry, c RestoreCommit) error {
	r, err := restoreIn(e.tx, c.ID)
	if err != nil {
		return err
	}
	digest, err := bucketDigest(e.tx, bucketRestore)
	if err != nil {
		return err
	}
	if r.Records != c.Records || digest != c.Digest || c.Cluster == "" || !untouched(e.tx) {
		return ErrConflict
	}
	cluster, err := must[model.Cluster](e.tx, bucketRecords, keyCluster)
	if err != nil {
		return err
	}
	for _, bucket := range append(export.RecordKinds(), string(bucketTokens), string(bucketJobs)) {
		if !hasBucket(bucket) {
			continue
		}
		if err := emptyBucket(e.tx, []byte(bucket)); err != nil {
			return err
		}
	}
	if behaviourAt(cluster.Level).keepsSetUp {
		if err := restoreSettings(e, r.Backup); err != nil {
			return err
		}
	}
	if err := restoreMigrationRecord(e, r.Backup, cluster.Version); err != nil {
		return err
	}
	if err := restoreOwed(e); err != nil {
		return err
	}
	if err := swapIn(e, cluster.Level); err != nil {
		return err
	}
	if err := e.drop(bucketRecords, keyConverted); err != nil { // restored records may be in any format
		return err
	}
	if err := carryBarred(e, r.Backup.Level, cluster.Level); err != nil {
		return err
	}
	if err := feedIn(e.tx).Forget(e.index); err != nil {
		return err
	}
	cluster.ID = c.Cluster
	return e.put(bucketRecords, keyCluster, cluster)
}

// swapIn moves the received records into their buckets.
func swapIn(e entry, level int) error {
	upgrades := 0
	err := e.tx.Bucket(bucketRestore).ForEach(func(place, value []byte) error {
		bucket, key, _ := bytes.Cut(place, []byte{0})
		if !hasBucket(string(bucket)) {
			return nil
		}
		if bytes.Equal(bucket, bucketHistory) && behaviourAt(level).restoresAnyKey {
			key = restoredKey(e.index, upgrades)
			upgrades++
		}
		return e.tx.Bucket(bucket).Put(key, value)
	})
	if err != nil {
		return fmt.Errorf("swap restored records in: %w", err)
	}
	return endRestore(e.tx)
}

func dropRestore(e entry, c RestoreRef) error {
	if _, err := restoreIn(e.tx, c.ID); err != nil {
		return err
	}
	return endRestore(e.tx)
}

func endRestore(tx *bolt.Tx) error {
	if err := emptyBucket(tx, bucketRestore); err != nil {
		return err
	}
	return tx.Bucket(bucketRecords).Delete(keyRestore)
}

func emptyBucket(tx *bolt.Tx, bucket []byte) error {
	if err := tx.DeleteBucket(bucket); err != nil {
		return fmt.Errorf("clear the bucket %s: %w", bucket, err)
	}
	_, err := tx.CreateBucket(bucket)
	return err
}

// bucketDigest returns the backup digest of the records collected in one bucket.
func bucketDigest(tx *bolt.Tx, bucket []byte) (string, error) {
	return digestOf(func(sum *bufio.Writer) error {
		return tx.Bucket(bucket).ForEach(func(place, value []byte) error { return addSized(sum, place, value) })
	})
}
