package model

// Setup is the content of the estate file: the settings that a team keeps in version control. From protocol level 11 on.
// A Setup whose fields are all nil is refused, so that an empty file prunes nothing.
type Setup struct {
	Labels    map[string]Labels `json:"labels,omitzero"` // by the host's name
	Schedules []PatchSchedule   `json:"schedules,omitzero"`
	Blackouts []Blackout        `json:"blackouts,omitzero"`
	Withheld  []WithholdRequest `json:"withheld,omitzero"`
	Backups   *BackupSchedule   `json:"backups,omitzero"`
	Receivers []SetupReceiver   `json:"receivers,omitzero"`
	Alerts    []SetupAlerts     `json:"alerts,omitzero"`
}

// The sections of a Setup. An error about one entry has its section as Model, and its SetupChange.Name as Key.
const (
	SectionLabels    = "labels"
	SectionSchedules = "schedules"
	SectionBlackouts = "blackouts"
	SectionWithheld  = "withheld"
	SectionBackups   = "backups"
	SectionReceivers = "receivers"
	SectionAlerts    = "alerts"
)

// SetupReceiver is a receiver in a Setup. An export has neither URL nor Secret, and a request without them keeps the stored ones.
type SetupReceiver struct {
	Name   string   `json:"name"`
	URL    string   `json:"url,omitempty"`
	Secret string   `json:"secret,omitempty"`
	Events []string `json:"events,omitempty"` // empty for all
	Signed bool     `json:"signed,omitempty"` // an export sets it in place of Secret
}

// SetupAlerts is a source of alerts in a Setup. An export has no URL, CA or Header, and a request without them keeps the stored ones.
type SetupAlerts struct {
	AlertSourceRequest
	HasCA     bool `json:"has-ca,omitempty"`     // an export sets it in place of CA
	HasHeader bool `json:"has-header,omitempty"` // likewise for Header
}

// SetupResult is the difference between a Setup and the cluster.
type SetupResult struct {
	DryRun   bool          `json:"dry-run"`
	Changes  []SetupChange `json:"changes"`  // in the order in which they are written
	Unlisted []SetupChange `json:"unlisted"` // the removals that were left out, because pruning was not asked for
	Warnings []string      `json:"warnings"`
	Notes    []string      `json:"notes,omitempty"` // such as the windows that a new blackout covers, or what a bake relies on
}

// SetupChange is the change of one entry.
type SetupChange struct {
	Action  SetupAction  `json:"action"`
	Section string       `json:"section"`
	Name    string       `json:"name"` // a host for labels, NAME[=VERSION] for a version, "" for backups and the default schedule
	Fields  []SetupField `json:"fields,omitempty"`
}

// SetupAction classifies a SetupChange.
type SetupAction string

const (
	SetupAdd    SetupAction = "add"
	SetupUpdate SetupAction = "change"
	SetupRemove SetupAction = "remove"
)

// SetupField is a value that changes, for display. It never holds a secret.
type SetupField struct {
	Key  string `json:"key"`
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
}
