package model

// Plan is the way from the version that runs to another.
type Plan struct {
	From  string   `json:"from"`
	To    string   `json:"to"`
	Hops  []Hop    `json:"hops"`
	Warn  []string `json:"warn,omitempty"`  // what is recommended
	First []string `json:"first,omitempty"` // what has to be done before the first hop

	Steps []PlanStep `json:"steps,omitempty"` // of the first hop, in their order

	Service string `json:"service,omitempty"` // the name of a package of services; absent: theseusd
	// FromLabel and ToLabel tell the sides of a patch of a service apart, such as "3.4.23 (5d41402a)".
	FromLabel string `json:"from-label,omitempty"`
	ToLabel   string `json:"to-label,omitempty"`
}

// PlanStep is a part of an upgrade that is planned.
type PlanStep struct {
	Step  string `json:"step"` // a Phase, or the Outcome that it soaks
	What  string `json:"what"`
	Takes string `json:"takes,omitempty"` // as in 1m30s, by the upgrades before; absent: not known
}

// Hop is one upgrade of a Plan.
type Hop struct {
	From   string `json:"from"`
	To     string `json:"to"`   // a version, or a release line such as 3.2.x where none is known
	Rule   string `json:"rule"` // the name of the rule that decided
	Reason string `json:"reason"`
	Known  string `json:"known,omitempty"` // where the version To is known from: staged or named; "" where it is not
	Backup bool   `json:"backup"`          // a backup is made before
}
