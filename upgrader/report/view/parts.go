package view

import "github.com/theseusd/theseus/model"

// This file has the smaller parts of a Run.

// Cause is a typed reason why a run does not go on, or needs a person after its end.
type Cause struct {
	Kind   CauseKind `json:"kind"`
	Hosts  []string  `json:"hosts,omitempty"`  // the names of the hosts that it is about
	Name   string    `json:"name,omitempty"`   // of the blackout, the source of alerts or the migration
	Detail string    `json:"detail,omitempty"` // the evidence
	Until  string    `json:"until,omitempty"`  // the end of a blackout, RFC 3339
	Baked  string    `json:"baked,omitempty"`  // the progress of a bake, as in "39s of 1m"
}

// CauseKind classifies a Cause.
type CauseKind string

const (
	CauseLost      CauseKind = "lost"   // Hosts have not returned from their turns
	CausePaused    CauseKind = "paused" // see Run.Paused
	CauseBake      CauseKind = "bake"   // Hosts bake, and are well
	CauseFirstDown CauseKind = "first-down"
	CauseFirstIll  CauseKind = "first-ill" // a first host is not known to be well, for the reason in Detail
	CauseApproval  CauseKind = "approval"
	CauseBlackout  CauseKind = "blackout"
	CauseAlerts    CauseKind = "alerts"
	CauseMigration CauseKind = "migration" // it has failed
	CauseWayBack   CauseKind = "way-back"  // Hosts have lost a way back that the plan showed; Detail is that of the first

	CauseUnfinished CauseKind = "unfinished-migration" // the run was rolled back after this migration had begun or was left out
	// CauseOutage means that the run has failed after an offline migration, and that no undo has run.
	CauseOutage CauseKind = "outage"
	// CauseHalted means that the run has failed in an outage before any migration, and that no rollback has run.
	CauseHalted CauseKind = "halted-outage"
	// CauseStranded means that Hosts stay stopped after a rollback, because they lack the old version.
	CauseStranded CauseKind = "stranded"
)

// Health holds the hosts of one service by their last reports.
type Health struct {
	Service   string   `json:"service"`
	Healthy   []string `json:"healthy,omitempty"`
	Unhealthy []string `json:"unhealthy,omitempty"`
	Unknown   []string `json:"unknown,omitempty"` // they are in their turns or do not answer, so their reports are old
}

// Action is an operation that an operator can request now. It is for the dashboard and other programs.
type Action struct {
	ID      string `json:"id"`      // the CLI subcommand
	Command string `json:"command"` // the full command line
	Method  string `json:"method"`  // HTTP method
	Path    string `json:"path"`
	Body    any    `json:"body,omitempty"`

	Effect string `json:"effect"`          // a description of the result
	Undo   string `json:"undo,omitempty"`  // how to undo it; absent if that is impossible
	Until  string `json:"until,omitempty"` // RFC 3339; when it stops being available
}

// Proof is the result of the canary test.
type Proof struct {
	Node     string   `json:"node"`
	At       string   `json:"at"`
	WayBack  bool     `json:"way-back"` // the previous binary can read the new one's records
	Findings []string `json:"findings"`
}

// Scheduled is a start that lies ahead.
type Scheduled struct {
	At      string      `json:"at,omitempty"` // RFC 3339; absent means as soon as the window opens
	By      string      `json:"by"`
	Options PastOptions `json:"options"`
}

// PastOptions holds the options of a run.
type PastOptions struct {
	Deadline  string   `json:"deadline"`
	Probation string   `json:"probation"`
	Soak      string   `json:"soak,omitempty"`
	Window    string   `json:"window,omitempty"`
	Exclude   []string `json:"exclude,omitempty"` // names, or IDs after a restore
}

// StepTime is the period that a member spent in one step.
type StepTime struct {
	Step  string `json:"step"`
	Began string `json:"began"`           // RFC 3339
	Ended string `json:"ended,omitempty"` // absent for the current step
	Took  string `json:"took,omitempty"`
}

// HandOver is a leadership transfer during an upgrade. From and To are member names.
type HandOver struct {
	From string `json:"from"`
	To   string `json:"to"`
	At   string `json:"at"` // RFC 3339; when the transfer ended
	Took string `json:"took"`
}

// Impact is an upgrade's effect on one member's clients, as probed by other members.
type Impact struct {
	Out    string   `json:"out-of-service"` // the longest wait for a new connection to be served: 312ms; 0s if it stayed up
	Stall  string   `json:"longest-stall"`  // the longest wait for a write or a consistent read
	Probes int      `json:"probes"`
	Failed int      `json:"failed-probes"`
	Series []Moment `json:"series,omitempty"` // older entries cover longer intervals
}

// Moment holds a member's slowest response from At until the next Moment.
type Moment struct {
	At      string `json:"at"`         // RFC 3339
	Slowest int64  `json:"slowest-ms"` // milliseconds
	Failed  int    `json:"failed"`
}

// PointOfNoReturn describes each service's point of no return in an upgrade, and says whether that point has
// been passed. Services without such a point are omitted.
type PointOfNoReturn struct {
	When   []string `json:"when"`
	Passed string   `json:"passed,omitempty"` // RFC 3339
	Next   bool     `json:"next"`             // the next turn passes the point of no return
}

// Pass is one service of an upgrade.
type Pass struct {
	Service  string             `json:"service"`
	From     string             `json:"from"`
	To       string             `json:"to"`
	Rollback model.RollbackRule `json:"rollback"`
	Current  bool               `json:"current"` // Run.Nodes shows this pass
	Hosts    int                `json:"hosts"`
	Finished int                `json:"finished"`
}
