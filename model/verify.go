package model

// VerifyReport reports whether every member runs the expected version and works.
type VerifyReport struct {
	Version string `json:"version"` // the version that every member should run
	Cluster string `json:"cluster"` // the cluster version
	Archive string `json:"archive"` // sha256:<hex> of the release on record, or ""
	OK      bool   `json:"ok"`

	Members  []VerifyMember `json:"members"`  // sorted by name
	Findings []Finding      `json:"findings"` // empty if all is well
	Notes    []string       `json:"notes"`    // remarks that are not faults

	Services []VerifyService `json:"services,omitempty"` // adopted services, sorted by name
}

// VerifyService is one adopted service in a VerifyReport.
type VerifyService struct {
	Name    string       `json:"name"`
	Version string       `json:"version"` // the version that every host should run
	Image   string       `json:"image"`   // from its package; "" if it was never upgraded
	Hosts   []VerifyHost `json:"hosts"`   // the hosts that answered, sorted by name
}

// VerifyHost is one instance of a VerifyService.
type VerifyHost struct {
	Name    string `json:"name"`
	OK      bool   `json:"ok"`
	Version string `json:"version"`
	Image   string `json:"image"`
	Healthy bool   `json:"healthy"`
	Leader  bool   `json:"leader"`

	DebVersion string `json:"deb-version,omitempty"` // see ServiceBuild
}

// VerifyMember is one member's part of a VerifyReport.
type VerifyMember struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Observer bool   `json:"observer"`
	OK       bool   `json:"ok"`
	Version  string `json:"version"`
	Image    string `json:"image"`   // sha256:<hex> of the running binary
	Applied  uint64 `json:"applied"` // log index
	Wrote    bool   `json:"wrote"`   // a write through this member succeeded
	Read     bool   `json:"read"`    // that write was read back through this member and through another one
}

// Names of the findings of a VerifyReport.
const (
	FindingAnswers      = "answers"      // a member does not answer, or reports a problem
	FindingVersion      = "version"      // a member runs a different version
	FindingImage        = "image"        // a member runs a different binary than the release's
	FindingRecord       = "record"       // a member's record contradicts its answer
	FindingCapabilities = "capabilities" // a binary has lost capabilities
	FindingWrite        = "write"        // a write through a member fails or is lost
	FindingRead         = "read"         // a read through a member fails or is stale
	FindingDiffers      = "differs"      // members hold different records
	FindingIssue        = "issue"        // an entry in the cluster's list of issues
	FindingMigrations   = "migrations"   // the data lacks a migration that its version needs
	FindingMigrating    = "migrating"    // a migration of Theseus's own data is under way
	FindingUnhealthy    = "unhealthy"    // an instance of a service is not healthy
	FindingDrift        = "drift"        // an instance differs from its package
	FindingLeader       = "leader"       // a service has more than one leader
)
