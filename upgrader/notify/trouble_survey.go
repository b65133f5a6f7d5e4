package notify

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// troubleSubject identifies one possible fault: its kind, and the member or service that it affects.
type troubleSubject struct {
	kind    string // the type of the message that announces it
	service string
	member  string // ID; "" for the backup schedule and for a call
	call    string // the Key of a model.OperatorCall
}

type state int

const (
	gone    state = iota // it no longer exists; the zero value, so a survey need not list it
	unknown              // it cannot be judged now
	good
	bad
)

// condition is the state of a subject at one moment.
type condition struct {
	state  state
	name   string // of the member
	reason string // why it is bad
	call   model.OperatorCall
}

// survey returns the condition of every subject.
func survey(p ledger.Picture, peers []model.Peer, scheduled bool, failure *model.BackupFailure) map[troubleSubject]condition {
	all, turns, answers := map[troubleSubject]condition{}, turnsIn(p), map[string]model.Peer{}
	for _, peer := range peers {
		answers[peer.ConsensusID] = peer
	}
	for id, m := range p.Members {
		add := func(kind, service string, known, isBad bool, reason string) {
			c := condition{state: unknown, name: m.Name}
			if known && isBad {
				c.state, c.reason = bad, reason
			} else if known {
				c.state = good
			}
			all[troubleSubject{kind: kind, service: service, member: id}] = c
		}
		peer, asked := answers[id]
		judged := asked && !turns[turn{member: id}]
		add(model.NoticeMemberDown, "", judged, peer.Offline, cmp.Or(peer.Reason, "it does not answer the leader"))
		for _, in := range m.Services {
			// Do not judge the services of a member that is down, because its report is stale.
			known := judged && !peer.Offline && !turns[turn{id, in.Service}]
			add(model.NoticeServiceUnhealthy, in.Service, known, !in.Healthy, in.Reason)
			// Leave drift unknown for an unhealthy instance without issues: an instance reports a process of another
			// version only while it is healthy.
			issues := slices.Concat(in.Issues, stuckOn(p, m, in.Service))
			drifts := len(issues) > 0
			add(model.NoticeServiceDrift, in.Service, known && (in.Healthy || drifts), drifts, strings.Join(issues, "; "))
		}
	}
	if failure != nil {
		all[troubleSubject{kind: model.NoticeBackupFailed}] = condition{state: bad, reason: fmt.Sprintf("on %s: %s", failure.Member, failure.Error)}
	} else if scheduled {
		all[troubleSubject{kind: model.NoticeBackupFailed}] = condition{state: good}
	}
	return all
}

// stuckOn describes the unprepare commands of a service that keep failing on a member's host.
func stuckOn(p ledger.Picture, m model.Member, service string) (issues []string) {
	for _, prep := range p.Preparations {
		if prep.Stuck() && prep.Member == m.ID && prep.Service == service {
			issues = append(issues, prep.Issue(m.Name))
		}
	}
	return issues
}

// turn identifies an instance that an upgrade or rolling restart has taken out of service. service is "" for
// theseusd.
type turn struct{ member, service string }

// turnsIn returns the turns that are running, including those of late members and a maintenance.
func turnsIn(p ledger.Picture) map[turn]bool {
	upgrades := p.RunsAndRelease()
	for i := range p.Parked {
		upgrades = append(upgrades, &p.Parked[i])
	}
	running := []model.Step{model.StepClaimed, model.StepDraining, model.StepLeaving, model.StepProbation}
	all := map[turn]bool{}
	for _, u := range upgrades {
		for _, row := range u.Members {
			if slices.Contains(running, row.Step) && u.TurnOf(row.ID) != nil {
				all[turn{row.ID, row.Service}] = true
			}
		}
	}
	for _, m := range p.Maintenances {
		all[turn{member: m.Member}] = true
	}
	return all
}
