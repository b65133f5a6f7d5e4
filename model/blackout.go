package model

// IgnoreBlackout in Options.Ignore lets a run go on in every blackout. It is also the name of the finding.
const IgnoreBlackout = "blackout"

// Blackout is a time in which no turn begins on some hosts. From protocol level 11 on.
type Blackout struct {
	Name string `json:"name"`
	// From and Until are RFC 3339. A request may also give "2027-12-20[ 18:00][ ZONE]", by default in UTC; a date alone includes
	// that whole day. Without From it begins now, unless it has begun already.
	From   string `json:"from,omitempty"`
	Until  string `json:"until"`
	On     string `json:"on,omitempty"` // a selector; "" for all hosts
	Reason string `json:"reason,omitempty"`
}

// BlackoutStatus is a blackout with its present effect.
type BlackoutStatus struct {
	Blackout
	By    string        `json:"by"`
	State BlackoutState `json:"state"`
	Hosts []string      `json:"hosts"` // the names of those that On matches now
	// Notes name the windows that it covers, and those beside it that it does not. Only the answer to a request that sets it has them.
	Notes []string `json:"notes,omitempty"`
}

// BlackoutState places a blackout in time.
type BlackoutState string

const (
	BlackoutPlanned BlackoutState = "planned"
	BlackoutActive  BlackoutState = "active"
	BlackoutEnded   BlackoutState = "ended"
)

// PatchWindow is one opening of a schedule's window. Its times are RFC 3339.
type PatchWindow struct {
	Schedule  string   `json:"schedule,omitempty"` // its name
	From      string   `json:"from"`
	Until     string   `json:"until"`
	Blackouts []string `json:"blackouts,omitempty"` // the names of those that overlap it on a host of the schedule
}
