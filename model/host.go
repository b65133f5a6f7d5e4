package model

import "strings"

// Need is a yes-or-no answer that may also be unknown.
type Need string

const (
	NeedYes     Need = "yes"
	NeedNo      Need = "no"
	NeedUnknown Need = "unknown"
)

// Host is a member's host, as GET /api/v3/hosts lists it.
type Host struct {
	Name string
	HostStatus
	Leads       []string     // the services that this host leads, including "theseus"
	Maintenance *Maintenance // nil unless it is in maintenance
	State       string       `json:",omitempty"` // for display: the host's progress in the current run or maintenance, or else its unhealthy services
	Offline     bool         `json:",omitempty"` // its member does not answer
	Labels      Labels       `json:",omitempty"`
	// SharedAddresses holds those of its floating addresses that other hosts have too, which is a fault.
	SharedAddresses []SharedAddress `json:",omitempty"`
	// See is a command that explains State, which then ends with it. BriefState is State without that end.
	See        string `json:",omitempty"`
	BriefState string `json:",omitempty"`
}

// SharedAddress is a floating address that several hosts have at once.
type SharedAddress struct {
	Address string   `json:"address"`
	Hosts   []string `json:"hosts"` // their names
}

// String describes the fault.
func (a SharedAddress) String() string {
	last := len(a.Hosts) - 1
	if last < 1 {
		return "the floating address " + a.Address + " is on several hosts at once"
	}
	return "the floating address " + a.Address + " is on " + strings.Join(a.Hosts[:last], ", ") + " and " + a.Hosts[last] + " at once"
}

// HostStatus is the state of a host's operating system.
type HostStatus struct {
	Enabled bool // the host's root user has enabled patches and reboots

	// Updates counts the packages that a patch would upgrade, as of the last refresh of the package lists.
	Updates         int
	SecurityUpdates int
	Packages        []PackageChange `json:",omitempty"` // the pending updates, including those that a patch leaves out
	// HeldSecurityUpdates counts the pending security updates that a patch leaves out.
	HeldSecurityUpdates int `json:",omitempty"`
	// SecurityUnknown says why the host cannot tell which security updates it lacks.
	SecurityUnknown string `json:",omitempty"`
	// SecuritySince is the time since which security updates have been pending continuously, RFC 3339.
	SecuritySince string `json:",omitempty"`
	// Unknown says why the updates could not be determined. The counts are then 0.
	Unknown string  `json:",omitempty"`
	Fixes   []Fixes `json:",omitempty"` // of Packages
	// Unfinished says why the package database fails its check, such as for a half-configured package.
	Unfinished string `json:",omitempty"`
	// Refreshed is the last successful refresh of the package lists, RFC 3339; empty if that is unknown.
	Refreshed    string `json:",omitempty"`
	RefreshError string `json:",omitempty"` // why the last refresh has failed
	// AsOf is set if this is an earlier answer, because a new one took longer than the caller would wait. RFC 3339.
	AsOf string `json:",omitempty"`

	NeedsReboot  Need
	RebootReason string `json:",omitempty"`
	// NeedsRestart names the services that run a replaced file, and Replaced gives that file's package for each.
	NeedsRestart []string
	Replaced     map[string]string `json:",omitempty"`
	// Stale maps each other unit that runs replaced code to that code's package, or else to its file.
	Stale map[string]string `json:",omitempty"`
	// OldCode names all packages whose replaced code a service or another unit still runs.
	OldCode []string `json:",omitempty"`
	// Unprotected names the units that listen on the network, and are neither registered nor adopted.
	Unprotected []string `json:",omitempty"`
	// HostBound names those of Unprotected that need no protection, because they serve only their own host, as sshd does.
	HostBound []string `json:",omitempty"`
	// FloatingAddresses holds the host's additional addresses, if it runs a program that moves addresses, such as keepalived.
	// It leaves out those on the ignore list of host.yaml.
	FloatingAddresses []string `json:",omitempty"`

	// Distribution and Installed are for choosing the debs of an offline patch. Installed maps name:architecture to the version.
	Distribution string            `json:",omitempty"`
	Installed    map[string]string `json:",omitempty"`

	// Platform holds the distribution's ID, its codename or major version, and the architecture, as in "debian bookworm amd64".
	Platform string `json:",omitempty"`
	// Builds holds the origin of the pending updates that no hold keeps out, and of the new packages that they bring, by name.
	Builds map[string]Build `json:",omitempty"`
	// OldArchive is set if the host's mirror has stopped following the distribution. SecurityUnknown then names it.
	OldArchive bool `json:",omitempty"`

	// Undo is set if host.yaml has `undo: true`.
	Undo *UndoStatus `json:",omitempty"`
	// FailedKernel has failed its trial boot. Theseus has pinned Kernel as the default in its place.
	FailedKernel string `json:",omitempty"`

	Kernel   string   `json:",omitempty"`
	BootID   string   `json:",omitempty"`
	Warnings []string `json:",omitempty"`
}

