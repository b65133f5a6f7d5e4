package model

// RunResult holds those facts about one try of a run that later events would overwrite or take away. Records have it from
// protocol level 13 on.
type RunResult struct {
	// Cause is the failure of the run that has preceded its rollback.
	Cause string `json:"cause,omitempty"`
	// Migration is the last migration whose job had failed when the try was rolled back, unstaged or repeated.
	Migration *FailedMigration `json:"migration,omitempty"`
	// LeftOut is set when a patch or an undo ends.
	LeftOut *LeftOutReasons `json:"left-out,omitempty"`
}

// FailedMigration names a migration, and the job whose log has its output.
type FailedMigration struct {
	Name  string `json:"name"`
	Job   string `json:"job"` // its ID
	Error string `json:"error"`
}

// LeftOutReasons holds the reasons for which a patch leaves updates out.
type LeftOutReasons struct {
	Withheld []Withheld `json:"withheld,omitempty"`
	// KeptBack holds PackageChange.LeftOut by member ID and package.
	KeptBack map[string]map[string]string `json:"kept-back,omitempty"`
}

// KeptUpdates holds the updates that a host has kept from earlier tries of a patch.
type KeptUpdates struct {
	Packages []PackageChange   `json:"packages"`
	Sources  map[string]string `json:"sources,omitempty"` // as in HostWork
}

// TakenBack marks a patch whose updates a later undo has taken off some hosts.
type TakenBack struct {
	Run   string   `json:"run"` // the ID of the last such undo
	By    string   `json:"by"`
	At    string   `json:"at"`             // RFC 3339
	Hosts []string `json:"hosts"`          // their names
	Whole bool     `json:"whole"`          // these are all hosts that the patch has changed
	Mark  string   `json:"mark,omitempty"` // for display: "taken back", or "taken back in part"
}

// LeftDown records that a service was unhealthy on a host after its failed turn, when the run left the record. It lasts until
// the host reports that instance as healthy, or no longer has it. Records have it from protocol level 13 on.
type LeftDown struct {
	Member  string `json:"member"` // ID
	Service string `json:"service"`
	Run     string `json:"run"`   // ID
	Since   string `json:"since"` // the end of the turn, RFC 3339
	// OfHosts is set if the run was a patch, an undo or a reboot.
	OfHosts bool `json:"of-hosts,omitempty"`
}
