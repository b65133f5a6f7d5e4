package model

// CheckReport is the result of the preflight checks on all members.
type CheckReport struct {
	Version  string        `json:"version,omitempty"` // the staged version; "" if nothing is staged
	Archive  string        `json:"archive,omitempty"` // sha256:<hex>
	OK       bool          `json:"ok"`                // no finding blocks the start of an upgrade
	Findings []Finding     `json:"findings"`          // cluster-wide findings
	Members  []CheckMember `json:"members"`           // sorted by name
}

// CheckMember is one member's part of a CheckReport.
type CheckMember struct {
	ID       string    `json:"id"`
	Name     string    `json:"name"`
	Findings []Finding `json:"findings"` // empty if the new version can run there
	Replayed int       `json:"replayed"` // the number of commands since staging that both versions applied with the same result
	Note     string    `json:"note"`     // why the trial run was limited, or ""
	Took     string    `json:"took"`     // such as 1.2s; "" without a trial run
}

// Refusals returns the cluster's and the members' findings that block the start of an upgrade.
func (r CheckReport) Refusals() (found []Finding) {
	found = refusing(r.Findings)
	for _, m := range r.Members {
		found = append(found, m.Refusals()...)
	}
	return found
}

// Refusals returns the member's findings that block the start of an upgrade.
func (m CheckMember) Refusals() []Finding { return refusing(m.Findings) }

func refusing(findings []Finding) (found []Finding) {
	for _, f := range findings {
		if f.Refuses() {
			found = append(found, f)
		}
	}
	return found
}
