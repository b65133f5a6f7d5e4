package model

// OptionRequireApproval in Options.More is "true" if the hosts that follow the first ones get only approved versions.
// From protocol level 11 on.
const OptionRequireApproval = "requireApproval"

// IgnoreUnapproved in Options.Ignore lets a patch take hosts whose schedule requires approval. It is also the name of the finding.
const IgnoreUnapproved = "unapproved"

// NoticeApproval is the type of the one message about a patch that waits for an approval. From protocol level 12 on.
const NoticeApproval = "patch.approval"

// WaitApproval is the cause of that wait. It is routine, and no fault.
const WaitApproval WaitCause = "approval"

// ForApproval reports whether a call only asks for an approval.
func (c OperatorCall) ForApproval() bool { return c.Wait != nil && c.Wait.Cause == WaitApproval }

// RequiresApproval reports whether OptionRequireApproval is set.
func (o Options) RequiresApproval() bool { return o.More[OptionRequireApproval] != "" }

// ApprovalList holds the updates that a patch has downloaded for the hosts that follow the first ones.
type ApprovalList struct {
	Run      string           `json:"run"`      // ID
	Required bool             `json:"required"` // otherwise an approval can only waive the bake
	Updates  []ApprovalUpdate `json:"updates"`  // sorted by source
	Digest   string           `json:"digest"`   // of their sources and versions

	ReliesOn string   `json:"relies-on,omitempty"` // what the bake relies on, and what it lacks; for display
	Reboots  []string `json:"reboots,omitempty"`   // the names of the hosts whose turn has a reboot, for whatever reason
}

// ApprovalUpdate is an entry of an ApprovalList.
type ApprovalUpdate struct {
	JudgedUpdate
	Security   bool     `json:"security,omitempty"`
	Hosts      []string `json:"hosts"` // the names of those that lack it
	ApprovedBy string   `json:"approved-by,omitempty"`

	Bake BakeResult `json:"bake,omitempty"` // the worst among Hosts
	From []string   `json:"from,omitempty"` // the versions that it replaces; empty for a new package

	CVEs        []string `json:"cves,omitempty"`         // those that the update names
	CVEsUnknown string   `json:"cves-unknown,omitempty"` // why CVEs may be incomplete

	Restarts        []string `json:"restarts,omitempty"` // services and other units
	Reboot          bool     `json:"reboot,omitempty"`
	RestartsUnknown bool     `json:"restarts-unknown,omitempty"` // a host has not said what the update restarts

	Superseded   Need   `json:"superseded,omitempty"` // by a later version, as of the hosts' last refresh
	SupersededBy string `json:"superseded-by,omitempty"`
}

// BakeResult says whether the first hosts have run an update. A waiver of the bake does not change it.
type BakeResult string

const (
	Baked        BakeResult = "baked"    // for the whole bake
	Baking       BakeResult = "baking"   // not yet for the whole bake
	BakeUnproven BakeResult = "unproven" // some have it, and one of them is ill, still runs the old code or has another version
	BakeUntried  BakeResult = "untried"  // none of the host's platform has it
)

// UpdateRestarts holds the restarts that one update is expected to cause on a host.
type UpdateRestarts struct {
	Units  []string `json:"units,omitempty"` // services and other units
	Reboot bool     `json:"reboot,omitempty"`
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
