package host

import (
	"context"
	"io"
	"net/netip"
	"slices"
	"time"

	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
)

// System is what a member may do with its host as a whole, either directly or through the root helper.
// Its methods may be repeated after a crash. An error of the kind model.Refused is final, and one of
// the kind model.Conflict is temporary: wait and retry.
type System interface {
	// Enabled reports whether root has written host.yaml. It is cheap.
	Enabled() bool
	// StrayManifests describes the files that look like registrations, but are ignored because of their names.
	StrayManifests() []string
	// Status returns the pending updates, and the need for a reboot or for restarts.
	Status(ctx context.Context) (model.HostStatus, error)
	// Refresh refreshes the package lists if that is due, and reads the missing CVE ids of the pending updates. It gives way
	// to a patch. learnt reports whether Status may have changed.
	Refresh(ctx context.Context) (learnt bool, err error)
	// Check returns the findings that would prevent a patch or a reboot. It does not refresh the package
	// lists. Those about the initrd and the mounts are only advice, unless order always reboots.
	Check(ctx context.Context, order model.HostRun) ([]model.Finding, error)
	// Condition records the host's units, mounts, ports and routes, and runs the healthy command of host.yaml.
	// The first call after Reboot also starts the services that ran before it, and now wait for a client of their socket.
	Condition(ctx context.Context) (condition.Condition, error)
	// OwnTest runs only that command.
	OwnTest(ctx context.Context) (OwnTest, error)

	// Freeze fixes the package versions that the patch with the ID run will install: it refreshes the package
	// lists, and resolves and downloads the updates. If run is "", it keeps no download. Otherwise it deletes the
	// files of the other patches, except those with an ID in keep. With `undo: true` in host.yaml it keeps the old versions,
	// and a repeated call renews them. With order.Undo, the patch installs those of order.UndoOf, or of the host's last patch.
	Freeze(ctx context.Context, run string, keep []string, order model.HostRun) (Frozen, error)
	// Withhold replaces the list of versions that Status and Freeze leave out. With the ID of a run, it instead takes them out of that
	// frozen patch for good, unless its installation has begun. planned holds the changes of that patch.
	Withhold(ctx context.Context, run string, list []model.PackageVersion, planned []model.PackageChange) error
	// Review refreshes the package lists, unless they are only seconds old, and finds the frozen changes of a run that their
	// repository has withdrawn. It leaves the patch as it is.
	Review(ctx context.Context, run string) (Review, error)
	// Needs returns the installation, restarts and reboot that the patch with the ID run still requires. If
	// run is "", it considers only what is already installed.
	Needs(ctx context.Context, run string) (Needs, error)
	// Patch installs the frozen updates in the background. Call it repeatedly until the result is Done. A call may wait a second for that.
	Patch(ctx context.Context, run string) (system.Progress, error)
	// Shield makes the next installation of a run unable to stop or restart some services of Needs.Late, or the units that they need.
	// The shield ends with that installation, or with a call without services.
	Shield(ctx context.Context, run string, services []string) error
	// RestartPostponed restarts the units in Needs.Postponed. Stop the services in Needs.Restart first.
	RestartPostponed(ctx context.Context, run string) (Result, error)
	// KeepAs says to which patch a frozen run belongs. Call it before Patch.
	KeepAs(ctx context.Context, run string, l Lineage) error
	// Links returns the evidence about some packages. run is the ID of their installation, or "".
	Links(ctx context.Context, run string, packages []string) (Links, error)
	// FreezeRound is Freeze for the next round in the undo of a failed turn. The round has the ID run+UndoSuffix,
	// and replaces the round before it.
	FreezeRound(ctx context.Context, run string, keep []string, r Round) (Frozen, error)
	// RestartOthers restarts the units that are in Needs.Others.Restart now.
	RestartOthers(ctx context.Context) (Result, error)
	// Reboot requests a reboot. It does nothing if the host's boot ID is no longer boot, so that a retry
	// cannot reboot twice.
	Reboot(ctx context.Context, boot string) (Result, error)
	// Trial carries out a step of a kernel's trial boot. Call it only if Needs.Trial is set, or AwaitsContact is true.
	Trial(ctx context.Context, step boot.Step) (Result, error)
	// AwaitsContact reports whether the host will reboot unless it gets boot.StepDisarm. It is cheap.
	AwaitsContact() bool

	// KeepNote stores at most NoteLimit bytes outside the data directory of an enabled host. An empty note removes the last one.
	KeepNote(ctx context.Context, note []byte) error
	// Note returns the last note, or nil.
	Note(ctx context.Context) ([]byte, error)

	// Stop stops a service and its companions (the other units that stop with it). Start undoes that.
	Stop(ctx context.Context, service string) (Result, error)
	Start(ctx context.Context, service string) (Result, error)
	// Hold keeps a service that Stop has stopped from starting until Start, even at a boot.
	Hold(ctx context.Context, service string) error
	// HandOver runs the hand-over command.
	HandOver(ctx context.Context, service, image string, to Successors) (Result, error)
}

