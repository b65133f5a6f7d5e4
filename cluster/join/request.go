package join

import (
	"regexp"

	"github.com/theseusd/theseus/model"
)

// Request is what a joiner says of itself, over HTTPS, to any member.
type Request struct {
	Token       string
	ID          string
	Name        string
	API         string
	Raft        string
	Version     string
	Image       string
	Platform    string
	Incarnation string
	Observer    bool   // it wants no vote
	CSR         string // PEM; only the key in it counts
}

// Answer is what makes a joiner able to speak to the members.
type Answer struct {
	CA          string // PEM: that of the API
	Certificate string // PEM; "" is that the members know each other by their keys
	ClusterID   string
	Peers       []Peer
	Level       int `json:",omitempty"` // protocol level of the cluster; 0: the member does not say
}

// Peer is a member to ask for admission.
type Peer struct {
	ID   string
	Raft string
	Key  string `json:",omitempty"` // its public key
}

// NewRequest is the request of a member.
func NewRequest(m model.Member, token string, csr []byte) Request {
	return Request{Token: token, ID: m.ID, Name: m.Name, API: m.API, Raft: m.Raft, Version: m.Version,
		Image: m.Image, Platform: m.Platform, Incarnation: m.Incarnation, Observer: m.Observer, CSR: string(csr)}
}

// Check refuses a request that nobody can be enrolled with. The id goes into a certificate:
// it must not look like a host.
func (r Request) Check() error {
	if r.ID == "" || r.Name == "" || r.API == "" || r.Raft == "" || r.Incarnation == "" {
		return model.Problemf(model.Malformed, "join: ID, Name, API, Raft and Incarnation are needed")
	}
	if !regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`).MatchString(r.ID) {
		return model.Problemf(model.Malformed, "join: ID %q: expected a UUID, as member.json in the data directory has it", r.ID)
	}
	if err := model.CheckMemberName(r.Name); err != nil {
		return model.Problemf(model.Malformed, "join: Name %v: set another one with --name", err)
	}
	return nil
}

// Member is the joiner as the records would have it.
func (r Request) Member() model.Member {
	return model.Member{ID: r.ID, Name: r.Name, API: r.API, Raft: r.Raft, Version: r.Version,
		Image: r.Image, Platform: r.Platform, Incarnation: r.Incarnation, Observer: r.Observer}
}