// Build is the source package from which a binary was built, under the name and the version that an advisory has for it.
type Build struct {
	Source  string `json:"source"`
	Version string `json:"version,omitempty"` // empty if it is not known
}

// HostPlan is the result of a dry run of a patch or a reboot.
type HostPlan struct {
	OK       bool          `json:"ok"` // no finding blocks the start
	Findings []Finding     `json:"findings"`
	Hosts    []PlannedHost `json:"hosts"` // in the expected order of their turns; empty after a refusal
	// Groups limit which hosts may be out together. They are set if Options.Beside is true.
	Groups []Group `json:"groups,omitempty"`
	// Confirm binds the start to this plan; see client.Client.Confirming.
	Confirm string `json:"confirm,omitempty"`
}

// PlannedHost is one host of a HostPlan.
type PlannedHost struct {
	Name string `json:"name"`
	HostWork
	Leads []string `json:"leads,omitempty"` // the services in Restart that this host leads
	First bool     `json:"first,omitempty"` // it is one of Options.First
	// Round numbers the sets of hosts that would be out together if all turns took equally long, from 1. It is set
	// if Options.Beside is true and the host needs a turn.
	Round int `json:"round,omitempty"`
	// StopsEarly says, by service, why it stops before the installation. The others in Restart stop after it.
	StopsEarly map[string]string `json:"stops-early,omitempty"`
}

// PackageChange is an update of one of the distribution's packages.
type PackageChange struct {
	Name     string `json:"name"`           // includes the architecture if that differs from the host's
	From     string `json:"from,omitempty"` // "" for a new package
	To       string `json:"to"`             // may be PackageRemoved in an undo
	Security bool   `json:"security,omitempty"`
	LeftOut  string `json:"left-out,omitempty"` // why a patch does not install it
	// SecurityUnknown is set if no source says whether this is a security update.
	SecurityUnknown bool `json:"security-unknown,omitempty" level:"9"`
}

// RebootRule says which hosts a run reboots.
type RebootRule string

const (
	RebootAlways   RebootRule = "always"
	RebootIfNeeded RebootRule = "if-needed"
	RebootNever    RebootRule = "never"
)

// HostRun describes a patch or a reboot of the hosts. Records have it from protocol level 8 on.
type HostRun struct {
	Patch    bool       `json:"patch,omitempty"`
	Security bool       `json:"security,omitempty"` // the patch has only security updates
	Offline  bool       `json:"offline,omitempty"`  // the patch installs the debs of the run's package
	Reboot   RebootRule `json:"reboot"`
	// Only holds the IDs of the hosts to work on; empty means all. The others must stay healthy.
	Only []string `json:"only,omitempty"`
	// RestartOthers makes a patch restart the other units that run replaced code, too.
	RestartOthers bool `json:"restart-others,omitempty" level:"9"`
	// Undo makes a patch install the versions that each host had before its last patch.
	Undo bool `json:"undo,omitempty" level:"9"`

	// Records have the remaining fields from protocol level 10 on.

	// Packages limits a patch to the updates of these packages, and to those that they need.
	Packages []string `json:"packages,omitempty" level:"10"`
	// Continues is the ID of a failed patch whose work this one carries on. A host keeps the old versions of both as one patch.
	Continues string `json:"continues,omitempty" level:"10"`
	// UndoOf makes an undo take back the patch with this ID and those that continue it, in place of each host's last patch.
	UndoOf string `json:"undo-of,omitempty" level:"10"`
	// Scheduled is set if a schedule has started the patch.
	Scheduled *ScheduledPatch `json:"scheduled,omitempty" level:"10"`
}

// Noun returns "patch", "reboot" or "undo".
func (r HostRun) Noun() string {
	if r.Undo {
		return "undo"
	}
	if r.Patch {
		return "patch"
	}
	return "reboot"
}

// Title names the run for display.
func (r HostRun) Title() string {
	if r.UndoOf != "" {
		return "undo of a patch"
	}
	if r.Undo {
		return "undo of the last patch"
	}
	if r.Scheduled != nil && r.Scheduled.Purpose == PatchSearch {
		return "search for a bad update"
	}
	if r.Scheduled != nil && r.Scheduled.Purpose == PatchCatchUp {
		return "catch-up patch"
	}
	return r.Noun() + " of the hosts"
}

