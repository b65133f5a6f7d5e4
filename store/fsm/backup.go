package fsm

import (
	"io"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/backupfile"
)

// backedUp reports whether the records of a bucket belong into a backup. What is
// left out belongs to this cluster and its members, or is a secret: its identity
// with the CA's key, members, tokens, what is under way, answers.
func backedUp(bucket []byte) bool { return slices.Contains(backupfile.Kinds(), string(bucket)) }

// WriteBackup writes the records of one moment to w and answers their SHA-256.
func (v *View) WriteBackup(w io.Writer, h model.BackupHeader) (sum string, err error) {
	b := backupfile.NewWriter(w, h)
	if err := eachBackedUp(v.tx, b.Add); err != nil {
		return "", err
	}
	return b.Close()
}

func eachBackedUp(tx *bolt.Tx, f func(backupfile.Record) error) error {
	for _, kind := range backupfile.Kinds() {
		err := eachRecord(tx, []byte(kind), func(key, value []byte) error {
			return f(backupfile.Record{Bucket: kind, Key: key, Value: value})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// BackupMade notes a backup that a member has made.
type BackupMade struct {
	Backup model.Backup `json:"backup"`
}

// UpgradeBackup notes the backup that was made before anything changes in a run.
type UpgradeBackup struct {
	ID     string `json:"id"`
	Run    int    `json:"run"`
	Backup string `json:"backup"` // its name
	Note   string `json:"note"`
}

// backupsNoted is how many backups stay on record: the oldest go first.
const backupsNoted = 20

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
	return e.put(bucketRecords, keyBackups, all[:min(len(all), backupsNoted)])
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

// Backups are the backups that were made last, the newest first. Whether their
// files are still there is another question.
func (v *View) Backups() ([]model.Backup, error) {
	all, _, err := get[[]model.Backup](v.tx, bucketRecords, keyBackups)
	return all, err
}
