package fsm

import (
	"io"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

// backedUp reports whether a bucket is included in backups. The other buckets are secret or specific to this
// cluster: its identity with the CA's key, members, tokens, work in progress and the answers to commands.
func backedUp(bucket []byte) bool { return slices.Contains(export.RecordKinds(), string(bucket)) }

// hasBucket reports whether a kind of backed-up records has a bucket of the same name. The others are parts of
// bucketRecords.
func hasBucket(kind string) bool { return kind != export.Settings && kind != export.Migrations }

// WriteBackup writes a consistent backup to w and returns its SHA-256.
func (v *View) WriteBackup(w io.Writer, h model.BackupHeader) (sum string, err error) {
	b := export.NewBackupWriter(w, h)
	if err := eachBackedUp(v.tx, b.Add); err != nil {
		return "", err
	}
	return b.Close()
}

func eachBackedUp(tx *bolt.Tx, f func(export.Record) error) error {
	for _, kind := range export.RecordKinds() {
		visit := func(key, value []byte) error { return f(export.Record{Bucket: kind, Key: key, Value: value}) }
		var err error
		switch kind {
		case export.Settings:
			err = NewView(tx).eachSetting(visit)
		case export.Migrations:
			err = NewView(tx).eachOfMigrations(visit)
		default:
			err = eachRecord(tx, []byte(kind), visit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// BackupMade records a backup that a member has made.
type BackupMade struct {
	Backup model.Backup `json:"backup"`
}

// UpgradeBackup records the backup taken before a run changes anything.
type UpgradeBackup struct {
	ID     string `json:"id"`
	Run    int    `json:"run"`
	Backup string `json:"backup"` // the backup's name
	Note   string `json:"note"`
}

// backupsKept is the number of backups kept on record. The oldest are evicted.
const backupsKept = 20

var keyBackups = []byte("backups")

func backupOps() map[Op]op {
	return map[Op]op{
		OpBackupMade:    with(noteBackup, BackupMade{Backup: model.Backup{Name: "sample"}}),
		OpUpgradeBackup: with(backupUpgrade, UpgradeBackup{ID: "sample"}),
	}
}

func noteBackup(e entry, c BackupMade) error {
	all, _, err := get[[]model.Backup](e.tx, bucketRecords, keyBackups)
	if err != nil {
		return err
	}
	all = append([]model.Backup{c.Backup}, all...)
	return e.put(bucketRecords, keyBackups, all[:min(len(all), backupsKept)])
}

func backupUpgrade(e entry, c UpgradeBackup) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Phase != model.PhaseChecking || u.Runs != c.Run || u.BackupRun == c.Run {
			return ErrConflict
		}
		u.Backup, u.BackupRun = c.Backup, c.Run
		return nil
	})
}

// Backups returns the most recent backups, newest first. Their files may no longer exist.
func (v *View) Backups() ([]model.Backup, error) {
	all, _, err := get[[]model.Backup](v.tx, bucketRecords, keyBackups)
	return all, err
}
