package model

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// RollbackRule says until when an upgrade of a service can be rolled back.
type RollbackRule string

const (
	RollbackAlways      RollbackRule = "always"
	RollbackUntilLast   RollbackRule = "until-last"   // until the last host starts the new version
	RollbackUntilLeader RollbackRule = "until-leader" // until the new version leads
	RollbackNever       RollbackRule = "never"
)

// ServiceBuild is what a package holds for one service.
type ServiceBuild struct {
	Name    string `json:"name"`
	Version string `json:"version"` // as the manifest writes it, such as 15.20
	// DebVersion is the version of the Debian package that the files come from, such as
	// 15.20-0+deb12u1.
	DebVersion string `json:"deb-version,omitempty" level:"8"`
	// Image identifies the tree and its manifest, as sha256:<hex>.
	Image string `json:"image"`
	// Platform is the platform of the tree's ELF files, such as linux/amd64; "" fits every platform.
	Platform string `json:"platform,omitempty"`

	From     string        `json:"from,omitempty"`     // versions that may upgrade to it; default: the same x.y line
	Rollback RollbackRule  `json:"rollback,omitempty"` // default: always within one x.y line, otherwise until-last
	Timeout  time.Duration `json:"timeout"`            // per step

	// MaxUnavailable is how many instances may be down at once, such as 3 or 25%; default: 1.
	MaxUnavailable string `json:"max-unavailable,omitempty"`

	// Commands holds the sorted names of the manifest's optional commands, such as backup.
	Commands []string `json:"commands,omitempty"`
}

// OfServices reports whether the package holds services rather than theseusd.
func (a Archive) OfServices() bool { return len(a.Services) > 0 }

// SharesName reports whether two archives of services count as one name: they have the same, or a service in common.
func (a Archive) SharesName(b Archive) bool {
	if !a.OfServices() || !b.OfServices() {
		return false
	}
	return a.Service == b.Service || slices.ContainsFunc(a.Services, func(s ServiceBuild) bool { return b.Build(s.Name) != nil })
}

// Build returns the package's build of a service, or nil.
func (a Archive) Build(service string) *ServiceBuild {
	for i := range a.Services {
		if a.Services[i].Name == service {
			return &a.Services[i]
		}
	}
	return nil
}

// VersionLabel returns a service's version for display: the version of its Debian package, if it has one.
// The Debian epoch is shown only if the service's own version has an epoch too.
func VersionLabel(version, debVersion string) string {
	if _, rest, epoch := strings.Cut(debVersion, ":"); epoch && !strings.Contains(version, ":") {
		return rest
	}
	return cmp.Or(debVersion, version)
}

// Label returns the package's version for display, with the Debian revision of its service.
func (a Archive) Label() string {
	b := a.Build(a.Service)
	if b == nil && a.OfServices() {
		b = &a.Services[0]
	}
	if b == nil || b.Version != a.Version {
		return a.Version
	}
	return VersionLabel(b.Version, b.DebVersion)
}

// Title returns the package's version for display, preceded by the name of a service package.
func (a Archive) Title() string {
	if a.Hosts != nil {
		return "the " + a.Hosts.Noun()
	}
	if a.Service == "" {
		return a.Version
	}
	return strings.TrimSpace(a.Service + " " + a.Label()) // a registered service may have no version
}

// OfServices reports whether u is an upgrade of services. u may be nil.
func (u *Upgrade) OfServices() bool { return u != nil && u.Archive.OfServices() }

// Key identifies a row within an upgrade. A member has one row per service.
func (p Progress) Key() string {
	if p.Service == "" {
		return p.ID
	}
	return p.Service + "/" + p.ID
}

// Instance is a member's latest report about one service on its host.
type Instance struct {
	Service string `json:"service"`
	Version string `json:"version"` // of the current tree
	Image   string `json:"image"`   // of the current tree
	Healthy bool   `json:"healthy"`
	Reason  string `json:"reason,omitempty"` // why it is not healthy
	Leader  bool   `json:"leader,omitempty"`
	// DebVersion is the Debian version of the current tree; see ServiceBuild.
	DebVersion string `json:"deb-version,omitempty" level:"8"`
	// Packaged is true if the current tree comes from a package, and false if it was recorded at adoption.
	Packaged bool `json:"packaged,omitempty"`
	// Registered is true if the service has no tree, from protocol level 8 on. Version is then the last
	// one that it reported, if any, and Image is a constant.
	Registered bool `json:"registered,omitempty" level:"8"`

	// Cluster is the last answer of the manifest's cluster command, or "" if there has been none. FormerCluster is a
	// different earlier answer, until an operator accepts the change. Records have both from protocol level 9 on.
	Cluster       string `json:"cluster,omitempty" level:"9"`
	FormerCluster string `json:"former-cluster,omitempty" level:"9"`

	// Records have these fields from protocol level 10 on.
	ClusterFrom ClusterSource `json:"cluster-from,omitempty" level:"10"`
	// ClusterID is the cluster command's last answer, while Cluster is from the env file.
	ClusterID string `json:"cluster-id,omitempty" level:"10"`
	// Program is the manifest's recipe, if that knows clusters.
	Program string `json:"program,omitempty" level:"10"`
	// Peers are the IP addresses that the service lists for its cluster, sorted.
	Peers []string `json:"peers,omitempty" level:"10"`

	// Fronts names the host's services whose clients come through this one.
	Fronts []string `json:"fronts,omitempty" level:"11"`

	Hold *DataHold `json:"hold,omitempty" level:"13"` // nil unless the host keeps the instance from starting
	// Since is when the host was switched to the current tree.
	Since string `json:"since,omitempty" level:"13"`
	// Earlier holds the ShortImage of each earlier release whose tree the host keeps.
	Earlier []string `json:"earlier,omitempty" level:"13"`

	Timeout  time.Duration `json:"timeout"`            // of the current tree's manifest
	Commands []string      `json:"commands,omitempty"` // the names of that manifest's commands
	// MaxUnavailable is that manifest's max-unavailable, for restarts.
	MaxUnavailable string `json:"max-unavailable,omitempty"`
	// Issues describes drift, and anything that keeps the member from managing the service.
	Issues []string `json:"issues,omitempty"`
}

