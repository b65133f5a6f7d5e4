package api

import (
	"encoding/json"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// followed returns the kinds of object that have events. An event shows an object as its API route does, and needs
// the same role.
func (a *API) followed() []eventKind {
	return []eventKind{
		{List: kindOfProfiles(), Path: rest.Root + "/profiles", Needs: viewer, Object: a.profileOf},
		{List: rest.ListKindOf[followedMember]("members", "ConsensusID"), Path: rest.Root + "/system/consensus/peers", Needs: viewer, Object: a.memberOf},
		{List: kindOfJobs(), Path: rest.Root + "/jobs", Needs: viewer, Object: a.jobOf},
		{List: kindOfUsers(), Path: rest.Root + "/users", Needs: admin, Object: func(name string) (any, error) { return a.account(name) }},
		{List: rest.ListKindOf[fsm.Line](fsm.KindTranscript, ""), Path: rest.Root + "/system/upgrade/status", Needs: viewer},
	}
}

func (a *API) profileOf(name string) (any, error) {
	if name == model.TrackingProfile {
		p, err := a.trackingPage()
		return json.RawMessage(p.Data), err
	}
	return a.profile(name)
}

// followedMember is the recorded part of model.Peer. The other fields need a live query.
type followedMember struct {
	ConsensusID   string
	ConsensusAddr string
	ApiUrl        string
	Name          string
	Observer      bool
	Version       string
	Image         string
	Platform      string
	Issues        []string
}

func (a *API) memberOf(id string) (any, error) {
	m, err := fsm.Find(a.Store, (*fsm.View).Member, id)
	return followedMember{ConsensusID: m.ID, ConsensusAddr: m.Raft, ApiUrl: m.API, Name: m.Name, Observer: m.Observer,
		Version: m.Version, Image: m.Image, Platform: m.Platform, Issues: append([]string{}, m.Issues...)}, err
}

func (a *API) jobOf(id string) (any, error) {
	j, err := a.Jobs.Job(id)
	j.Log = nil // omit the log, which may be long and has its own route
	return j, err
}