// HostWork is one host's part in a patch or a reboot: the plan before its turn, and the result after it.
type HostWork struct {
	Packages []PackageChange `json:"packages,omitempty"`
	LeftOut  []string        `json:"left-out,omitempty"` // names of packages whose updates stay pending
	Restart  []string        `json:"restart,omitempty"`  // services, in the order in which they stop
	Reboot   bool            `json:"reboot,omitempty"`
	// NeedsReboot says why the host still needs a reboot. It is set if the run may not reboot the host.
	NeedsReboot string `json:"needs-reboot,omitempty"`

	// Records have these fields from protocol level 9 on.
	Others   []string `json:"others,omitempty" level:"9"`   // units that are restarted for HostRun.RestartOthers
	Stale    []string `json:"stale,omitempty" level:"9"`    // units that still run replaced code after the turn
	Warnings []string `json:"warnings,omitempty" level:"9"` // such as a port or a route that the host has lost
	// Unplanned names the services that the installation restarted by itself. Later hosts stop them first.
	Unplanned []string  `json:"unplanned,omitempty" level:"9"`
	Undo      *HostUndo `json:"undo,omitempty" level:"9"`
	Fixes     []Fixes   `json:"fixes,omitempty" level:"9"` // of Packages

	// Records have these fields from protocol level 10 on.
	// Sources holds the source package by package, if it is known and has another name.
	Sources map[string]string `json:"sources,omitempty" level:"10"`
	Failure string            `json:"failure,omitempty" level:"10"` // why the turn has failed, once its undo has begun

	Stage  HostStage `json:"stage,omitempty"` // only during the step leaving
	Since  string    `json:"since,omitempty"` // start of the stage, RFC 3339
	Before Boot      `json:"before"`
	After  Boot      `json:"after,omitzero"` // set when the host's turn has reached probation, or has failed
	// Withheld names the packages in LeftOut that are withheld.
	Withheld []string `json:"withheld,omitempty" level:"10"`
	// Unconfirmed names the packages in LeftOut whose updates have come after the plan was confirmed.
	Unconfirmed []string `json:"unconfirmed,omitempty" level:"13"`
	// Blame holds the suspects of a failed turn or bake. If it is nil, all of Packages are.
	Blame *Blame `json:"blame,omitempty" level:"10"`
	// Earlier holds the updates from earlier runs that are suspects too if Blame is nil.
	Earlier []PackageChange `json:"earlier,omitempty" level:"11"`
	// Wait is set while the losses of another host, or a lost way back, keep this turn from beginning.
	Wait *PatchWait `json:"wait,omitempty" level:"11"`
	// Repaired is set once a host that has failed is healthy again.
	Repaired bool `json:"repaired,omitempty" level:"10"`
	// LeftBehind is set if the run goes on without this host, which has failed its checks.
	LeftBehind bool `json:"left-behind,omitempty" level:"10"`
	// Unserved names the services that have lost a client check since the patch that an undo takes back, and the host's own test.
	Unserved []string `json:"unserved,omitempty" level:"11"`
	// NotAdmitted holds the planned updates that the host was not allowed to install at its turn.
	NotAdmitted []JudgedUpdate `json:"not-admitted,omitempty" level:"11"`
	// Downloads is the ID of a missed run whose list and downloads a catch-up installs.
	Downloads string `json:"downloads,omitempty" level:"11"`
	// Approvals holds the approvals that have admitted Packages.
	Approvals []UpdateApproval `json:"approvals,omitempty" level:"11"`
	// Restarts holds the planned restarts by source package, for a host that follows first hosts. Those of a missing source are unknown.
	Restarts map[string]UpdateRestarts `json:"restarts,omitempty" level:"12"`
}

// HostStage is how far a host has progressed within its turn.
type HostStage string

const (
	HostInstalling HostStage = "installing"
	HostRestarting HostStage = "restarting"
	HostRebooting  HostStage = "rebooting"
	HostUndoing    HostStage = "undoing" // from protocol level 9 on; also during the step probation

	// HostAwaitingStop means that the installation has ended, and the host waits until its services may stop. From protocol level 11 on.
	HostAwaitingStop HostStage = "installed"
)

// Empty reports whether the host needs no turn.
func (w HostWork) Empty() bool {
	return len(w.Packages) == 0 && len(w.Restart) == 0 && len(w.Others) == 0 && !w.Reboot
}

// Boot identifies one boot of a host.
type Boot struct {
	ID     string `json:"id"`
	Kernel string `json:"kernel"`
}

// MaintenanceStep is the state of a maintenance.
type MaintenanceStep string

const (
	MaintenanceEntering MaintenanceStep = "entering" // waits for the gates, drains and hands over
	MaintenanceEntered  MaintenanceStep = "entered"  // the host can be taken down
	MaintenanceExiting  MaintenanceStep = "exiting"  // starts its services, waits for health and undrains
)

