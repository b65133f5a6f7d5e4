package model

// Receipt is what an upgrade did, for those who have to answer for it. A member signs it for the
// cluster. A run has one for each outcome that it has come to.
type Receipt struct {
	Number   int    `json:"number"`             // among those of the cluster
	Previous string `json:"previous,omitempty"` // digest of the one before
	Cluster  string `json:"cluster"`            // id
	Signed   string `json:"signed"`             // RFC 3339, as are all times here
	By       string `json:"by"`                 // the member that has signed it

	Upgrade string  `json:"upgrade"` // id of the run
	From    string  `json:"from"`
	To      string  `json:"to"`
	Archive string  `json:"archive"` // sha256:<hex>
	Outcome Outcome `json:"outcome"`
	Final   string  `json:"final-state"`

	StagedBy  string   `json:"staged-by"`
	Approved  Approval `json:"approved"`
	Forced    bool     `json:"forced,omitempty"`   // started with force
	AskedBy   string   `json:"asked-by,omitempty"` // for a rollback, or for the end
	Staged    string   `json:"staged"`
	Started   string   `json:"started"`
	Ended     string   `json:"ended"`
	Completed bool     `json:"completed"`

	Members []ReceiptMember `json:"members"`

	// The remaining fields are only in receipts of services. Earlier releases do not know them, and
	// refuse such a receipt: none takes From and To for versions of theseusd.

	Service  string `json:"service,omitempty"`   // the name of the package
	Restart  bool   `json:"restart,omitempty"`   // a rolling restart, which has no Archive
	NoReturn string `json:"no-return,omitempty"` // when it passed its point of no return
}

// Approval is who has started an upgrade, or scheduled that, by the audit trail.
type Approval struct {
	Actor
	At    string `json:"at,omitempty"`
	Index uint64 `json:"index,omitempty"` // of the line in the audit trail; 0: it has none
}

// ReceiptMember is what an upgrade did to one member, and to its clients.
type ReceiptMember struct {
	ID   string       `json:"id"`
	Name string       `json:"name"`
	Step Step         `json:"step"` // in which it ended
	Ran  []Executable `json:"ran"`  // by its own report, from the one before the upgrade to the last

	Out    string `json:"out-of-service"` // the longest wait for a new connection to be served: 312ms; 0s if it stayed up
	Stall  string `json:"longest-stall"`  // and for a write or a consistent read
	Probes int    `json:"probes"`         // requests that other members sent; 0: nobody did, and nothing is known
	Failed int    `json:"failed-probes"`

	// Service is the service that this entry is for. Ran then has the trees of its instance before
	// the upgrade and at its end, and nothing is probed.
	Service string `json:"service,omitempty"`
}

// SignedReceipt is a receipt as a JSON Web Signature (RFC 7515).
type SignedReceipt struct {
	Payload   string `json:"payload"`
	Protected string `json:"protected"`
	Signature string `json:"signature"`
}
