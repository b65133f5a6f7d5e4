package model

import "time"

// Probes are requests that members make through each other while an upgrade is under way, and
// what became of them.
type Probes struct {
	Sent   int           `json:"sent"`
	Failed int           `json:"failed,omitempty"`
	Out    time.Duration `json:"out,omitempty"`   // the longest wait for a new connection to the API to be served
	Stall  time.Duration `json:"stall,omitempty"` // the longest wait for a write or a consistent read
}

// Add has p be of both.
func (p *Probes) Add(q Probes) {
	p.Sent += q.Sent
	p.Failed += q.Failed
	p.Out, p.Stall = max(p.Out, q.Out), max(p.Stall, q.Stall)
}

// Impact is what others saw of a member in one run of an upgrade, and what that ran.
type Impact struct {
	Member string       `json:"member"`        // id
	Ran    []Executable `json:"ran,omitempty"` // by its own report, in this order
	Probes
	Series []Moment `json:"series,omitempty"` // the same in the course of time; the earlier, the coarser
}

// Executable is what a member runs.
type Executable struct {
	Version      string `json:"version"`
	Image        string `json:"image"`
	Capabilities string `json:"capabilities"` // as getcap prints them; "" is none
}

// Moment are the probes of a member from a time on, until the next one.
type Moment struct {
	At string `json:"at"` // RFC 3339
	Probes
}
