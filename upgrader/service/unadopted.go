package service

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/peer"
)

// pathPresent asks a member whether its host runs a service that it has not adopted.
const pathPresent = "/service/present"

func (a *Agent) answerPresent(ctx context.Context, at host.Place) (string, error) {
	how := a.Host.Present(ctx, at)
	if how != "" && a.hasUnreported(ctx, at) {
		return justAdopted, nil
	}
	return how, nil
}

// hasUnreported reports whether this host is known to have a service at a place that its member's record lacks.
func (a *Agent) hasUnreported(ctx context.Context, at host.Place) bool {
	p, err := a.Look()
	if err != nil {
		return false
	}
	all, _ := a.Host.Services(ctx) // after an error the finding keeps its usual words
	return slices.ContainsFunc(all, func(s host.Service) bool {
		return s.Place.Unit == at.Unit && slices.Equal(s.Place.Paths, at.Paths) && p.Members[a.Self.ID].Instance(s.Name) == nil
	})
}

// justAdopted is the answer of a host whose member has yet to report the service.
const justAdopted = "has adopted it just now"

// unadopted finds the members whose hosts run a service without having adopted it. now holds the responses of
// the hosts that have adopted it.
func (a *Agent) unadopted(ctx context.Context, name string, members map[string]model.Member, now agent.ProbeAnswers) []model.Finding {
	if len(now.ByMember) == 0 {
		return nil
	}
	first := now.ByMember[slices.Min(slices.Collect(maps.Keys(now.ByMember)))]
	at, verb, done := first.Place, "adopt", "adopted"
	if first.Registered {
		verb, done = "register", "registered"
	}
	others := maps.Clone(members)
	maps.DeleteFunc(others, func(_ string, m model.Member) bool { return m.Instance(name) != nil })
	ctx, cancel := context.WithTimeout(ctx, peer.Limit)
	defer cancel()
	found := local.AskAll(others, func(id string) (model.Finding, bool) {
		m := others[id]
		var how string
		err := a.Cluster.Call(ctx, m.ID, pathPresent, at, &how)
		f := model.Finding{Name: service.FindingUnadopted, Severity: model.Soft, Member: m.Name, Remedy: "run `theseus service " + verb + "` there",
			What: fmt.Sprintf("its host %s and has not %s %s, so that instance is neither upgraded nor watched", how, done, name)}
		if how == justAdopted {
			f.What = fmt.Sprintf("it has %s %s, but has not reported that yet", done, name)
			f.Remedy = "repeat the command when `theseus service show " + name + "` lists that host"
		}
		if err != nil {
			f.Severity, f.Remedy = model.Advice, ""
			f.What = fmt.Sprintf("it has not %s %s, and cannot determine whether its host runs it (%v)", done, name, peer.Silence(err))
		}
		return f, how != "" || err != nil
	})
	return slices.SortedFunc(maps.Values(found), func(x, y model.Finding) int { return natural.Compare(x.Member, y.Member) })
}
