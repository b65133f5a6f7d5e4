package api

import (
	"context"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
)

// Members lists and changes the cluster's members.
type Members interface {
	Peers(ctx context.Context) ([]model.Peer, error)
	// Remove removes a member, by ID or name.
	Remove(ctx context.Context, member string) error
	// HandOver transfers leadership to a member, by ID or name, or to any voter if to is "".
	HandOver(ctx context.Context, to string) error
}

// roles makes members observers or voters.
type roles interface {
	SetRole(ctx context.Context, member string, observer bool) error
}

// Absence decides whether the cluster can spare a member for a while.
type Absence interface {
	// MayStop describes the cluster without a member, given by ID or name. It returns a problem if
	// stopping the member is unsafe.
	MayStop(ctx context.Context, member string) (model.Absence, error)
}

// consensusRoutes serves membership and leadership.
type consensusRoutes struct {
	self    model.Member
	records records
	cluster Members
	roles   roles
	leader  func() (id string, ok bool)
	absence Absence
}

func (a *consensusRoutes) peers(_ http.Header, r *http.Request) (int, any, error) {
	peers, err := a.cluster.Peers(r.Context())
	return http.StatusOK, peers, err
}

// getLeader returns the leader's ID as a JSON string.
func (a *consensusRoutes) getLeader(http.Header, *http.Request) (int, any, error) {
	id, ok := a.leader()
	if !ok {
		return 0, nil, consensus.NoLeader()
	}
	return http.StatusOK, id, nil
}

func (a *consensusRoutes) ownID(http.Header, *http.Request) (int, any, error) {
	return http.StatusOK, a.self.ID, nil
}

// haState describes the cluster and this member with Digital Rebar's field names. Its clients
// reject any other field.
type haState struct {
	LoadBalanced     bool
	Enabled          bool
	ConsensusEnabled bool
	ConsensusJoin    string
	VirtAddr         string
	ServerHostname   string
	ActiveUri        string
	Token            string
	HaID             string
	Valid            bool
	Roots            []struct{}

	ConsensusID         string
	VirtInterface       string
	VirtInterfaceScript string
	ConsensusAddr       string
	ApiUrl              string
	Passive             bool
	Observer            bool
}

func (a *consensusRoutes) state(http.Header, *http.Request) (int, any, error) {
	s, err := a.ownState()
	return http.StatusOK, s, err
}

func (a *consensusRoutes) ownState() (haState, error) {
	leader, _ := a.leader()
	s := haState{ConsensusEnabled: true, Valid: true, Roots: []struct{}{}, ServerHostname: a.self.Name,
		ConsensusID: a.self.ID, ConsensusAddr: a.self.Raft, ApiUrl: a.self.API, Passive: leader != a.self.ID}
	err := a.records.View(func(v *fsm.View) error {
		c, err := v.Cluster()
		if err != nil {
			return err
		}
		members, err := v.Members()
		s.HaID, s.Enabled = c.ID, len(members) > 1
		for _, m := range members {
			if m.ID == leader {
				s.ActiveUri, s.ConsensusJoin = m.API, m.API
			}
			if m.ID == a.self.ID {
				s.Observer = m.Observer
			}
		}
		return err
	})
	return s, err
}

// transferRequest names the next leader by ID or name. If empty, any voter is chosen.
type transferRequest struct {
	To string `json:"to"`
}

func (a *consensusRoutes) transfer(_ http.Header, r *http.Request) (int, any, error) {
	var ask transferRequest
	if err := rest.ReadStrict(r, &ask); err != nil {
		return 0, nil, err
	}
	return http.StatusAccepted, rest.Empty{}, a.cluster.HandOver(r.Context(), ask.To)
}

// lead makes this member the leader, which Digital Rebar calls active.
func (a *consensusRoutes) lead(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.cluster.HandOver(r.Context(), a.self.ID)
}

// follow gives up leadership, if this member has it.
func (a *consensusRoutes) follow(_ http.Header, r *http.Request) (int, any, error) {
	switch leader, known := a.leader(); {
	case !known:
		return 0, nil, consensus.NoLeader()
	case leader != a.self.ID:
		return http.StatusOK, rest.Empty{}, nil
	}
	return http.StatusOK, rest.Empty{}, a.cluster.HandOver(r.Context(), "")
}

func (a *consensusRoutes) removeMember(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.cluster.Remove(r.Context(), r.PathValue("id"))
}

func (a *consensusRoutes) setRole(_ http.Header, r *http.Request) (int, any, error) {
	var ask struct {
		Role string `json:"role"`
	}
	if err := rest.ReadStrict(r, &ask); err != nil {
		return 0, nil, err
	}
	if ask.Role != "voter" && ask.Role != "observer" {
		return 0, nil, model.Problemf(model.Malformed, "role %.40q: expected voter or observer", ask.Role)
	}
	return http.StatusOK, rest.Empty{}, a.roles.SetRole(r.Context(), r.PathValue("id"), ask.Role == "observer")
}

// groups returns the voters and the clusters of the services, each with its spare budget.
func (a *consensusRoutes) groups(_ http.Header, r *http.Request) (int, any, error) {
	peers, err := a.cluster.Peers(r.Context())
	if err != nil {
		return 0, nil, err
	}
	silent := map[string]bool{}
	for _, peer := range peers {
		silent[peer.ConsensusID] = peer.Offline
	}
	p, err := ledger.Look(a.records)
	if err != nil {
		return 0, nil, err
	}
	leader, _ := a.leader()
	return http.StatusOK, append([]report.Budget{report.VotersBudget(p, silent, leader)}, report.Budgets(p, silent)...), nil
}