// Successors are the hosts that may take a service over.
type Successors struct {
	Addresses []netip.Addr
	Done      int  // Addresses[:Done] have had their turn
	MayStrand bool // see recipe.MayStrandKey
}

// NoteLimit is the size of the largest note, in bytes.
const NoteLimit = 1 << 20

// Review is the result of System.Review.
type Review struct {
	Withdrawn []string `json:"withdrawn,omitempty"` // names of frozen changes
	Unknown   string   `json:"unknown,omitempty"`   // why Withdrawn may be incomplete, such as a mirror that is down
}

// Frozen is the result of System.Freeze.
type Frozen struct {
	Run      string                `json:"run,omitempty"`
	Packages []model.PackageChange `json:"packages,omitempty"`
	LeftOut  []string              `json:"left-out,omitempty"`
	Needs    Needs                 `json:"needs,omitzero"` // what the host needs if these packages are installed

	Fixes     []model.Fixes `json:"fixes,omitempty"`
	FixesRead bool          `json:"fixes-read,omitempty"` // false in an undo, and if a release before 1.4 has frozen the list

	Sources map[string]string `json:"sources,omitempty"` // see model.HostWork
	// Stops has the units that the scripts of each downloaded deb stop, by its bare name.
	Stops map[string][]string `json:"stops,omitempty"`
	// Effects holds the part of Needs that each update causes, by source. It is nil in a dry run and an undo, and in a list
	// that an earlier release has frozen.
	Effects map[string]Effect `json:"effects,omitempty"`
	// Unconfirmed is as in model.HostWork. The member sets it.
	Unconfirmed []string `json:"-"`
}

// Effect holds the restarts that one update causes.
type Effect struct {
	Restart []string `json:"restart,omitempty"` // services, and the other units that its scripts restart
	Others  []string `json:"others,omitempty"`  // the further units whose code it replaces; see Needs.Others
	Reboot  bool     `json:"reboot,omitempty"`
}

// Needs is the work that a host still needs: an installation, restarts or a reboot.
type Needs struct {
	Boot         model.Boot `json:"boot"`
	Reboot       model.Need `json:"reboot"`
	RebootReason string     `json:"reboot-reason,omitempty"`
	MissedKernel string     `json:"missed-kernel,omitempty"` // says that this boot did not use the kernel that it should have
	Warnings     []string   `json:"warnings,omitempty"`      // about a newer kernel that does not run, or an update that is left out
	Trial        Trial      `json:"trial,omitzero"`

	// Services holds all services, with each before its dependencies. Restart holds the services that run a
	// file which was replaced or which the patch will replace, those that the patch may restart, and their dependents.
	Services []string `json:"services,omitempty"`
	Restart  []string `json:"restart,omitempty"`
	// Late holds the services that may run during the pending installation, behind a shield. Early says for each other one why
	// it may not. An undo sets neither.
	Late  []string          `json:"late,omitempty"`
	Early map[string]string `json:"early,omitempty"`
	// Postponed holds the units whose restart a shield has put off. Restart has the services that stop with them.
	Postponed []string `json:"postponed,omitempty"`
	// Unstopped has the services that ran on although the installation asked for their stop. Later hosts stop them early.
	Unstopped []string `json:"unstopped,omitempty"`
	// Replaced holds, by service, one replaced file that it runs.
	Replaced map[string]string `json:"replaced,omitempty"`
	// OldFiles holds all replaced files of the services. It stays within the root helper.
	OldFiles []string `json:"-"`
	// Doubtful holds the services in Replaced for which that is only inferred.
	Doubtful []string `json:"doubtful,omitempty"`
	// Dependents holds, by service, the services that cannot run without it.
	Dependents map[string][]string `json:"dependents,omitempty"`
	// Invocations holds, for each service whose unit runs, an ID that changes with each start.
	Invocations map[string]string `json:"invocations,omitempty"`
	Others      Others            `json:"others,omitzero"`

	Pending    bool                  `json:"pending,omitempty"`    // the patch has packages that are not installed yet
	Installing bool                  `json:"installing,omitempty"` // the package manager is installing them
	Changed    []model.PackageChange `json:"changed,omitempty"`    // the changes that the patch has made so far
	Blocked    []string              `json:"blocked,omitempty"`    // the frozen updates that it no longer installs
	Withheld   []string              `json:"withheld,omitempty"`   // those in Blocked and Frozen.LeftOut that are withheld
	WayBack    *WayBack              `json:"way-back,omitempty"`   // nil if the patch keeps no old versions
	// Downgrades holds, for those in Changed that `dnf downgrade` could take back, its argument. It is empty with apt.
	Downgrades map[string]string `json:"downgrades,omitempty"`

	// Locked and Inhibited name a process that would delay an installation or a reboot.
	Locked    string `json:"locked,omitempty"`
	Inhibited string `json:"inhibited,omitempty"`
}

