package model

// UpdateState says whether a host may install an update, or else why not.
type UpdateState string

// The first two states admit an update.
const (
	UpdateProven    UpdateState = "proven"    // the first hosts have run it for the whole bake
	UpdateReady     UpdateState = "ready"     // it needs no proof, or it is untried and has waited for the time of the bake
	UpdateBaking    UpdateState = "baking"    // the first hosts have it, and have not run it for long enough
	UpdateUntried   UpdateState = "untried"   // no first host of its platform has its source, and it has not waited for long enough
	UpdateUnproven  UpdateState = "unproven"  // a first host has another version or still runs one, or its packages are unknown
	UpdateIll       UpdateState = "ill"       // a first host that has it is not healthy
	UpdateNoFirst   UpdateState = "no-first"  // no first host is left
	UpdateWithheld  UpdateState = "withheld"  // see Withheld
	UpdateWithdrawn UpdateState = "withdrawn" // its repository has taken it back
	UpdateHeld      UpdateState = "held"      // the host's package manager leaves it out; see PackageChange.LeftOut

	UpdateUnapproved UpdateState = "unapproved" // it lacks only a person's approval
	// UpdateUnavailable is proven, but the host has no download of it, and is offered only a later version that is withheld.
	UpdateUnavailable UpdateState = "unavailable"
)

// Admits reports whether a host may install an update in this state.
func (s UpdateState) Admits() bool { return s == UpdateProven || s == UpdateReady }

// IgnoreUnproven in Options.Ignore treats an update that a first host keeps from being proven as untried.
const IgnoreUnproven = "unproven"

// JudgedUpdate is a source package in one version, with its state for some hosts.
type JudgedUpdate struct {
	Source   string      `json:"source"`
	Version  string      `json:"version"`
	Packages []string    `json:"packages"` // its binaries
	State    UpdateState `json:"state"`
	Why      string      `json:"why,omitempty"` // for display
}

// PendingUpdate is an update that is in one state for some hosts. Its times are RFC 3339, and its lists hold hosts' names.
type PendingUpdate struct {
	JudgedUpdate
	Security  bool     `json:"security,omitempty"`
	Platform  string   `json:"platform"`
	Hosts     []string `json:"hosts"`               // they lack it
	Installed []string `json:"installed,omitempty"` // the first hosts that have it
	WaitsFor  []string `json:"waits-for,omitempty"` // the first hosts that cause its state
	FirstSeen string   `json:"first-seen"`
	Run       string   `json:"run,omitempty"`     // the ID of the open patch that has downloaded it
	Arrives   string   `json:"arrives,omitempty"` // the earliest time; empty if none can be named
}

// HostUpdates is the answer of GET /api/v3/hosts/updates.
type HostUpdates struct {
	Updates []PendingUpdate `json:"updates"`           // sorted by source
	Unknown []string        `json:"unknown,omitempty"` // the hosts whose updates are not known, or may be out of date
}
