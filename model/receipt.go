package model

// Receipt is the audit record of an upgrade, which a member signs for the cluster. A run gets one
// receipt for each outcome that it reaches.
type Receipt struct {
	Number   int    `json:"number"`             // sequence number within the cluster
	Previous string `json:"previous,omitempty"` // digest of the previous receipt
	Cluster  string `json:"cluster"`            // ID
	Signed   string `json:"signed"`             // RFC 3339, like all times here
	By       string `json:"by"`                 // the signing member

	Upgrade string  `json:"upgrade"` // ID of the run
	From    string  `json:"from"`
	To      string  `json:"to"`
	Archive string  `json:"archive"` // sha256:<hex>
	Outcome Outcome `json:"outcome"`
	Final   string  `json:"final-state"`

	StagedBy  string   `json:"staged-by"`
	Approved  Approval `json:"approved"`
	Forced    bool     `json:"forced,omitempty"`   // started with force
	AskedBy   string   `json:"asked-by,omitempty"` // the user who requested the rollback or stop
	Staged    string   `json:"staged"`
	Started   string   `json:"started"`
	Ended     string   `json:"ended"`
	Completed bool     `json:"completed"`

	Members []ReceiptMember `json:"members"`

	// Ignored holds those of IgnoreAlerts, IgnoreBlackout, IgnoreUnapproved and IgnoreData that the run had, and Alerts the alerts
	// that it has accepted.
	Ignored []string `json:"ignored,omitempty"`
	Alerts  []string `json:"accepted-alerts,omitempty"`

	// The remaining fields appear only in receipts for services and hosts.

	Service  string `json:"service,omitempty"`   // the name of the package
	Restart  bool   `json:"restart,omitempty"`   // a rolling restart, which has no Archive
	NoReturn string `json:"no-return,omitempty"` // when the upgrade passed its point of no return
	// Migrated names the service's migrations that were done at that time, and Unmigrated its others.
	Migrated   []string `json:"migrated,omitempty"`
	Unmigrated []string `json:"unmigrated,omitempty"`

	Hosts *HostRun `json:"hosts,omitempty"` // a patch or a reboot, which has no Archive and no versions
	// Untried names the versions that other hosts got and no first host did; Superseded is as in Bake.
	Untried    []string `json:"untried,omitempty"`
	Superseded []string `json:"superseded,omitempty"`
}

// Approval identifies who started or scheduled an upgrade, according to the audit trail.
type Approval struct {
	Actor
	At    string `json:"at,omitempty"`
	Index uint64 `json:"index,omitempty"` // of the audit line; 0 if there is none
}

// ReceiptMember is an upgrade's result for one member and its clients.
type ReceiptMember struct {
	ID   string       `json:"id"`
	Name string       `json:"name"`
	Step Step         `json:"step"` // the final step
	Ran  []Executable `json:"ran"`  // as the member reported them, starting with the binary before the upgrade

	Out    string `json:"out-of-service"` // longest wait for a new connection, such as 312ms; 0s if the member stayed up
	Stall  string `json:"longest-stall"`  // longest wait for a write or a consistent read
	Probes int    `json:"probes"`         // probes sent by other members; 0 means not measured
	Failed int    `json:"failed-probes"`

	// Service is set in an entry for a service. Ran then holds the instance's trees before and
	// after the upgrade, and there are no probes.
	Service string `json:"service,omitempty"`
	// Host is set in a patch or a reboot. If the host had no turn, Host holds only the plan.
	Host *HostWork `json:"host,omitempty"`
}

// SignedReceipt is a receipt as a JSON Web Signature (RFC 7515).
type SignedReceipt struct {
	Payload   string `json:"payload"`
	Protected string `json:"protected"`
	Signature string `json:"signature"`
}
