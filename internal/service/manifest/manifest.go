// Package manifest reads the manifest of a service package, and holds the rules for the
// versions of services.
package manifest

import (
	"time"

	"github.com/theseusd/theseus/model"
)

// Manifest describes a package of one or more services.
type Manifest struct {
	Name     string
	Version  string
	Services []Service // in the order of their passes; a manifest without the field has one
}

// Service is one service of a manifest, with the top-level fields inherited.
type Service struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	// Paths are the absolute host paths of the field files, sorted.
	Paths []string `json:"paths"`
	Unit  string   `json:"unit,omitempty"` // "" if the commands start and stop are set
	User  string   `json:"user,omitempty"` // "" is the unit's user, else the user who adopted the service

	From     string             `json:"from,omitempty"`
	Rollback model.RollbackRule `json:"rollback,omitempty"`
	Timeout  time.Duration      `json:"timeout"`

	Commands map[Command]string `json:"commands"` // lines for sh -c
}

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
)
