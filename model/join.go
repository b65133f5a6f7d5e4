package model

// Enrolment is that the cluster has given somebody a certificate, and will add it when
// it asks for that.
type Enrolment struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	Raft        string `json:"raft"`
	Incarnation string `json:"incarnation"`
	// Key is its public key, as base64 of the DER: nobody with another one is taken for it.
	Key string `json:"key,omitempty"`
	// Token is the hash of the join token's secret; "" is that it had been a member before.
	Token string `json:"token,omitempty"`
}

// JoinToken lets so many members join, until it expires. The record is keyed by the SHA-256
// of its secret.
type JoinToken struct {
	Hash    string `json:"hash"`
	By      string `json:"by,omitempty"`
	Expires string `json:"expires"`        // RFC 3339
	Uses    int    `json:"uses,omitempty"` // 0: any number, of a token of protocol level 5
	Used    int    `json:"used,omitempty"`
}

// Name is how people call a token: nobody can join with it.
func (t JoinToken) Name() string { return t.Hash[:min(len(t.Hash), 12)] }
