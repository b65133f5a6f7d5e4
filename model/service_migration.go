package model

import "slices"

// ServiceJob is the state of a job that runs a service's migration. It describes the work in full, because the job
// may outlast the record of its upgrade.
type ServiceJob struct {
	Package string `json:"package"` // see Archive.Service
	Service string `json:"service"` // the service whose tree has the commands
	Version string `json:"version"`
	Image   string `json:"image"`
	// Clusters are the clusters whose data is not migrated yet, in the order of their attempts.
	Clusters []MigrationTarget `json:"clusters,omitempty"`
	// Failure describes the last attempt, until the job's runner has counted it.
	Failure *AttemptFailure `json:"failure,omitempty"`
	// Last is set if the job ends with its open attempt.
	Last bool `json:"last,omitempty"`
	// Stage is OutageMigrating or OutageUndoing if the job is a part of an outage. It then gets one attempt.
	Stage OutageStage `json:"stage,omitempty"`
}

// MigrationTarget is one cluster of a service, with the hosts that may migrate its data.
type MigrationTarget struct {
	Cluster string   `json:"cluster,omitempty"` // "" if the service names no clusters
	Hosts   []string `json:"hosts"`             // member IDs
	Checked bool     `json:"checked,omitempty"` // the migration's check has just found work here
	Backup  string   `json:"backup,omitempty"`  // the directory that an undo gets; only one host has it
	// Ran is set once an attempt has succeeded here. The cluster is done when the checks of its hosts confirm that.
	Ran bool `json:"ran,omitempty" level:"13"`
}

// AttemptFailure describes why an attempt did not migrate the data.
type AttemptFailure struct {
	Reason string `json:"reason"`
	// Retry is set if the command ended by itself. A database may go on with the statement of a killed client.
	Retry bool `json:"retry,omitempty"`
}

// Attempt is one execution of a service's migration on one host. It is on record from before its start until that
// host reports it gone, and bars every other attempt on the same data.
type Attempt struct {
	ID      string `json:"id"`
	Job     string `json:"job"`
	Name    string `json:"name"` // of the migration
	Package string `json:"package"`
	Service string `json:"service"`
	Image   string `json:"image"`
	Cluster string `json:"cluster,omitempty"`
	Member  string `json:"member"` // ID
	Host    string `json:"host"`   // the member's name, which outlasts its removal
	Undo    bool   `json:"undo,omitempty"`
	Checked bool   `json:"checked,omitempty"` // as in MigrationTarget
	Backup  string `json:"backup,omitempty"`  // likewise

	Started bool   `json:"started,omitempty"` // the host has reported on it
	Lines   int64  `json:"lines,omitempty"`   // the number of its lines of output that were reported
	Stop    string `json:"stop,omitempty"`    // an operator's request to end it
	Silent  string `json:"silent,omitempty"`  // why its state is unknown
}

// OwedMigration is a service's migration that was begun or left out, and that the data of one cluster still needs.
type OwedMigration struct {
	Name    string         `json:"name"`
	Phase   MigrationPhase `json:"phase"`
	Service string         `json:"service"`
	Version string         `json:"version"`
	Image   string         `json:"image"`
	Cluster string         `json:"cluster,omitempty"`
}

// ServiceData is the state of the services' migrations that outlasts their upgrades.
type ServiceData struct {
	Attempts []Attempt       `json:"attempts,omitempty"`
	Owed     []OwedMigration `json:"owed,omitempty"`
	// Outages holds those that unstaged upgrades have left unfinished. The next package of that name takes its own over.
	Outages []Outage    `json:"outages,omitempty"`
	Points  []DataPoint `json:"points,omitempty" level:"13"`
}

// Barring returns the open attempt that may work on the data of a job, or nil. It may be the job's own.
func (d ServiceData) Barring(j ServiceJob) *Attempt {
	for i, a := range d.Attempts {
		if a.Package == j.Package || a.Service == j.Service {
			return &d.Attempts[i]
		}
	}
	return nil
}

// Attempting reports whether an open attempt may work on the data of a package.
func (d ServiceData) Attempting(a Archive) bool {
	return slices.ContainsFunc(d.Attempts, func(open Attempt) bool {
		return open.Package == a.Service || a.Build(open.Service) != nil
	})
}

// AttemptOf returns the open attempt of the job with an ID, or nil.
func (d ServiceData) AttemptOf(job string) *Attempt {
	for i, a := range d.Attempts {
		if a.Job == job {
			return &d.Attempts[i]
		}
	}
	return nil
}

// OfService returns the state of a job that runs a service's migration, or nil for any other job. j may be nil.
func (j *Job) OfService() *ServiceJob {
	if j == nil || j.Migration == nil {
		return nil
	}
	return j.Migration.Service
}
