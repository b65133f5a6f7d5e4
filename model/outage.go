package model

import (
	"slices"
	"strings"
)

// DataCheck records that a run has asked the checks of its expand and offline migrations.
type DataCheck struct {
	// Final is false while an expand migration has work to do. The checks are asked again after it.
	Final bool `json:"final,omitempty"`
}

// OutageStage is the state of an Outage.
type OutageStage string

// The stages on the way to the new version, in their order.
const (
	OutagePlanned   OutageStage = "planned"
	OutageHolding   OutageStage = "holding" // the instances still run, and can no longer be started
	OutageStopping  OutageStage = "stopping"
	OutageBackingUp OutageStage = "backing-up"
	OutageMigrating OutageStage = "migrating"
	OutageTrying    OutageStage = "trying"   // one instance of each cluster starts alone
	OutageStarting  OutageStage = "starting" // all start, and have their probation
	OutageUpgraded  OutageStage = "upgraded"
)

// The stages on the way back, in their order.
const (
	OutageRecalling OutageStage = "recalling" // the instances of the new version stop
	OutageCopying   OutageStage = "copying"   // the backup command saves the data that the undo will replace
	OutageUndoing   OutageStage = "undoing"
	OutageReturning OutageStage = "returning" // the old version starts
	OutageReturned  OutageStage = "returned"
)

// Back reports whether a stage is on the way back.
func (s OutageStage) Back() bool {
	return slices.Contains([]OutageStage{OutageRecalling, OutageCopying, OutageUndoing, OutageReturning, OutageReturned}, s)
}

// Outage is the time in which all instances of a service's cluster are stopped for its offline migrations. If it leaves
// the data converted or unknown, the record passes to the next run, and to the next package of the same name.
type Outage struct {
	Package string      `json:"package"` // see Archive.Service
	Run     string      `json:"run"`     // the Upgrade.RunID that has planned it
	Stage   OutageStage `json:"stage"`
	Step    int         `json:"step"`  // counts the changes of Stage
	Since   string      `json:"since"` // the start of the stage, RFC 3339
	// Halted is set once its run has failed. It then waits for an operator.
	Halted bool `json:"halted,omitempty"`
	// Failure is the cause of the way back, or of the halt.
	Failure string `json:"failure,omitempty"`

	Instances []OutageInstance `json:"instances"`
	// Due holds the offline migrations whose checks have found work in this run.
	Due []Conversion `json:"due,omitempty"`
	// Fresh is set if the outage has begun right after those checks, so that the first attempt need not ask again.
	Fresh bool `json:"fresh,omitempty"`
	// Begun holds the migrations that may have changed data, in their order, until they are undone.
	Begun []Conversion `json:"begun,omitempty"`
	// Undone holds those whose undo has succeeded.
	Undone []Conversion `json:"undone,omitempty"`
	// Served is set once anything of the service may have been started since the backup. An undo may then drop writes.
	Served bool `json:"served,omitempty"`
	// CutOff is set if an attempt was killed, until an operator acts. The database may still be at work.
	CutOff bool `json:"cut-off,omitempty"`
	// Restored is set if an operator has asked for a rollback without the undo commands.
	Restored bool `json:"restored,omitempty"`

	// Observed is set from protocol level 13 on. The hosts then report on starts, and a copy precedes the undo.
	Observed bool `json:"observed,omitempty" level:"13"`
	// Started is a host's reason for Served, if Theseus has not started an instance itself.
	Started string `json:"started,omitempty" level:"13"`
	// Ignore holds the IgnoreWrites and IgnoreBackup of the present rollback.
	Ignore []string `json:"ignore,omitempty" level:"13"`
	// Found holds the migrations that had work to do on the data of the backup. They must have it again after the undo.
	Found []Conversion `json:"found,omitempty" level:"13"`
	// Copies holds the copies of all rollbacks, oldest first.
	Copies []ServiceBackup `json:"copies,omitempty" level:"13"`
	// Unknown is set if an instance was held by an outage that is not on record, as after a restore of Theseus.
	Unknown bool `json:"unknown,omitempty" level:"13"`
	// Outdated is set once all instances have been healthy on the old version again. The next run makes a new backup.
	Outdated bool `json:"outdated,omitempty" level:"13"`
	// Owed holds the serving migrations that were unfinished in the data of the backup. They are again after an undo.
	Owed []OwedMigration `json:"owed,omitempty" level:"13"`
	// Stranded names the hosts that stay held after the way back, because they lack the old version.
	Stranded []string `json:"stranded,omitempty" level:"13"`
}

// Conversion is one migration on the data of one cluster.
type Conversion struct {
	Name    string `json:"name"`
	Cluster string `json:"cluster,omitempty"`
	Attempt string `json:"attempt,omitempty"` // the ID of its first attempt, if it has begun by one
}

