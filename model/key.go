package model

// TrustedKey is a minisign public key that may sign packages.
type TrustedKey struct {
	Name string `json:"name"`
	Key  string `json:"key"`
}

// KeyList is the exact signed text of a list of trusted keys, with its concatenated signatures.
type KeyList struct {
	List       string `json:"list"`
	Signatures string `json:"signatures"`
}

// TrustedKeys are the keys whose package signatures a member accepts.
type TrustedKeys struct {
	Number    int          `json:"number"`    // the list's number; 0 without a list, when the member's own keys apply
	Threshold int          `json:"threshold"` // signatures required
	Keys      []TrustedKey `json:"keys"`
	Revoked   []TrustedKey `json:"revoked"`
	Issue     string       `json:"issue"` // why the member does not follow the recorded lists, or ""
	KeyList                // the current list; empty if there is none
}
