package api

import (
	"net/http"
	"slices"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// haNode is one member in Digital Rebar's dump of the cluster's state.
type haNode struct {
	ConsensusID               string
	ConsensusAddr             string
	ApiUrl                    string
	Passive                   bool
	Observer                  bool
	Offline                   bool
	LastArtifactCommitHandled uint64
}

// fullState is this member's state and that of every member.
type fullState struct {
	haState
	Nodes []haNode
}

func (a *API) getFullState(_ http.Header, r *http.Request) (int, any, error) {
	own, err := a.ownState()
	if err != nil {
		return 0, nil, err
	}
	peers, err := a.Cluster.Peers(r.Context())
	if err != nil {
		return 0, nil, err
	}
	all := fullState{haState: own, Nodes: []haNode{}}
	for _, p := range peers {
		all.Nodes = append(all.Nodes, haNode{ConsensusID: p.ConsensusID, ConsensusAddr: p.ConsensusAddr, ApiUrl: p.ApiUrl,
			Passive: p.Passive, Observer: p.Observer, Offline: p.Offline, LastArtifactCommitHandled: p.Applied})
	}
	return http.StatusOK, all, nil
}

// Bounds of failOverSafe's wait, as in Digital Rebar.
const (
	shortestFailOverWait = 50 * time.Millisecond
	longestFailOverWait  = 5 * time.Second
)

// failOverSafe reports whether another voter has all the entries that the leader had when the request
// arrived, and so could take over immediately.
func (a *API) failOverSafe(_ http.Header, r *http.Request) (int, any, error) {
	wait, err := failOverWait(r)
	if err != nil {
		return 0, nil, err
	}
	over := time.After(wait)
	var target uint64
	for {
		peers, err := a.Cluster.Peers(r.Context())
		if err != nil {
			return 0, nil, err
		}
		if i := slices.IndexFunc(peers, func(p model.Peer) bool { return p.Leader }); i >= 0 && target == 0 {
			target = peers[i].Applied
		}
		if target > 0 && slices.ContainsFunc(peers, func(p model.Peer) bool { return p.Voter && !p.Leader && !p.Offline && p.Applied >= target }) {
			return http.StatusOK, true, nil
		}
		select {
		case <-time.After(shortestFailOverWait / 5):
		case <-over:
			return http.StatusOK, false, nil
		case <-r.Context().Done():
			return 0, nil, r.Context().Err()
		}
	}
}

// safeToStop returns 200 only if the member may be stopped now, so that scripts can test the
// status.
func (a *API) safeToStop(_ http.Header, r *http.Request) (int, any, error) {
	left, err := a.Absence.MayStop(r.Context(), r.PathValue("name"))
	return http.StatusOK, left, err
}

func failOverWait(r *http.Request) (time.Duration, error) {
	text, came, err := rest.QueryValue(r, "waitFor")
	if !came || err != nil {
		return shortestFailOverWait, err
	}
	wait, err := timetext.Duration(text)
	if err != nil || wait < shortestFailOverWait || wait > longestFailOverWait {
		return 0, model.Problemf(model.Malformed, "waitFor %q: expected a duration from %s to %s", text, shortestFailOverWait, longestFailOverWait)
	}
	return wait, nil
}

// introduction always returns an error. In Digital Rebar this route hands out the cluster's private keys, which
// Theseus never does.
func (a *API) introduction(http.Header, *http.Request) (int, any, error) {
	return 0, nil, model.Problemf(model.Forbidden,
		"an introduction would contain the private keys of the cluster, which never leave the members: create a join token instead (`theseus system ha join-token`, POST /api/v3/system/consensus/tokens)")
}
