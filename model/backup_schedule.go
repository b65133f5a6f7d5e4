package model

// BackupSchedule says when the leader makes backups, and how many of them are kept. Exactly one of
// Every and At is set.
type BackupSchedule struct {
	Every string `json:"every,omitempty"` // an interval, such as 6h or 1d
	At    string `json:"at,omitempty"`    // [DAYS ]HH:MM[ ZONE], such as Mon-Fri 02:30 Europe/Berlin
	Keep  int    `json:"keep"`
}

// BackupScheduleStatus is the backup schedule with its results. Times are RFC 3339.
type BackupScheduleStatus struct {
	BackupSchedule
	By      string         `json:"by"`
	Since   string         `json:"since"`             // when Every or At was last changed
	Next    string         `json:"next"`              // the next attempt; in the past while it is due
	Last    *Backup        `json:"last,omitempty"`    // the last good scheduled backup
	Failure *BackupFailure `json:"failure,omitempty"` // nil unless the last attempt failed
}

// BackupFailure describes the failed attempts since the last good scheduled backup.
type BackupFailure struct {
	Since    string `json:"since"` // the first attempt, RFC 3339
	At       string `json:"at"`    // the last attempt
	Attempts int    `json:"attempts"`
	Member   string `json:"member"` // name of the member that made the last attempt
	Error    string `json:"error"`
}
