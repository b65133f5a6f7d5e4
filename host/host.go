// Package host defines what a member may do with its host: Host for its services, and System for patches and reboots.
// Package rootcall implements both, with the packages beside it.
package host

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging"
)

// Host is what a member may do with the services of its host, either directly or through the
// root helper. Its methods may be called concurrently, and repeated after a crash.
type Host interface {
	// Services lists the adopted and the registered services by name, or only those that are named. It runs no
	// command, and reads a few files for each.
	Services(ctx context.Context, only ...string) ([]Service, error)

	// Install verifies a package and unpacks its trees for the services that were adopted
	// here. Trees that are there already are kept. lists are the cluster's signed key lists.
	Install(ctx context.Context, pkg io.ReaderAt, size int64, lists []model.KeyList) error

	// Drift lists each adopted link that was replaced and each change to the current tree,
	// with a remedy. It reads the tree.
	Drift(ctx context.Context, service string) ([]string, error)

	// Probe runs healthy, running-version and leader of the current tree's manifest.
	Probe(ctx context.Context, service string) (Probe, error)

	// TryClients runs client checks of the service's recipe. A service without a recipe has none.
	TryClients(ctx context.Context, service string, checks manifest.CheckSelection) (manifest.CheckReport, error)

	// Inspect finds the problems that would make a switch to an installed tree go wrong. It asks systemd and
	// runs that tree's probes, and changes nothing.
	Inspect(ctx context.Context, service, image string) (Inspection, error)

	// Log quotes the end of the log of the service, or of a failed unit that was stopped with it.
	// The excerpt is empty if there is no log.
	Log(ctx context.Context, service string) (model.LogExcerpt, error)

	// Present describes how this host runs a service that it has not adopted, or returns "".
	Present(ctx context.Context, at Place) string

	// Run runs a command that is not part of a probe or a switch, from the manifest of an installed
	// tree. A command that the manifest lacks succeeds.
	Run(ctx context.Context, service, image string, c manifest.Command) (Result, error)

	// Switch records its intent, stops the service, points the link "current" at an installed tree and starts
	// the service. A switch back to the tree kept for rollback runs before-rollback after the stop. A switch
	// to the current tree is a restart. It is not interrupted when ctx ends.
	Switch(ctx context.Context, service, image string) (Result, error)

	// Return is like Switch for a tree in Service.Earlier, which must be intact and have a trusted signer. It runs
	// before-rollback after the stop, and keeps the present tree for a revert.
	Return(ctx context.Context, service, image string) (Result, error)

	// Resume finishes a switch that a crash interrupted, if there is one.
	Resume(ctx context.Context, service string) (Result, error)

	// Prune deletes all trees except the current one, the one kept for rollback, and those in keep.
	Prune(ctx context.Context, service string, keep []string) error

	// Affordable returns the first of some installed trees, and as many of the next as the service's share of the disk allows.
	Affordable(service string, images []string) ([]string, error)
}

