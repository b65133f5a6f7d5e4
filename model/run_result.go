package model

// RunResult holds those facts about one try of a run that later events would overwrite or take away. Records have it from
// protocol level 13 on.
type RunResult struct {
	// Cause is the failure of the run that has preceded its rollback.
	Cause string `json:"cause,omitempty"`
	// Failures holds the failures of its members, oldest first.
	Failures []Failure `json:"failures,omitempty"`
	// Migration is the last migration whose job had failed when the try was rolled back, unstaged or repeated.
	Migration *FailedMigration `json:"migration,omitempty"`
	// LeftOut is set when a patch or an undo ends.
	LeftOut *LeftOutReasons `json:"left-out,omitempty"`
	// Closed is set if an operator has taken the try off the record after its failure or rollback.
	Closed *Closed `json:"closed,omitempty"`
}

// Closed marks a run that was unstaged or stopped after its end.
type Closed struct {
	By string `json:"by"`
	At string `json:"at"` // RFC 3339
}

// KeepsResult reports whether a run's last try has begun at protocol level 13 or later. In an earlier one the details of a
// failure are clauses of its reason, which only package legacy takes apart.
func (u *Upgrade) KeepsResult() bool { return u.StartedBy != "" }

// Failure says where and why a run has failed.
type Failure struct {
	Member string `json:"member"` // its ID
	Cause  string `json:"cause"`  // the reason in its row at that time
	InBake bool   `json:"in-bake,omitempty"`
	Fault
}

// Fault is what a host knows about a failure besides its cause.
type Fault struct {
	Service string       `json:"service,omitempty"` // the one that has failed
	Logs    []LogExcerpt `json:"logs,omitempty"`
}

// LogExcerpt holds the most telling lines of a unit's log, with secrets masked.
type LogExcerpt struct {
	Unit  string `json:"unit"`
	Cause string `json:"cause,omitempty"` // a line before End that names a cause
	End   string `json:"end,omitempty"`
}

// String returns the excerpt as a clause of a transcript line.
func (l LogExcerpt) String() string {
	end := `ends with "` + l.End + `"`
	if l.Cause == "" {
		return "the log of " + l.Unit + " " + end
	}
	return "the log of " + l.Unit + ` has "` + l.Cause + `" and ` + end
}

// Quoted returns the logs as clauses that continue a sentence.
func (f Fault) Quoted() (text string) {
	for _, log := range f.Logs {
		text += "; " + log.String()
	}
	return text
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
