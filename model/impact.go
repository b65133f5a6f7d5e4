package model

import "time"

// Probes summarizes the test requests that members send through each other during an upgrade.
type Probes struct {
	Sent   int           `json:"sent"`
	Failed int           `json:"failed,omitempty"`
	Out    time.Duration `json:"out,omitempty"`   // longest wait for a new API connection to be served
	Stall  time.Duration `json:"stall,omitempty"` // longest wait for a write or a consistent read
}

// Add merges q into p: it sums the counts and keeps the longer waits.
func (p *Probes) Add(q Probes) {
	p.Sent += q.Sent
	p.Failed += q.Failed
	p.Out, p.Stall = max(p.Out, q.Out), max(p.Stall, q.Stall)
}

// Impact holds the probes of one member during one run, and the binaries that the member ran.
type Impact struct {
	Member string       `json:"member"`        // ID
	Ran    []Executable `json:"ran,omitempty"` // as the member reported them, oldest first
	Probes
	Series []Moment `json:"series,omitempty"` // the probes over time; older intervals are coarser
}

// Executable describes a binary that a member runs.
type Executable struct {
	Version      string `json:"version"`
	Image        string `json:"image"`
	Capabilities string `json:"capabilities"` // in getcap's format; "" for none
}

// Moment holds a member's probes from At until the next Moment.
type Moment struct {
	At string `json:"at"` // RFC 3339
	Probes
}
