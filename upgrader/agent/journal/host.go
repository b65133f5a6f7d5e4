package journal

import (
	"path/filepath"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/model"
)

// Host is the state of a host's turn or maintenance. It is kept on the host, which needs it even when
// the cluster is unreachable. Pending undrains are in the journals of the services.
type Host struct {
	Key string `json:"key"` // of the turn or the maintenance
	// Drained holds the services that were drained. Boot is the ID of the boot in which that happened.
	Boot    string   `json:"boot,omitempty"`
	Drained []string `json:"drained,omitempty"`
	// Processes holds, by service, the process that was drained. A later process may not be.
	Processes map[string]string `json:"processes,omitempty"`
	// Checked holds the services whose check command has passed in this turn.
	Checked []string `json:"checked,omitempty"`
	// Invocations is Needs.Invocations from before the installation.
	Invocations map[string]string `json:"invocations,omitempty"`
	// MissedKernel is Needs.MissedKernel from before the reboot.
	MissedKernel string  `json:"missed-kernel,omitempty"`
	Trial        *Trial  `json:"trial,omitempty"`
	Network      Network `json:"network,omitzero"`
	Path         Path    `json:"path,omitzero"`
	Shield       Shield  `json:"shield,omitzero"`
	// Warnings describes the client checks that could not run.
	Warnings []string `json:"warnings,omitempty"`
	// Others holds the other units that the turn has restarted.
	Others []string `json:"others,omitempty"`
	// OldFiles holds the replaced files that those units ran. An earlier patch may have installed their successors.
	OldFiles []string `json:"old-files,omitempty"`
	// Daemon is the Member.Boot of the theseusd that has last drained the host for its maintenance, and
	// Quiet holds the units that its drains have stopped.
	Daemon string   `json:"daemon,omitempty"`
	Quiet  []string `json:"quiet,omitempty"`
	// Entered is the host at the start of its maintenance, after the drains.
	Entered *condition.Condition `json:"entered,omitempty"`
	// Stopped holds the services to start again, in the order of their stops.
	Stopped []string `json:"stopped,omitempty"`
	// Served holds the stopped services that were healthy until they were stopped.
	Served []string `json:"served,omitempty"`
	// Started holds the services whose after-start command is still to run.
	Started []string `json:"started,omitempty"`
	// Restarted holds every service that was stopped at any time.
	Restarted []string `json:"restarted,omitempty"`
	// Rebooting is the ID of the boot in which the reboot was requested.
	Rebooting string `json:"rebooting,omitempty"`
	// Failure is why the turn has failed. Once it is set, the turn is never resumed.
	Failure string `json:"failure,omitempty"`
	// Remedy and Fault belong to Failure.
	Remedy string      `json:"remedy,omitempty"`
	Fault  model.Fault `json:"fault,omitzero"`
	Undo   *Undo       `json:"undo,omitempty"`
	// Ill names the services, units and other parts of the host that have had a fault in the turn or its undo.
	Ill []string `json:"ill,omitempty"`
	// Full names the services that have failed the turn because they were full, or limited their clients.
	Full []string `json:"full,omitempty"`
	// Down names the services that were unhealthy before the turn. Only a run that is an undo has it.
	Down []string `json:"down,omitempty"`
	// Deferred names the services that cannot be healthy before other hosts have had their turns. The turn does not start,
	// judge or undrain them. They start as soon as it has ended.
	Deferred []string `json:"deferred,omitempty"`
	// Verdict is the evidence at the time of the failure.
	Verdict *Verdict `json:"verdict,omitempty"`
}

// HostPath returns the file of the host's journal.
func (d Dir) HostPath() string { return filepath.Join(string(d), "host-turn.json") }

// ReadHost returns the zero journal if there is none.
func (d Dir) ReadHost() (j Host, err error) {
	return Read[Host](d.HostPath(), "start the host's services by hand")
}

// Shield is the part of a Host about the services that run during the installation.
type Shield struct {
	Run      string   `json:"run,omitempty"`      // the ID of the last installation that was given a shield
	Services []string `json:"services,omitempty"` // each of them owes a restart
	Failed   bool     `json:"failed,omitempty"`   // the installation is repeated without it
}

// Network is the part of a Host about the harm that a turn may do to the network.
type Network struct {
	Stage   NetworkStage `json:"stage,omitempty"`   // "" until the turn changes the host
	Damage  string       `json:"damage,omitempty"`  // it fails the turn, even after a repair
	Leaving string       `json:"leaving,omitempty"` // the ID of the boot that the undo ends, because the host is still cut off
}

// NetworkStage says whether the last installation, restart or reboot may have cut the host off.
type NetworkStage string

const (
	NetworkAtRisk  NetworkStage = "at-risk"
	NetworkChecked NetworkStage = "checked" // the network was unchanged, or a member has answered since
)

// Trial is the part of a Host about the boot loader. A turn that has one settles the pin at its end.
type Trial struct {
	Kernel  string `json:"kernel,omitempty"`  // the candidate whose trial this turn has armed
	Failed  bool   `json:"failed,omitempty"`  // the turn has failed in or after that trial
	Leaving string `json:"leaving,omitempty"` // the ID of the trial boot, once the reboot into the fallback was requested
}

// Verdict says which updates a failure points to.
type Verdict struct {
	Blame model.Blame `json:"blame"` // unless an undo shows more
	// Suspects go back first. They are fewer than those of Blame if one of several faults has no link to an update.
	Suspects model.Blame `json:"suspects"`
	ByHand   bool        `json:"by-hand,omitempty"` // a person or another host has caused the failure
}

// Undo is the state of the undo of a failed patch. Each round passes through the stages. The scope only widens, and
// has at most one round back and one forward, so the undo ends.
type Undo struct {
	Stage    UndoStage             `json:"stage"`
	Changed  []model.PackageChange `json:"changed,omitempty"`  // by the patch
	Planned  int                   `json:"planned,omitempty"`  // the number of packages in this round
	Declined string                `json:"declined,omitempty"` // why their reinstallation has not begun
	Result   model.UndoResult      `json:"result,omitempty"`
	Failure  string                `json:"failure,omitempty"` // of the last round that has failed
	Remedy   string                `json:"remedy,omitempty"`  // of Failure
	Logs     []model.LogExcerpt    `json:"logs,omitempty"`    // of Failure

	Scope    UndoScope `json:"scope,omitempty"`
	Well     []string  `json:"well,omitempty"`     // the daemons that were healthy before this round
	Forward  []string  `json:"forward,omitempty"`  // if set, this round installs these updates again
	Reverted []string  `json:"reverted,omitempty"` // the packages that have gone back
	Returned []string  `json:"returned,omitempty"` // those that have gone forward again, and now stay
}

// UndoScope says which packages a round takes back.
type UndoScope string

// The scopes of an undo, in their order.
const (
	UndoSuspects UndoScope = "suspects"
	UndoOthers   UndoScope = "others" // all but the packages of healthy daemons
	UndoAll      UndoScope = ""
)

// Widen moves on to the next scope, and reports whether there is one.
func (u *Undo) Widen() bool {
	switch u.Scope {
	case UndoSuspects:
		u.Scope = UndoOthers
	case UndoOthers:
		u.Scope = UndoAll
	default:
		return false
	}
	return true
}

// UndoStage says how far an undo has come.
type UndoStage string

// The stages of an undo, in their order.
const (
	UndoPlanning     UndoStage = "planning"
	UndoStopping     UndoStage = "stopping"
	UndoReinstalling UndoStage = "reinstalling"
	UndoProving      UndoStage = "proving"
	UndoEnded        UndoStage = "ended"
)
