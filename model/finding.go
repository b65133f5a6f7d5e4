package model

import (
	"slices"
	"strings"
)

// Severity determines whether a finding blocks the start of an upgrade.
type Severity string

const (
	Hard Severity = "hard" // blocks the start and cannot be ignored
	Soft Severity = "soft" // blocks the start unless it is ignored by name
	// Advice is only reported.
	Advice Severity = "advice"
)

// NothingStaged is the name of the finding that no package is staged.
const NothingStaged = "staged"

// Finding is one result of a check.
type Finding struct {
	Name     string   `json:"name"` // stable; the argument of --ignore
	Severity Severity `json:"severity"`
	Member   string   `json:"member,omitempty"`  // name; "" for the whole cluster
	Service  string   `json:"service,omitempty"` // in a verification, the service that it is about
	What     string   `json:"what"`
	Measured string   `json:"measured,omitempty"`
	Limit    string   `json:"limit,omitempty"`
	Remedy   string   `json:"remedy,omitempty"`
	Ignored  bool     `json:"ignored,omitempty"` // accepted by the operator
}

// Refuses reports whether f blocks the start of an upgrade.
func (f Finding) Refuses() bool { return f.Severity != Advice && !f.Ignored }

// String formats the finding as one line.
func (f Finding) String() string {
	var text strings.Builder
	if f.Member != "" {
		text.WriteString(f.Member + ": ")
	}
	text.WriteString(f.What)
	switch {
	case f.Measured != "" && f.Limit != "" && slices.Contains([]string{FindingVersion, FindingImage, FindingRecord, FindingCapabilities}, f.Name):
		text.WriteString(" (" + f.Measured + ", expected " + f.Limit + ")")
	case f.Measured != "" && f.Limit != "":
		text.WriteString(" (" + f.Measured + ", the limit is " + f.Limit + ")")
	case f.Measured != "":
		text.WriteString(" (" + f.Measured + ")")
	}
	if f.Remedy != "" {
		text.WriteString(": " + f.Remedy)
	}
	return text.String()
}
