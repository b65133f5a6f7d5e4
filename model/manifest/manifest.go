// Package manifest reads the manifest of a service package, and holds the rules for the
// versions of services.
package manifest

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
)

// DefaultTimeout is the limit of each step unless the manifest sets another.
const DefaultTimeout = 5 * time.Minute

// The defaults of the fields probe-timeout and failure-threshold.
const (
	defaultProbeTimeout = 10 * time.Second
	defaultThreshold    = 3
)

// Manifest describes a package of one or more services.
type Manifest struct {
	Name     string
	Version  string
	Services []Service // in upgrade order; a manifest without a "services" field has one

	Requires   *model.Rules // nil if the package has no requirements
	Migrations []Migration  // of all services, in the order in which they run
}

// Service is one service of a manifest, with the top-level fields inherited.
type Service struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	// Paths are the absolute host paths in the "files" field, sorted.
	Paths []string `json:"paths"`
	// Platform is the platform of the tree's ELF files, such as linux/amd64; "" matches every platform.
	Platform string `json:"platform,omitempty"`

	Unit string `json:"unit,omitempty"` // "" if the commands start and stop are set
	User string `json:"user,omitempty"` // "" means the unit's user, or else the user who adopted the service

	From     string             `json:"from,omitempty"`
	Rollback model.RollbackRule `json:"rollback,omitempty"`
	Timeout  time.Duration      `json:"timeout"`

	MaxUnavailable string `json:"max-unavailable,omitempty"` // see Unavailable

	// The two fields below are 0 unless the manifest sets them, so that older releases can still read a
	// package that omits them. See ProbeLimit and Threshold.
	ProbeTimeout     time.Duration `json:"probe-timeout,omitempty"`
	FailureThreshold int           `json:"failure-threshold,omitempty"`

	// Needs names the services on the same host that this one depends on. Only a registered service has this
	// field.
	Needs []string `json:"needs,omitempty"`
	// Fronts names the services on the same host whose clients come through this one. A host need not have them.
	Fronts []string `json:"fronts,omitempty"`
	// StopEarly makes a patch that affects the service stop it before the installation.
	StopEarly bool `json:"stop-early,omitempty"`
	// UnitEnvironment gives the commands the environment of Unit.
	UnitEnvironment bool `json:"unit-environment,omitempty"`

	Commands map[Command]string `json:"commands"` // lines for sh -c

	Migrations []Migration `json:"migrations,omitempty"` // those of the package that run with this service's files

	Debs Debs `json:"-"` // only in a packed manifest
}

// ProbeLimit returns the time limit of the commands healthy, running-version and leader.
func (s Service) ProbeLimit() time.Duration {
	return cmp.Or(s.ProbeTimeout, min(defaultProbeTimeout, s.Timeout))
}

// Threshold returns how many probes in a row must fail before a healthy instance counts as unhealthy.
func (s Service) Threshold() int { return cmp.Or(s.FailureThreshold, defaultThreshold) }

// Command is the name of a manifest field that holds a shell command.
type Command string

const (
	Start          Command = "start"
	Stop           Command = "stop"
	RunningVersion Command = "running-version"
	Healthy        Command = "healthy"
	Leader         Command = "leader"
	HandOver       Command = "hand-over"
	SafeToStop     Command = "safe-to-stop"
	Check          Command = "check"
	Drain          Command = "drain"
	Undrain        Command = "undrain"
	Backup         Command = "backup"
	BeforeRollback Command = "before-rollback"
	AfterStart     Command = "after-start"
	Prepare        Command = "prepare"
	Unprepare      Command = "unprepare"
	Finalize       Command = "finalize"
	Rank           Command = "rank"
	Cluster        Command = "cluster"
)

var (
	basicCommands    = []Command{Start, Stop, RunningVersion, Healthy}
	optionalCommands = []Command{Leader, HandOver, SafeToStop, Check, Drain, Undrain, Backup, BeforeRollback,
		AfterStart, Prepare, Unprepare, Finalize, Rank, Cluster}
	allCommands = slices.Concat(basicCommands, optionalCommands)
)

// Level8 returns the first of the named commands that protocol level 8 introduced, or "". Earlier releases
// would skip such a command.
func Level8(names ...string) string {
	for _, name := range names {
		if slices.Contains([]Command{AfterStart, Prepare, Unprepare, Finalize, Rank}, Command(name)) {
			return name
		}
	}
	return ""
}

// Build returns the service's record for a package. The arguments include the digests of manifest.yaml and of
// the service's inner tar.
func (s Service) Build(manifest, tree [sha256.Size]byte) model.ServiceBuild {
	image := sha256.Sum256(slices.Concat(manifest[:], tree[:], []byte(s.Name)))
	b := model.ServiceBuild{Name: s.Name, Version: s.Version, Image: "sha256:" + hex.EncodeToString(image[:]),
		DebVersion: s.Debs.Version(s.Version), Platform: s.Platform, From: s.From, Rollback: s.Rollback, Timeout: s.Timeout, MaxUnavailable: s.MaxUnavailable}
	for _, c := range optionalCommands {
		if s.Commands[c] != "" {
			b.Commands = append(b.Commands, string(c))
		}
	}
	slices.Sort(b.Commands)
	return b
}
