package model

// Authorities are the CAs that clients of the API trust. Members need none to know each other.
type Authorities struct {
	Number  int        `json:"number"`         // of changes so far
	Current Authority  `json:"current"`        // signs the certificates of the API
	Next    *Authority `json:"next,omitempty"` // does so once Current is retired
	// Retired are the fingerprints of those before: join tokens with them are on command lines.
	Retired []string `json:"retired,omitempty"`
}

// Authority is a CA.
type Authority struct {
	Cert   []byte    `json:"cert"`  // PEM
	Since  string    `json:"since"` // RFC 3339
	Copies []KeyCopy `json:"copies"`
}

// KeyCopy is the private key of a CA as one voter can read it, and nobody else.
type KeyCopy struct {
	Member string `json:"member"` // id
	Key    string `json:"key"`    // its public key, for which the copy is sealed
	Sealed []byte `json:"sealed"`
}

// SigningCA is the CA (PEM) that signs the certificates of the API, at any protocol level.
func (c Cluster) SigningCA(all Authorities) []byte {
	if all.Number == 0 {
		return c.CACert
	}
	return all.Current.Cert
}

// Trusted are the certificates that clients need, the one that signs first (PEM).
func (a Authorities) Trusted() []byte {
	all := append([]byte(nil), a.Current.Cert...)
	if a.Next != nil {
		all = append(all, a.Next.Cert...)
	}
	return all
}

// Newest is the one that signs from the next change on.
func (a Authorities) Newest() Authority {
	if a.Next != nil {
		return *a.Next
	}
	return a.Current
}

// CA is one that clients of the API trust, as people see it.
type CA struct {
	Fingerprint string
	State       string // current: it signs the certificates of the API; next: it does once the current one is retired
	Since       string `json:",omitempty"`
	Until       string
	Pending     []string // members that are yet to take it, by name
	Exposed     bool     `json:",omitempty"` // of the next one: a voter was removed that has its key, so it has to be replaced
	Certificate string   // PEM
}