// Trial describes the pin of a host's kernel, and its need for a trial boot.
type Trial struct {
	boot.Status
	Allowed    bool   `json:"allowed,omitempty"`     // root has asked for trial boots
	Wanted     bool   `json:"wanted,omitempty"`      // a trial is allowed, and the kernel is known to change
	NoFallback string `json:"no-fallback,omitempty"` // an obstacle in the updates; boot.StepPlan finds those in the boot loader
}

// UndoSuffix turns the ID of a patch into that of the undo of its failed turn.
const UndoSuffix = "/undo"

// WayBack describes the old versions that a host keeps for a patch, or that an undo installs.
type WayBack struct {
	Run        string          `json:"run,omitempty"`         // the ID of that patch
	ConfigNote string          `json:"config-note,omitempty"` // only after an undo; see undo.Kept.ConfigNote
	Stays      []model.Staying `json:"stays,omitempty"`
	Outdated   bool            `json:"outdated,omitempty"` // the host has changed since, so Freeze must be repeated
	Begun      time.Time       `json:"begun,omitzero"`     // when the patch began to replace them
}

// WithDependents returns those of the named services that the host has, and their dependents, in stop order.
func (n Needs) WithDependents(names []string) (all []string) {
	names = slices.Clone(names)
	for i := 0; i < len(names); i++ {
		for _, dependent := range n.Dependents[names[i]] {
			if !slices.Contains(names, dependent) {
				names = append(names, dependent)
			}
		}
	}
	for _, service := range n.Services {
		if slices.Contains(names, service) {
			all = append(all, service)
		}
	}
	return all
}

// Offline extends System for an offline patch, which installs a package of .deb files instead of the updates
// in the host's repositories.
type Offline interface {
	// FreezeDebs is like System.Freeze, but takes the updates from a package. The package must be signed with
	// a key that root has pinned, or with a key that has replaced it through the signed key lists.
	FreezeDebs(ctx context.Context, run string, keep []string, pkg io.ReaderAt, size int64, lists []model.KeyList) (Frozen, error)
}

// Others describes the units that run old code, and are not services of Theseus.
type Others struct {
	Stale    map[string]string `json:"stale,omitempty"` // by unit, one replaced file that it runs now
	OldFiles []string          `json:"-"`               // see Needs

	// The following fields also cover the units whose code the patch is yet to replace.
	Restart  []string `json:"restart,omitempty"`  // the units that can be restarted
	Reboot   []string `json:"reboot,omitempty"`   // the units that only a reboot restarts safely
	Services []string `json:"services,omitempty"` // the services that would stop with those in Restart
}

// OwnTest is the result of the team's own test, the healthy command of host.yaml. It is zero if the host has none.
type OwnTest struct {
	Passed  bool   `json:"passed,omitempty"`
	Failure string `json:"failure,omitempty"`
}
