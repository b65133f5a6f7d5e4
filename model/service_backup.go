package model

// BackupReason says why the backup command of a service has run.
type BackupReason string

const (
	BackupForUpgrade  BackupReason = "upgrade"  // before the first host, while the service serves
	BackupForOutage   BackupReason = "outage"   // after the stop, before the offline migrations
	BackupForContract BackupReason = "contract" // before a contract migration
	BackupForRollback BackupReason = "rollback" // after the stop, before the first undo; Theseus never deletes it
)
