package model

import "time"

// LogLevels returns the levels of log lines, lowest first.
func LogLevels() []string { return []string{"debug", "info", "warn", "error"} }

// LogLine is a line of a member's log.
type LogLine struct {
	Time    time.Time  `json:"time"` // by the member's clock
	Member  string     `json:"member,omitempty"`
	Version string     `json:"version,omitempty"` // of the process that logged it
	Level   string     `json:"level"`
	Message string     `json:"message"`
	Fields  []LogField `json:"fields,omitempty"`
}

// LogField is a named value in a log line.
type LogField struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// MemberLog is the recent log of one member.
type MemberLog struct {
	Lines   []LogLine `json:"lines"`          // oldest first
	Omitted int       `json:"omitted"`        // older matching lines that the member has, beyond the limit
	Next    string    `json:"next"`           // cursor for the lines that follow
	Note    string    `json:"note,omitempty"` // why lines may be missing
}

// BundleIndex lists the contents of a support bundle.
type BundleIndex struct {
	Made    string       `json:"made"` // RFC 3339
	By      string       `json:"by"`
	Through string       `json:"through"` // name of the member that collected it
	Parts   []BundlePart `json:"parts"`
}

// BundlePart is a file of a support bundle.
type BundlePart struct {
	File    string `json:"file"`
	What    string `json:"what"`
	Missing string `json:"missing,omitempty"` // why the file is absent
	Note    string `json:"note,omitempty"`    // why it is incomplete
}