// OutageInstance is the part of one instance in an Outage.
type OutageInstance struct {
	Member  string `json:"member"` // ID
	Service string `json:"service"`
	Cluster string `json:"cluster,omitempty"`
	From    string `json:"from"`   // the version before the first offline migration
	Origin  string `json:"origin"` // the image of that version; "" if the host has never had it
	Target  string `json:"target"` // the image of the new version

	// Converts is set if this run converts its data. Spared is set if it serves on, and gets an ordinary turn.
	Converts bool `json:"converts,omitempty"`
	Spared   bool `json:"spared,omitempty"`

	Pending bool   `json:"pending,omitempty"` // its host has work in the present stage, and has not reported on it
	Held    bool   `json:"held,omitempty"`    // its host may keep it from starting
	Stopped bool   `json:"stopped,omitempty"` // it is known to be stopped and held
	Backup  string `json:"backup,omitempty"`  // a directory on its host
	SavedAt string `json:"saved-at,omitempty"`
	Failure string `json:"failure,omitempty"` // in the present stage

	// Stop is the host's ID of its last stop. The host gives another one if anything may have been started since.
	Stop string `json:"stop,omitempty" level:"13"`
	// Doubtful is set if the command of Backup would also have succeeded after a failure of one of its parts.
	Doubtful bool `json:"doubtful,omitempty" level:"13"`
	// Elsewhere is set if that command has left Backup empty. A second run might overwrite what it has saved.
	Elsewhere bool `json:"elsewhere,omitempty" level:"13"`
	Copied    bool `json:"copied,omitempty" level:"13"` // its host has made the copy of the present rollback, or has tried to
}

// The risks that an operator may accept for a rollback.
const (
	// IgnoreData says that the data fits the old version, as after a restore by hand. No undo runs.
	IgnoreData = "data"
	// IgnoreWrites lets the undo drop the writes since the backup.
	IgnoreWrites = "writes"
	// IgnoreBackup lets the undo run without a copy of the data.
	IgnoreBackup = "backup"
)

// ParseRollbackIgnore returns the risks in a list with commas.
func ParseRollbackIgnore(list string) ([]string, error) {
	all := strings.Split(list, ",")
	for _, risk := range all {
		if risk != IgnoreData && risk != IgnoreWrites && risk != IgnoreBackup {
			return nil, Problemf(Malformed, "a rollback cannot ignore %.64q: use %s, %s or %s",
				risk, IgnoreWrites, IgnoreBackup, IgnoreData)
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// Active reports whether the outage has begun, and goes on by itself. o may be nil, as in the other methods.
func (o *Outage) Active() bool {
	resting := []OutageStage{OutagePlanned, OutageUpgraded, OutageReturned}
	return o != nil && !o.Halted && !slices.Contains(resting, o.Stage)
}

// Converted reports whether the data may no longer fit the old version.
func (o *Outage) Converted() bool { return o != nil && (len(o.Begun) > 0 || o.Unknown) }

// Holds reports whether a host may keep an instance from starting.
func (o *Outage) Holds() bool {
	return o != nil && slices.ContainsFunc(o.Instances, func(in OutageInstance) bool { return in.Held })
}

// BarsRollback reports whether the outage must go back before any host is reverted in a turn.
func (o *Outage) BarsRollback() bool { return o.Active() || o.Converted() || o.Holds() }

// Hosts returns the IDs of the members that an active outage has taken out of service.
func (o *Outage) Hosts() (ids []string) {
	if !o.Active() {
		return nil
	}
	for _, in := range o.Instances {
		if !in.Spared && !slices.Contains(ids, in.Member) {
			ids = append(ids, in.Member)
		}
	}
	return ids
}

// Awaited returns the IDs of the members that have yet to report on the present stage.
func (o *Outage) Awaited() (ids []string) {
	if o == nil {
		return nil
	}
	for _, in := range o.Instances {
		if in.Pending && !slices.Contains(ids, in.Member) {
			ids = append(ids, in.Member)
		}
	}
	return ids
}

// Instance returns the part of a member's service, or nil.
func (o *Outage) Instance(member, service string) *OutageInstance {
	if o == nil {
		return nil
	}
	i := slices.IndexFunc(o.Instances, func(in OutageInstance) bool {
		return in.Member == member && in.Service == service
	})
	if i < 0 {
		return nil
	}
	return &o.Instances[i]
}

// OptionNoOutage in Options.More is "true" if an upgrade that would stop its service is refused. From protocol level 13 on.
const OptionNoOutage = "noOutage"

// FindingOutage names the announcement of an outage, and the obstacles to one.
const FindingOutage = "outage"

// DataHold describes an instance that its host keeps from starting, because its version may not fit the data.
type DataHold struct {
	// Origin is the image that ran before the outage, and From its version. Both are "" if no outage has placed the hold.
	Origin string `json:"origin,omitempty"`
	From   string `json:"from,omitempty"`
}

// DataPoint is the latest point of no return that a migration has set for the data of one cluster.
type DataPoint struct {
	Service string `json:"service"`
	Cluster string `json:"cluster,omitempty"`
	Version string `json:"version"` // the lowest one that is known to fit the data
}
