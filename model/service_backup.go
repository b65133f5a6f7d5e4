package model

import "time"

// BackupReason says why the backup command of a service has run.
type BackupReason string

const (
	BackupForUpgrade  BackupReason = "upgrade"  // before the first host, while the service serves
	BackupForOutage   BackupReason = "outage"   // after the stop, before the offline migrations
	BackupForContract BackupReason = "contract" // before a contract migration
	BackupForRollback BackupReason = "rollback" // after the stop, before the first undo; Theseus never deletes it
)

// StoredBackup is a backup of a service on one of its hosts. One that an earlier release has made has only Path
// and Time.
type StoredBackup struct {
	Path   string       // a directory on that host
	Time   time.Time    // when its command began
	Reason BackupReason `json:",omitempty"`
	Size   int64        `json:",omitempty"` // in bytes

	// Version is the version that the host had, and Target that of the package whose command has run.
	Version string `json:",omitempty"`
	Target  string `json:",omitempty"`
	// Cluster is CLUSTER= of the env file at that time.
	Cluster string `json:",omitempty"`
	// OneWay is set if the rollback rule from Version to Target has a point of no return.
	OneWay bool `json:",omitempty"`
	// Partial is set while it is being written or deleted. It then has only Path and Time.
	Partial bool `json:",omitempty"`
}

// HostBackups is the answer of one host about the backups of a service.
type HostBackups struct {
	Backups        []StoredBackup `json:",omitempty"` // oldest first
	BackupsUnknown string         `json:",omitempty"` // why the host has not listed them
}
