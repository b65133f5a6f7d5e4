package preflight

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
)

// Names of findings. They are stable, since operators and scripts use them.
const (
	Prerequisites = "prerequisites"
	Configuration = "configuration"
	Signature     = "signature"
	Disk          = "disk"
	Inodes        = "inodes"
	ReadOnly      = "read-only"
	Memory        = "memory"
	Trial         = "trial"
	Unreachable   = "unreachable"
	Version       = "version"
	Pending       = "pending"

	Staged      = model.NothingStaged
	Finished    = "finished"
	UnderWay    = "under-way"
	RollingBack = "rolling-back"
	FailedBuild = "failed-build"
	Options     = "options"

	Quorum      = model.IgnoreQuorum
	ClockOffset = "clock-offset"
	DiskErrors  = "disk-errors"
	Limits      = "limits"
	Companion   = "companion"
	Setting     = "setting"
	Backup      = "backup"
	Issues      = "issues"

	Migrations  = "migrations"
	Rollback    = "rollback"
	ClockSync   = "clock-sync"
	Confinement = "confinement"
	DiskLatency = "disk-latency"
)

// Ignorable returns the names that --ignore accepts: those of soft findings, and of advice.
func Ignorable() []string {
	names := []string{Quorum, ClockOffset, DiskErrors, Limits, Companion, Setting, Backup, Issues, Migrations, Rollback, ClockSync, Confinement, DiskLatency, healing, model.IgnoreUnhealthy}
	names = append(names, model.IgnoreCluster, HeldUp, model.IgnoreBlackout, model.IgnoreAlerts)
	names = slices.Concat(names, service.SoftFindings(), kind.Ignorable())
	slices.Sort(names)
	return names
}

// HeldUp names the finding that a host cannot begin until another of its groups is back.
const HeldUp = "held-up"