// Service is an adopted or a registered service.
type Service struct {
	Name    string        `json:"name"`
	Version string        `json:"version"`         // of the current tree
	Image   string        `json:"image"`           // the image of the current tree: sha256:<hex>
	Since   string        `json:"since,omitempty"` // when that tree became the current one
	Timeout time.Duration `json:"timeout"`         // of the current tree's manifest
	// ProbeLimit and Threshold are that manifest's probe-timeout and failure-threshold.
	ProbeLimit time.Duration `json:"probe-limit"`
	Threshold  int           `json:"threshold"`
	Place      Place         `json:"place"`
	// Commands are the names of the commands of the current tree's manifest, sorted.
	Commands []string `json:"commands"`
	// DebVersion is the version of the Debian package that the current tree comes from, if that is known.
	DebVersion string `json:"deb-version,omitempty"`
	// Packaged is false if the current tree is a copy of the installed files.
	Packaged bool `json:"packaged,omitempty"`
	// Registered is true if the service is registered instead of adopted, and so has no tree. Version is then
	// "", and Image is a constant.
	Registered bool `json:"registered,omitempty"`
	// MaxUnavailable is the max-unavailable field of the current manifest.
	MaxUnavailable string `json:"max-unavailable,omitempty"`
	// Fronts is that manifest's fronts field, and Recipe the recipe that it calls, if any.
	Fronts []string `json:"fronts,omitempty"`
	Recipe string   `json:"recipe,omitempty"`
	// CustomDrain is set if that manifest has a drain other than its recipe's. Such a drain may turn the client checks away.
	CustomDrain bool `json:"custom-drain,omitempty"`

	Kept      string   `json:"kept,omitempty"`    // image of the tree that ran before the current one
	Installed []string `json:"installed"`         // images of all completely unpacked trees
	Earlier   []string `json:"earlier,omitempty"` // those of them that the service has run from, and has left
	Switching bool     `json:"switching"`         // a switch was begun and has not ended
	Held      bool     `json:"held,omitempty"`    // Outages keeps it from starting
	// Hold has the details of Held.
	Hold model.DataHold `json:"hold,omitzero"`
	// Migrations names the migrations of the current tree's manifest.
	Migrations []string `json:"migrations,omitempty"`
	// Failure is why the last finished switch failed, or "".
	Failure string `json:"failure,omitempty"`
	// Killed says how the service was killed during that switch, or is "" if it stopped cleanly.
	Killed string `json:"killed,omitempty"`
	// Issues lists the adopted links that were replaced, and any reason why the service cannot be managed.
	Issues []string `json:"issues,omitempty"`
}

// Place is where a service is found on a host.
type Place struct {
	Unit  string   `json:"unit,omitempty"`
	Paths []string `json:"paths,omitempty"`
}

// Inspection is the result of Host.Inspect.
type Inspection struct {
	Companions []string        `json:"companions,omitempty"` // other units that the switch stops and starts
	Findings   []model.Finding `json:"findings,omitempty"`
	// OnlyRolling repeats the findings about units that a switch leaves running, and that an outage stops.
	OnlyRolling []model.Finding `json:"only-rolling,omitempty"`
}

// Probe is the state of a running service.
type Probe struct {
	Image   string `json:"image"` // the image of the current tree when the probe began
	Healthy bool   `json:"healthy"`
	Reason  string `json:"reason,omitempty"`  // why it is not healthy
	Version string `json:"version,omitempty"` // from running-version; "" if that failed
	Leader  bool   `json:"leader"`
	// Answers is set if the healthy command succeeds, and only the unit's state makes the instance unhealthy.
	Answers bool `json:"answers,omitempty"`
	// NoVersion is why running-version failed.
	NoVersion string `json:"no-version,omitempty"`
	// Cluster names the instance's cluster, or is "" if that is not known now. NoCluster is why the command has failed.
	Cluster   string `json:"cluster,omitempty"`
	NoCluster string `json:"no-cluster,omitempty"`
	// ClusterFrom, ClusterID and Peers are as in model.Instance, or empty if they are not known now. NoPeers is like NoCluster.
	ClusterFrom model.ClusterSource `json:"cluster-from,omitempty"`
	ClusterID   string              `json:"cluster-id,omitempty"`
	Peers       string              `json:"peers,omitempty"`       // separated by spaces
	ListsPeers  bool                `json:"lists-peers,omitempty"` // Peers is known, even if it is empty
	NoPeers     string              `json:"no-peers,omitempty"`
	// Stale names a process of the service that does not run from the current tree.
	Stale string `json:"stale,omitempty"`
	// Unproven says why the unit's processes cannot be shown to run the adopted files.
	Unproven string `json:"unproven,omitempty"`
	// Companions is the state of the units that were stopped with the service.
	Companions unit.Trouble `json:"companions,omitzero"`

	Process  string `json:"process,omitempty"`  // changes when the service starts; "" is unknown
	Restarts int    `json:"restarts,omitempty"` // automatic restarts by systemd since the last explicit start
	Starting bool   `json:"starting,omitempty"` // the unit or the host is starting or shutting down
	Down     bool   `json:"down,omitempty"`     // the unit does not run, and systemd will not start it
	// StoppedByHand is set if the unit is down, or going down, because a person has asked for that.
	StoppedByHand bool   `json:"stopped-by-hand,omitempty"`
	Unit          string `json:"unit,omitempty"` // set with StoppedByHand
	// Restarting is set while a unit that has ended waits for its RestartSec=.
	Restarting bool `json:"restarting,omitempty"`
	// Syncing is set if the instance reports that it copies or loads its data, or changes its role.
	Syncing bool `json:"syncing,omitempty"`
	// Full is set if the instance has turned the probe away because it is full, or limits its clients.
	Full bool `json:"full,omitempty"`
}

