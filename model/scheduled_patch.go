package model

// ScheduledPatch describes a patch that a schedule has started.
type ScheduledPatch struct {
	Schedule string       `json:"schedule,omitempty"` // its name
	Purpose  PatchPurpose `json:"purpose"`
	// Suspects holds the withheld versions that a search tries.
	Suspects []PackageVersion `json:"suspects,omitempty"`
	// WithNeeded makes a search install the other updates that its suspects need, because they were kept back without them.
	WithNeeded bool `json:"with-needed,omitempty"`
	// LeftOut holds the IDs of the hosts that take no part, because their findings would have refused the run.
	LeftOut []string `json:"left-out,omitempty"`
	// LacksFirst is set if a first host of the schedule takes no part.
	LacksFirst bool `json:"lacks-first,omitempty"`
	// SetAt is when the schedule was set, RFC 3339.
	SetAt string `json:"set-at,omitempty" level:"11"`
	// First holds the IDs of all first hosts that the schedule had then, and Bake its bake. They count if the schedule is
	// removed during a catch-up.
	First []string `json:"first,omitempty" level:"11"`
	Bake  string   `json:"bake,omitempty" level:"11"`
	// RequireApproval is set in a catch-up of a schedule with that option, for the same reason.
	RequireApproval bool `json:"require-approval,omitempty" level:"11"`
}

// PatchPurpose says which updates a scheduled patch installs.
type PatchPurpose string

const (
	PatchRegular PatchPurpose = "regular"  // all that are not withheld
	PatchSearch  PatchPurpose = "search"   // some of the suspects of a failed turn, on one first host
	PatchCatchUp PatchPurpose = "catch-up" // those that have passed a bake, on the hosts that have missed them
)

// OperatorCall is a reason why patching needs a person.
type OperatorCall struct {
	Key     string `json:"key"` // stays the same while the cause lasts
	Cause   string `json:"cause"`
	Command string `json:"command"`       // safe to paste; if a choice is needed, it only shows the facts
	Run     string `json:"run,omitempty"` // the ID of the run concerned
	On      string `json:"on,omitempty"`  // names the hosts on which to type the command, if that matters
	// Text has the cause, the age of the oldest waiting security update and the command. It is set in Patching.
	Text string `json:"text,omitempty"`
	// Wait has the typed cause and the choices.
	Wait *PatchWait `json:"wait,omitempty"`

	// The remaining fields let a program offer the commands without reading them.

	Summary  string `json:"summary,omitempty"`  // Cause without the choices
	Lead     string `json:"lead,omitempty"`     // Text without the choices and the command
	Schedule string `json:"schedule,omitempty"` // the name of the schedule whose options a command has; "" also for the default one
	Version  string `json:"version,omitempty"`  // the update that a command names, as NAME[=VERSION]
	Undo     string `json:"undo,omitempty"`     // the ID of the run that a command undoes, which may differ from Run
}