// ClusterSource says where an instance gets the name of its cluster.
type ClusterSource string

const (
	ClusterFromEnv     ClusterSource = "env" // CLUSTER= in the env file
	ClusterFromCommand ClusterSource = "command"
	ClusterFromNowhere ClusterSource = "nowhere"
)

// Instance returns the member's instance of a service, or nil if its host has not adopted it.
func (m Member) Instance(service string) *Instance {
	for i := range m.Services {
		if m.Services[i].Service == service {
			return &m.Services[i]
		}
	}
	return nil
}

// NoReturn records that an upgrade of a service has passed its point of no return.
type NoReturn struct {
	At     string `json:"at"` // RFC 3339
	Reason string `json:"reason"`
}

// Finalization is the progress of the finalize commands of an upgrade's services.
type Finalization struct {
	Run  int      `json:"run"`            // the last run whose completion has begun
	Note string   `json:"note"`           // the transcript's line for that completion
	Done []string `json:"done,omitempty"` // the services whose finalize has succeeded, in any run
}

// Finalizing reports whether the completion of u has begun and is waiting for a finalize command. u may be
// nil.
func (u *Upgrade) Finalizing() bool {
	return u != nil && u.Phase == PhaseFinished && !u.Completed && u.Finalize != nil && u.Finalize.Run == u.Runs
}

// PreparationStep is the state of a Preparation.
type PreparationStep string

const (
	PreparationRequested PreparationStep = "requested" // prepare is due, and may have run in part
	PreparationDone      PreparationStep = "done"
	PreparationFailed    PreparationStep = "failed"
	PreparationUndoing   PreparationStep = "undoing" // unprepare is due
)

// Preparation records that a service's unprepare command must still run. It exists from before prepare runs
// until unprepare has succeeded, and outlasts the run or the maintenance that asked for it.
type Preparation struct {
	Service string          `json:"service"`
	Image   string          `json:"image,omitempty"`   // the image of the tree whose manifest has the commands; "" means each host's current tree
	Upgrade string          `json:"upgrade,omitempty"` // ID of the run that asked for it; "" for a maintenance
	Step    PreparationStep `json:"step"`
	Member  string          `json:"member,omitempty"`            // ID of the member whose host was last asked to run a command
	Failure string          `json:"failure,omitempty"`           // why that command failed
	Cluster string          `json:"cluster,omitempty" level:"9"` // see Instance.Cluster
}

// Stuck reports whether unprepare has failed, and is being retried.
func (p Preparation) Stuck() bool { return p.Step == PreparationUndoing && p.Failure != "" }

// Issue describes a preparation that is stuck. host is the name of its Member.
func (p Preparation) Issue(host string) string {
	return "unprepare is still owed, and is retried: " + p.Failure + "; fix the cause, or undo prepare by hand and run `theseus host give-up " + host + "`"
}

// ServiceBackup is a backup that a manifest's command made before the first host was upgraded.
type ServiceBackup struct {
	Service string `json:"service"`
	Member  string `json:"member"` // name of the member whose host holds the backup
	Path    string `json:"path"`   // directory on that host
	Run     int    `json:"run"`
}

// Service is an adopted or registered service, as GET /api/v3/services lists it.
type Service struct {
	Name    string
	Version string           // the lowest version on any host
	Members []ServiceMember  // sorted by name
	Earlier []EarlierRelease `json:",omitempty"` // newest first
}

// ServiceMember is one host of a service.
type ServiceMember struct {
	Name    string
	Version string
	Image   string
	Healthy bool // also false if the member does not answer
	Leader  bool
	Offline bool     `json:",omitempty"` // the member does not answer; Version and Image are its last report
	Reason  string   `json:",omitempty"` // why it is not healthy
	Issues  []string `json:",omitempty"`

	DebVersion string `json:",omitempty"` // see ServiceBuild
	Registered bool   `json:",omitempty"` // see Instance
	Since      string `json:",omitempty"` // see Instance
	Cluster    string `json:",omitempty"` // see Instance
	// Group is the name of the instance's Group, which may span services. It is "" while Cluster is.
	Group string `json:",omitempty"`
	// NotTried describes the steps of a client that no turn can try, with remedies. The list of all services leaves it out.
	NotTried []string `json:",omitempty"`
	// ClientFault describes the client checks that have worked, and now fail or cannot run. It does not change Healthy.
	ClientFault string `json:",omitempty"`
	// OwnTestFault is the failure of the healthy command in the host's host.yaml. It does not change Healthy either.
	OwnTestFault  string `json:",omitempty"`
	InMaintenance bool   `json:",omitempty"` // at any step

	HostBackups // the list of all services leaves it out
}
