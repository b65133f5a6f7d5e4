package model

// Patching says whether the hosts are patched, what comes next, and whether a person is needed. Its lists hold hosts' names, and its
// times are RFC 3339.
type Patching struct {
	// Each member is in one of these four lists.
	Current    []string `json:"current,omitempty"`
	Behind     []string `json:"behind,omitempty"` // they lack updates, a restart or a reboot, or have a withheld version
	Unknown    []string `json:"unknown,omitempty"`
	NotEnabled []string `json:"not-enabled,omitempty"`

	Scheduled     []string `json:"scheduled,omitempty"`      // the enabled hosts that a schedule covers
	SecuritySince string   `json:"security-since,omitempty"` // when the oldest waiting security update was first seen

	Summary string         `json:"summary"`
	Next    string         `json:"next"`
	NextAt  string         `json:"next-at,omitempty"`  // empty if the next step has no set time
	NextRun string         `json:"next-run,omitempty"` // the ID of the run whose present wait Next describes
	Calls   []OperatorCall `json:"calls"`              // the most urgent first; empty if nobody is needed
	Waits   []PatchWait    `json:"waits,omitempty"`    // those that need nobody, or not yet

	Windows []PatchWindow `json:"windows,omitempty"` // of the next six weeks, and at most eight for each schedule

	// Confirm holds the states that bind the remedies of Calls, by KIND/NAME; see client.Client.Confirming.
	Confirm map[string]string `json:"confirm,omitempty"`
}

// InUse reports whether a host is enabled, or a person is needed.
func (p Patching) InUse() bool { return len(p.Current)+len(p.Behind)+len(p.Unknown)+len(p.Calls) > 0 }

// PatchState is an enabled host's last report about its updates. Records have it from protocol level 10 on.
type PatchState struct {
	Updates   int  `json:"updates,omitempty"`    // including those that a patch leaves out
	OldCode   bool `json:"old-code,omitempty"`   // it needs a restart or a reboot
	Unknown   bool `json:"unknown,omitempty"`    // it may lack more than it knows of
	TakenOver bool `json:"taken-over,omitempty"` // `host enable --take-over` has turned its other updaters off
	Undo      bool `json:"undo,omitempty"`       // it keeps the old versions of a patch

	// Withheld holds the entries of the withheld versions that it has installed, as NAME=VERSION.
	Withheld []string `json:"withheld,omitempty"`

	SourceError string          `json:"source-error,omitempty"`    // why its last refresh has failed
	Security    []WaitingUpdate `json:"security,omitempty"`        // the oldest ones, oldest first
	Restart     *ForeignRestart `json:"restart,omitempty"`         // the last one since the take-over
	Wait        *PatchWait      `json:"wait,omitempty" level:"11"` // why it cannot be patched

	// Shared holds the floating addresses that it has had together with other hosts for some seconds.
	Shared []SharedAddress `json:"shared,omitempty" level:"12"`
}

// WaitingUpdate is a pending security update.
type WaitingUpdate struct {
	Package   string `json:"package"`
	Installed string `json:"installed,omitempty"`
	Version   string `json:"version"`
	Source    string `json:"source,omitempty"`   // the source package of a withheld update
	LeftOut   string `json:"left-out,omitempty"` // as in PackageChange
	FirstSeen string `json:"first-seen"`
	// Since is when the schedule's cycles began to count. They begin again when patches stop leaving the update out, or install
	// a version on the way to it.
	Since string `json:"since"`
}

// ForeignRestart is a restart of registered services during an update that Theseus did not make.
type ForeignRestart struct {
	Services string `json:"services"` // for display, like Packages
	Packages string `json:"packages"`
	At       string `json:"at"`
}
