package model

// MigrationRecord lists the migrations that a cluster's data has had, and those that it is known to lack. It is stored
// and backed up with the data, from protocol level 12 on.
type MigrationRecord struct {
	// Since is the version at which the record begins. The data counts as having had every migration up to that version.
	// It is "" if the cluster keeps no record.
	Since      string              `json:"since"`
	Migrations []RecordedMigration `json:"migrations,omitempty"` // oldest first

	// Unchecked is set after a restore into a later version, whose migrations no package has named.
	Unchecked *VersionGap `json:"unchecked,omitempty"`
}

// RecordedMigration is the state of one release's migration.
type RecordedMigration struct {
	Name    string         `json:"name"`
	Version string         `json:"version"` // of the release that has it
	State   MigrationState `json:"state"`
	// Undo is set for a migration that has run and has an undo. Earlier versions need not be able to read its result.
	Undo bool `json:"undo,omitempty"`
}

// MigrationState says how much of the data a migration has converted.
type MigrationState string

const (
	MigrationPending MigrationState = "pending" // it has not run
	MigrationPartial MigrationState = "partial" // the data may have both forms
	MigrationDone    MigrationState = "done"
)

// VersionGap is the range of releases after From, up to and including To.
type VersionGap struct {
	From string `json:"from"`
	To   string `json:"to"`
}