// Maintenance records that a host is out of service for an operator's own work. A cluster has at
// most one at protocol level 8, and one for each host from level 9 on.
type Maintenance struct {
	ID     string
	Member string // ID
	By     string
	Reason string
	Since  string // RFC 3339
	Step   MaintenanceStep
	Why    string `json:",omitempty"` // what the step waits for; once entered, a warning
	// Serving is set while a host that had entered is back in service, and cannot be drained again yet. The API then
	// shows the step as entering.
	Serving bool `json:",omitempty" level:"9"`

	Stop bool // its services are stopped too
	// Exclude holds the IDs of members that may be down, and IgnoreQuorum allows the maintenance even if it
	// leaves too few voters for a quorum.
	Exclude      []string `json:",omitempty"`
	IgnoreQuorum bool     `json:",omitempty"`
	// Beside lets it begin while hosts of other groups are out, from protocol level 9 on.
	Beside bool `json:",omitempty" level:"9"`
}

// Repeats reports whether m has the same host, owner and reason as an earlier maintenance.
func (m Maintenance) Repeats(earlier Maintenance) bool {
	return m.Member == earlier.Member && m.By == earlier.By && m.Reason == earlier.Reason
}

// MaintenanceRequest is the body of a request to enter a maintenance.
type MaintenanceRequest struct {
	Reason       string   `json:"reason"`
	Stop         bool     `json:"stop,omitempty"`
	Exclude      []string `json:"exclude,omitempty"` // names or IDs
	IgnoreQuorum bool     `json:"ignore-quorum,omitempty"`
	Beside       bool     `json:"beside,omitempty"`
}

// PatchSchedule says when the cluster patches its hosts by itself.
type PatchSchedule struct {
	Window   string `json:"window"` // as Options.Window; one patch starts each time it opens
	Security bool   `json:"security,omitempty"`

	// Records have these fields from protocol level 9 on.
	Name          string        `json:"name,omitempty" level:"9"` // "" for the default schedule
	NoReboot      bool          `json:"no-reboot,omitempty" level:"9"`
	RestartOthers bool          `json:"restart-others,omitempty" level:"9"`
	Options       *PatchOptions `json:"options,omitempty" level:"9"` // nil selects the defaults
}

// HasOptions reports whether the schedule uses a field of protocol level 9.
func (s PatchSchedule) HasOptions() bool {
	return s.Name != "" || s.NoReboot || s.RestartOthers || s.Options != nil
}

// PatchOptions are the run options of a scheduled patch, in the form of a start request. Durations are texts
// such as "90s". An empty field selects the default.
type PatchOptions struct {
	Deadline   string   `json:"deadline,omitempty"`
	Probation  string   `json:"probation,omitempty"`
	HealthWait string   `json:"healthWait,omitempty"`
	Await      string   `json:"await,omitempty"`
	HoldAfter  int      `json:"holdAfter,omitempty"`
	Exclude    []string `json:"exclude,omitempty"` // names or IDs
	Ignore     []string `json:"ignore,omitempty"`
	On         string   `json:"on,omitempty"`
	Parallel   string   `json:"parallel,omitempty"`
	Apart      string   `json:"apart,omitempty"`
	First      string   `json:"first,omitempty"`
	Bake       string   `json:"bake,omitempty"`

	RequireApproval bool `json:"requireApproval,omitempty" level:"11"`

	// More holds the options of protocol level 12 and later by name.
	More map[string]string `json:"more,omitempty" level:"12"`
}

// PatchScheduleStatus is the patch schedule with its last result. Times are RFC 3339.
type PatchScheduleStatus struct {
	PatchSchedule
	By    string        `json:"by"`
	Since string        `json:"since"`
	Next  string        `json:"next,omitempty"`  // the next attempt, which starts nothing while Waits is set; not stored
	Waits string        `json:"waits,omitempty"` // describes a run that must end first; not stored
	Last  *PatchAttempt `json:"last,omitempty"`
	// ReliesOn says what the bake relies on, and what it lacks. Only the answer to setting a schedule has it; not stored.
	ReliesOn string `json:"relies-on,omitempty" level:"12"`
}

// PatchAttempt is the result of the scheduled patch in one opening of the maintenance window.
type PatchAttempt struct {
	At      string `json:"at"`
	Closes  string `json:"closes"`            // when the window closes
	Upgrade string `json:"upgrade,omitempty"` // ID of the patch that was started or continued
	Refusal string `json:"refusal,omitempty"` // why no patch was started, or why that patch was not retried

	// Records have the remaining fields from protocol level 11 on.

	// Wait is the cause of Refusal, until the checks have passed again.
	Wait *PatchWait `json:"wait,omitempty" level:"11"`
	// Missed is the end of the first of the preceding openings in which no regular patch has passed its checks, or "".
	Missed string `json:"missed,omitempty" level:"11"`
}

// Types of messages about hosts, from protocol level 8 on.
const (
	NoticePatchRefused = "patch.refused"     // the schedule could not start a patch
	NoticeMaintenance  = "maintenance.lasts" // a host has been in maintenance for another day
)
