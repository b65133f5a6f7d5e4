package pki

import (
	"regexp"

	"github.com/theseusd/theseus/model"
)

// JoinRequest is a joiner's enrolment request, sent over HTTPS to any member.
type JoinRequest struct {
	Token       string
	ID          string
	Name        string
	API         string
	Raft        string
	Version     string
	Image       string
	Platform    string
	Incarnation string
	Observer    bool   // join without a vote
	CSR         string // PEM; only its public key is used
}

// JoinAnswer holds the credentials and addresses that a joiner needs to contact the members.
type JoinAnswer struct {
	CA          string // the API CA, PEM
	Certificate string // PEM; empty if members authenticate by their recorded keys
	ClusterID   string
	Peers       []JoinPeer
	Level       int `json:",omitempty"` // the cluster's protocol level; 0 if not reported
}

// JoinPeer is a member to ask for admission.
type JoinPeer struct {
	ID   string
	Raft string
	Key  string `json:",omitempty"` // its public key
}

// NewJoinRequest returns the enrolment request for m.
func NewJoinRequest(m model.Member, token string, csr []byte) JoinRequest {
	return JoinRequest{Token: token, ID: m.ID, Name: m.Name, API: m.API, Raft: m.Raft, Version: m.Version,
		Image: m.Image, Platform: m.Platform, Incarnation: m.Incarnation, Observer: m.Observer, CSR: string(csr)}
}

// Check returns an error if the request is invalid. The ID goes into a certificate, so it must not look like
// a host name.
func (r JoinRequest) Check() error {
	if r.ID == "" || r.Name == "" || r.API == "" || r.Raft == "" || r.Incarnation == "" {
		return model.Problemf(model.Malformed, "join: ID, Name, API, Raft and Incarnation are required")
	}
	if !regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`).MatchString(r.ID) {
		return model.Problemf(model.Malformed, "join: ID %q: expected a UUID, as in member.json in the data directory", r.ID)
	}
	if err := model.CheckMemberName(r.Name); err != nil {
		return model.Problemf(model.Malformed, "join: Name %v: set another one with --name", err)
	}
	return nil
}

// Member returns the joiner's member record.
func (r JoinRequest) Member() model.Member {
	return model.Member{ID: r.ID, Name: r.Name, API: r.API, Raft: r.Raft, Version: r.Version,
		Image: r.Image, Platform: r.Platform, Incarnation: r.Incarnation, Observer: r.Observer}
}
