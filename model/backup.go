package model

// Backup describes one backup.
type Backup struct {
	Name    string `json:"name"`
	Member  string `json:"member"`  // ID of the member that stores it
	Made    string `json:"made"`    // RFC 3339
	By      string `json:"by"`      // the user who requested it
	Version string `json:"version"` // cluster version
	Index   uint64 `json:"index"`   // last log entry included
	Size    int64  `json:"size"`
	SHA256  string `json:"sha256"` // hex, of the file without its last line
	Reason  string `json:"reason"`

	// Copies names all members that store the backup. Alone explains why a cluster of several members has
	// only one copy. The records hold both fields only for the last scheduled backup.
	Copies []string `json:"copies,omitempty" level:"5"`
	Alone  string   `json:"alone,omitempty" level:"5"`
}

// BackupList holds the backups of all members, newest first.
type BackupList struct {
	Backups []Backup `json:"backups"`
	// Silent names the members that did not report their backups. Their backups are missing from the list.
	Silent []string `json:"silent"`
	// Errors holds, by name, the error of each member in Silent that is up but cannot list its backups.
	Errors map[string]string `json:"errors,omitempty"`
}

// BackupHeader is the first line of a backup.
type BackupHeader struct {
	Format  int    `json:"format"`
	Product string `json:"product"` // version of the program that wrote it
	Version string `json:"version"` // cluster version
	Level   int    `json:"level"`   // protocol level
	Cluster string `json:"cluster"` // ID
	Made    string `json:"made"`
	By      string `json:"by"`
	Reason  string `json:"reason"`
	Index   uint64 `json:"index"`
}

// BackupContents summarizes a backup that was read to its end.
type BackupContents struct {
	Header   BackupHeader `json:"header"`
	Records  int          `json:"records"`
	Profiles int          `json:"profiles"`
	Users    int          `json:"users"`
	SHA256   string       `json:"sha256"`
	Digest   string       `json:"digest"` // the digest of the records, without header and trailer
}

// Restored is the result of a restore.
type Restored struct {
	BackupContents
	Cluster string `json:"cluster"` // the cluster's new ID
}
