package api

import (
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
)

func (a *API) listPeers(_ http.Header, r *http.Request) (int, any, error) {
	peers, err := a.Cluster.Peers(r.Context())
	return http.StatusOK, peers, err
}

// getLeader returns the leader's ID as a JSON string.
func (a *API) getLeader(http.Header, *http.Request) (int, any, error) {
	id, ok := a.Cluster.Leader()
	if !ok {
		return 0, nil, consensus.NoLeader()
	}
	return http.StatusOK, id, nil
}

func (a *API) ownID(http.Header, *http.Request) (int, any, error) {
	return http.StatusOK, a.Self.ID, nil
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

func (a *API) getState(http.Header, *http.Request) (int, any, error) {
	s, err := a.ownState()
	return http.StatusOK, s, err
}

func (a *API) ownState() (haState, error) {
	leader, _ := a.Cluster.Leader()
	s := haState{ConsensusEnabled: true, Valid: true, Roots: []struct{}{}, ServerHostname: a.Self.Name,
		ConsensusID: a.Self.ID, ConsensusAddr: a.Self.Raft, ApiUrl: a.Self.API, Passive: leader != a.Self.ID}
	err := a.Store.View(func(v *fsm.View) error {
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
			if m.ID == a.Self.ID {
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

func (a *API) transferLead(_ http.Header, r *http.Request) (int, any, error) {
	var ask transferRequest
	if err := rest.ReadStrict(r, &ask); err != nil {
		return 0, nil, err
	}
	return http.StatusAccepted, rest.Empty{}, a.Cluster.HandOver(r.Context(), ask.To)
}

// becomeActive makes this member the leader, which Digital Rebar calls active.
func (a *API) becomeActive(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.Cluster.HandOver(r.Context(), a.Self.ID)
}

// becomePassive gives up leadership, if this member has it.
func (a *API) becomePassive(_ http.Header, r *http.Request) (int, any, error) {
	switch leader, known := a.Cluster.Leader(); {
	case !known:
		return 0, nil, consensus.NoLeader()
	case leader != a.Self.ID:
		return http.StatusOK, rest.Empty{}, nil
	}
	return http.StatusOK, rest.Empty{}, a.Cluster.HandOver(r.Context(), "")
}

func (a *API) removeMember(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.Cluster.Remove(r.Context(), r.PathValue("id"))
}

func (a *API) setRole(_ http.Header, r *http.Request) (int, any, error) {
	var ask struct {
		Role string `json:"role"`
	}
	if err := rest.ReadStrict(r, &ask); err != nil {
		return 0, nil, err
	}
	if ask.Role != "voter" && ask.Role != "observer" {
		return 0, nil, model.Problemf(model.Malformed, "role %.40q: expected voter or observer", ask.Role)
	}
	return http.StatusOK, rest.Empty{}, a.Cluster.SetRole(r.Context(), r.PathValue("id"), ask.Role == "observer")
}

// listGroups returns the voters and the clusters of the services, each with its spare budget.
func (a *API) listGroups(_ http.Header, r *http.Request) (int, any, error) {
	peers, err := a.Cluster.Peers(r.Context())
	if err != nil {
		return 0, nil, err
	}
	silent := map[string]bool{}
	for _, peer := range peers {
		silent[peer.ConsensusID] = peer.Offline
	}
	p, err := ledger.Look(a.Store)
	if err != nil {
		return 0, nil, err
	}
	leader, _ := a.Cluster.Leader()
	return http.StatusOK, append([]report.Budget{report.VotersBudget(p, silent, leader)}, report.Budgets(p, silent)...), nil
}
