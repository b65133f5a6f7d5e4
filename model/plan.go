package model

// Plan is the sequence of upgrades from the running version to another.
type Plan struct {
	From  string   `json:"from"`
	To    string   `json:"to"`
	Hops  []Hop    `json:"hops"`
	Warn  []string `json:"warn,omitempty"`  // recommendations
	First []string `json:"first,omitempty"` // actions required before the first hop

	Steps []PlanStep `json:"steps,omitempty"` // the first hop's steps, in order

	Service string `json:"service,omitempty"` // name of a service package; "" for theseusd
	// FromLabel and ToLabel are for display where a service's version alone is ambiguous. Examples are
	// "1.22.1-9+deb12u12" and, for a patch, "3.4.23 (5d41402a)".
	FromLabel string `json:"from-label,omitempty"`
	ToLabel   string `json:"to-label,omitempty"`
}

// PlanStep is one step of a planned upgrade.
type PlanStep struct {
	Step  string `json:"step"` // a Phase, or OutcomeSoaking
	What  string `json:"what"`
	Takes string `json:"takes,omitempty"` // estimate from earlier upgrades, such as 1m30s; "" if unknown
}

// Hop is one upgrade of a Plan.
type Hop struct {
	From   string `json:"from"`
	To     string `json:"to"`   // a version or, if none is known, a release line such as 3.2.x
	Rule   string `json:"rule"` // name of the version rule that applied
	Reason string `json:"reason"`
	Known  string `json:"known,omitempty"` // source of To: "staged", "named", or "" if it is not known
	Backup bool   `json:"backup"`          // a backup is made first
}
