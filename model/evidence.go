package model

// The types in this file exist from protocol level 9 on. Their times are RFC 3339.

// Fixes holds the CVE ids that the updates of some packages name. An update that names none has no Fixes.
type Fixes struct {
	Packages []string `json:"packages"` // as PackageChange.Name
	CVEs     []string `json:"cves,omitempty"`
	Unknown  string   `json:"unknown,omitempty"` // why CVEs may be incomplete
}

// DatedUpdate is a pending or an installed update.
type DatedUpdate struct {
	PackageChange
	// FirstSeen is when the host first had such an update of the package pending. It is empty if that was never seen.
	FirstSeen string `json:"first-seen,omitempty"`
	Reverted  bool   `json:"reverted,omitempty"` // the turn has failed, and taken it back
	// Days is the time from FirstSeen to the installation, or to the report. It is not stored.
	Days *float64 `json:"days,omitempty"`
}

// ChangeKind says what a HostChange was.
type ChangeKind string

const (
	ChangePatch   ChangeKind = "patch"
	ChangeReboot  ChangeKind = "reboot"
	ChangeUndo    ChangeKind = "undo"
	ChangeRelease ChangeKind = "release" // a turn in an upgrade of services; Restarted has the service, with its version afterwards
	ChangeFound   ChangeKind = "found"   // no run has recorded it
	ChangeSilence ChangeKind = "silence" // the host did not report
)

// HostChange is one entry in the history of a host. It took place between Began and Ended.
type HostChange struct {
	Kind  ChangeKind `json:"kind"`
	Began string     `json:"began"`
	Ended string     `json:"ended"`

	Run     string `json:"run,omitempty"` // also the ID of its receipt
	By      string `json:"by,omitempty"`
	Failure string `json:"failure,omitempty"` // why the turn has failed

	Packages  []DatedUpdate `json:"packages,omitempty"`
	Fixes     []Fixes       `json:"fixes,omitempty"`
	Restarted []string      `json:"restarted,omitempty"`
	Booted    string        `json:"booted,omitempty"` // the running kernel, if the host has rebooted
}

// HostReport holds the present state of hosts, and their changes in a period.
type HostReport struct {
	Cluster string         `json:"cluster"` // ID
	Made    string         `json:"made"`
	Since   string         `json:"since,omitempty"`
	Until   string         `json:"until,omitempty"` // exclusive
	On      string         `json:"on,omitempty"`
	CVE     string         `json:"cve,omitempty"` // limits the updates and changes to those that name it
	Notes   []string       `json:"notes"`         // the limits of this report
	Hosts   []ReportedHost `json:"hosts"`
}

// ReportedHost is one host of a HostReport.
type ReportedHost struct {
	Name   string    `json:"name"`
	Labels Labels    `json:"labels,omitempty"`
	State  HostState `json:"state"`
	Why    []string  `json:"why,omitempty"`

	Recorded     string `json:"recorded,omitempty"` // when its records begin
	Heard        string `json:"heard,omitempty"`    // the time of the fields below, up to Changes
	Refreshed    string `json:"refreshed,omitempty"`
	Distribution string `json:"distribution,omitempty"`
	Kernel       string `json:"kernel,omitempty"`

	Pending []DatedUpdate `json:"pending"`
	Fixes   []Fixes       `json:"fixes,omitempty"` // of Pending
	Changes []HostChange  `json:"changes"`         // newest first
}

// HostState sums up a ReportedHost: all of its updates, or the fix of HostReport.CVE.
type HostState string

const (
	HostUnknown   HostState = "unknown"
	HostPending   HostState = "pending"
	HostInstalled HostState = "installed" // replaced code may still run
	HostCurrent   HostState = "current"   // only without a CVE id
	HostInUse     HostState = "in-use"    // only with a CVE id
	HostAbsent    HostState = "absent"    // only with a CVE id: it has none of the packages whose updates name the id
	HostRemoved   HostState = "removed"   // it is no member of the cluster
)

// Retention bounds the history of the hosts and the receipts. In a request, 0 leaves a value as it is.
type Retention struct {
	Days int `json:"days"`
	MiB  int `json:"mib"`
}

// RetentionStatus is a Retention with its effect.
type RetentionStatus struct {
	Retention
	Bytes   int64  `json:"bytes"`             // in use
	Dropped string `json:"dropped,omitempty"` // the time of the newest record that was dropped
}
