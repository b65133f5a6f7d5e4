package model

// ProfileRestore is the plan or the result of restoring single profiles from a backup.
type ProfileRestore struct {
	Backup   BackupHeader      `json:"backup"`
	Profiles []RestoredProfile `json:"profiles"` // sorted by name
	// Mismatch explains why the backup's data may be in another migration state than the cluster's.
	// If it is set, the restore must be forced.
	Mismatch string `json:"mismatch,omitempty"`
	Restored bool   `json:"restored"` // false after a dry run
	// Confirm binds the restore to the profiles that a dry run has compared; see client.Client.Confirming.
	Confirm string `json:"confirm,omitempty"`
}

// RestoredProfile describes what a restore changes in one profile. It holds no values, which may
// be secrets.
type RestoredProfile struct {
	Name    string   `json:"name"`
	Action  string   `json:"action"`            // create, replace or unchanged
	Added   []string `json:"added,omitempty"`   // keys of params
	Changed []string `json:"changed,omitempty"` // keys of params
	Removed []string `json:"removed,omitempty"` // keys of params
	Fields  []string `json:"fields,omitempty"`  // other fields that differ, such as Description
}
