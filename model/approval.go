package model

// OptionRequireApproval in Options.More is "true" if the hosts that follow the first ones get only approved versions.
// From protocol level 11 on.
const OptionRequireApproval = "requireApproval"

// IgnoreUnapproved in Options.Ignore lets a patch take hosts whose schedule requires approval. It is also the name of the finding.
const IgnoreUnapproved = "unapproved"

// RequiresApproval reports whether OptionRequireApproval is set.
func (o Options) RequiresApproval() bool { return o.More[OptionRequireApproval] != "" }

// ApprovalList holds the updates that a patch has downloaded for the hosts that follow the first ones.
type ApprovalList struct {
	Run      string           `json:"run"`      // ID
	Required bool             `json:"required"` // otherwise an approval can only waive the bake
	Updates  []ApprovalUpdate `json:"updates"`  // sorted by source
	Digest   string           `json:"digest"`   // of their sources and versions
}

// ApprovalUpdate is an entry of an ApprovalList.
type ApprovalUpdate struct {
	JudgedUpdate
	Security   bool     `json:"security,omitempty"`
	Hosts      []string `json:"hosts"` // the names of those that lack it
	ApprovedBy string   `json:"approved-by,omitempty"`
}

// ApprovalRequest approves the ApprovalList with a digest.
type ApprovalRequest struct {
	Digest string `json:"digest"`
	Now    bool   `json:"now,omitempty"` // also waives the rest of those versions' bake
}

// UpdateApproval says who has approved a list of updates.
type UpdateApproval struct {
	ApprovalRequest
	Run string `json:"run"` // the ID of the run that showed the list
	By  string `json:"by"`
	At  string `json:"at"` // RFC 3339
}
