package model

// Authorities are the CAs that API clients trust. Members do not use them to authenticate each
// other.
type Authorities struct {
	Number  int        `json:"number"`         // count of changes
	Current Authority  `json:"current"`        // signs the API certificates
	Next    *Authority `json:"next,omitempty"` // takes over when Current is retired
	// Retired holds the fingerprints of former CAs. A join token on a member's command line may still contain
	// one of them.
	Retired []string `json:"retired,omitempty"`
}

// Authority is a CA with the encrypted copies of its key.
type Authority struct {
	Cert   []byte    `json:"cert"`  // PEM
	Since  string    `json:"since"` // RFC 3339
	Copies []KeyCopy `json:"copies"`
}

// KeyCopy is a CA's private key, encrypted for one voter.
type KeyCopy struct {
	Member string `json:"member"` // ID
	Key    string `json:"key"`    // the voter's public key
	Sealed []byte `json:"sealed"`
}

// SigningCA returns the CA (PEM) that signs the API certificates, at any protocol level.
func (c Cluster) SigningCA(all Authorities) []byte {
	if all.Number == 0 {
		return c.CACert
	}
	return all.Current.Cert
}

// Trusted returns the PEM certificates that clients need, the current CA first.
func (a Authorities) Trusted() []byte {
	all := append([]byte(nil), a.Current.Cert...)
	if a.Next != nil {
		all = append(all, a.Next.Cert...)
	}
	return all
}

// Newest returns Next if there is one, and otherwise Current.
func (a Authorities) Newest() Authority {
	if a.Next != nil {
		return *a.Next
	}
	return a.Current
}

// CA is an Authority as the API shows it.
type CA struct {
	Fingerprint string
	State       string // "current" or "next"
	Since       string `json:",omitempty"`
	Until       string
	Pending     []string // names of members that have yet to adopt it
	Exposed     bool     `json:",omitempty"` // next CA only: a removed voter has its key, so it must be replaced
	Certificate string   // PEM
}
