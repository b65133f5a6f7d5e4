package model

// Run is an upgrade, a restart of a service, a patch or a reboot, as GET /api/v3/runs lists it.
type Run struct {
	ID     string
	Kind   string   // upgrade, service-upgrade, service-restart, patch or reboot
	Status string   // staged, working, finished or failed
	Hosts  []string // sorted names, or IDs for the members from before a restore

	Title   string // for display
	State   RunState
	Open    bool    // it is on record and not completed
	Outcome Outcome `json:",omitempty"`
	Detail  string  `json:",omitempty"` // for display: its obstacle, its wait or its result
	Done    int     // how many of Hosts have nothing left to do
	By      string  // who has staged it
	Starts  int     // more than 1 if it was repeated
	Started string  `json:",omitempty"` // RFC 3339
	Ended   string  `json:",omitempty"`
	// Services names the services that it upgrades or restarts.
	Services []string `json:",omitempty"`
	// StartedBy is who has started its last try. A run from before release 1.8 has no record of that.
	StartedBy string `json:",omitempty"`
	// OrderedBy has StartedBy and By in one text, for display.
	OrderedBy string `json:",omitempty"`
	// TakenBack is set if a later undo has taken the updates of a patch back.
	TakenBack *TakenBack `json:",omitempty"`
	// NeedsOperator is the param needs-operator of a run that is on record.
	NeedsOperator bool `json:",omitempty"`
	// Undone is set if the run has failed, and each failed turn was taken back. The hosts that were done keep their changes.
	Undone bool `json:",omitempty"`
	// Selection holds those of the options on, parallel, apart, first, bake and requireApproval that are set.
	Selection map[string]string `json:",omitempty"`
}

// RunState is a finer form of a run's status: one of these constants, or else its Outcome.
type RunState string

const (
	RunStaged   RunState = "staged"
	RunWorking  RunState = "working"
	RunWaiting  RunState = "waiting" // for its window, its start time, a blackout, an alert or an approval
	RunBaking   RunState = "baking"
	RunBlocked  RunState = "blocked"
	RunPaused   RunState = "paused"
	RunStopping RunState = "stopping"
)

// LabelChange is a request to set and remove labels on hosts.
type LabelChange struct {
	Hosts  []string `json:"hosts"` // names or IDs
	Set    Labels   `json:"set,omitempty"`
	Remove []string `json:"remove,omitempty"`
}

// NoticeSuperseded is the type of the message that the archive has later versions than a baked patch installs.
const NoticeSuperseded = "patch.superseded"
