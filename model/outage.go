package model

import "slices"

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
	OutageUndoing   OutageStage = "undoing"
	OutageReturning OutageStage = "returning" // the old version starts
	OutageReturned  OutageStage = "returned"
)

// Back reports whether a stage is on the way back.
func (s OutageStage) Back() bool {
	return slices.Contains([]OutageStage{OutageRecalling, OutageUndoing, OutageReturning, OutageReturned}, s)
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
	// Served is set once a new instance may have taken writes, which an undo would drop.
	Served bool `json:"served,omitempty"`
	// CutOff is set if an attempt was killed, until an operator acts. The database may still be at work.
	CutOff bool `json:"cut-off,omitempty"`
	// Restored is set if an operator has asked for a rollback without the undo commands.
	Restored bool `json:"restored,omitempty"`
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
	Origin  string `json:"origin"` // the image of that version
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
}

// IgnoreData is an operator's word for a rollback that the data fits the old version, as after a restore by hand.
const IgnoreData = "data"

// Active reports whether the outage has begun, and goes on by itself. o may be nil, as in the other methods.
func (o *Outage) Active() bool {
	resting := []OutageStage{OutagePlanned, OutageUpgraded, OutageReturned}
	return o != nil && !o.Halted && !slices.Contains(resting, o.Stage)
}

// Converted reports whether the data may no longer fit the old version.
func (o *Outage) Converted() bool { return o != nil && len(o.Begun) > 0 }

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

// FindingOutage names the announcement of an outage, and the obstacles to one.
const FindingOutage = "outage"