// Result is the outcome of a command or a switch. A method returns an error only if the
// host could not be reached, or refused the request.
type Result struct {
	// Failure is "" on success. Otherwise it is one line with the failed step, its exit status or time limit,
	// and the end of its output, with secrets masked.
	Failure string `json:"failure,omitempty"`
	// Backup is the directory that the backup command wrote to.
	Backup string `json:"backup,omitempty"`
	Empty  bool   `json:"empty,omitempty"` // the backup command wrote no data there, as when it sends the backup elsewhere
	Rank   int    `json:"rank,omitempty"`  // the answer of the rank command
	// Killed says how System.Stop had to kill the service, or is "" if it stopped cleanly.
	Killed string `json:"killed,omitempty"`
	// Strands is set if safe-to-stop has failed with recipe.ExitStrands.
	Strands bool `json:"strands,omitempty"`
	// Pending is set if the check of a migration has found work to do.
	Pending bool `json:"pending,omitempty"`
	// NoCheck is set with Pending if the migration has no check.
	NoCheck bool `json:"no-check,omitempty"`
	// Doubtful is set if the backup command would also have succeeded after a failure of one of its parts.
	Doubtful bool `json:"doubtful,omitempty"`
	// Stop identifies a time in which nothing of a held service has been started. It stays the same until something
	// may have been: Started then says why, and the next stop gets another ID.
	Stop    string `json:"stop,omitempty"`
	Started string `json:"started,omitempty"`
	// Findings are the obstacles to an outage, and Units those that it holds beside the service's own.
	Findings []model.Finding `json:"findings,omitempty"`
	Units    []string        `json:"units,omitempty"`
}

func (in *Inspection) Add(name string, severity model.Severity, what, remedy string) {
	in.Findings = append(in.Findings, model.Finding{Name: name, Severity: severity, What: what, Remedy: remedy})
}

// UpdateHelper is the remedy for a root helper that is older than theseusd.
const UpdateHelper = "install the deb or rpm of the cluster's version on this host; " +
	"without one, replace /usr/lib/theseus/theseusd (or its target, if it is a link) by that version's theseusd, " +
	"and run `systemctl try-restart theseus-service-helper.service`"

// Config describes the host of a member.
type Config struct {
	Root   string // the prefix of every host path; "" for none
	Member string // the member's name, for THESEUS_MEMBER
	// Trust decides whose packages are accepted for a service that has no pinned keys. If it is
	// nil, none are. The root helper never uses it.
	Trust func() (staging.Trust, error)
	// Daemon is the process ID of theseusd; 0 means this process.
	Daemon int
}

// AddUnit completes a probe with the state of the unit.
func (p *Probe) AddUnit(now unit.State) {
	p.Process, p.Restarts, p.Starting, p.Down = now.Invocation, now.Restarts, now.Changing, now.Down
	switch {
	case now.Active:
	case p.Healthy:
		p.Healthy, p.Reason = false, now.Description+", although the healthy command succeeds"
		p.Answers = true
	case now.Down: // the probes' failures follow from that, and their advice about settings would mislead
		p.Reason = now.Description
		if p.NoVersion != "" {
			p.NoVersion = now.Description
		}
	default:
		p.Reason = fmt.Sprintf("%s, and %s", now.Description, p.Reason)
	}
}

// AddEnding completes a probe with the end of the unit's last run. A planned restart is no death.
func (p *Probe) AddEnding(e unit.Ending) {
	p.StoppedByHand = e.Cause == unit.Asked
	p.Restarting = e.Restarting
	if e.Expired {
		p.Restarts = 0
		p.Starting = p.Starting || e.Restarting
	}
}

// The root helper's socket, relative to Config.Root, and its systemd unit.
const (
	HelperSocket = "/run/theseus-service-helper.sock"
	HelperUnit   = "theseus-service-helper.socket"
)

func Refused(format string, args ...any) error { return model.Problemf(model.Refused, format, args...) }

func ErrorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
