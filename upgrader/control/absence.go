package control

import (
	"context"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The code in absence*.go tells operators and tools whether a member is safe to stop, for example to patch
// its host. It applies the checks that an upgrade makes before a restart. The answer is advice: it
// reserves nothing and stops nothing.

// StopJudge decides whether members are safe to stop, from this member's view. It is safe for concurrent use.
type StopJudge struct {
	*node.Node
	// Services is nil if no host has services.
	Services AbsenceServices
}

// AbsenceServices are the adopted services of the members' hosts.
type AbsenceServices interface {
	// Spared returns the reasons, if any, why stopping the member's host now would harm a service.
	Spared(ctx context.Context, p ledger.Picture, m model.Member) []string
}

// MayStop returns the state that the cluster would have without a member, given by ID or name. It returns a
// Conflict problem with a reason and remedy if the others would lose quorum or the member is being upgraded.
func (j *StopJudge) MayStop(ctx context.Context, name string) (model.Absence, error) {
	p, err := j.Look()
	if err != nil {
		return model.Absence{}, err
	}
	return j.judge(ctx, p, name)
}

func (j *StopJudge) judge(ctx context.Context, p ledger.Picture, name string) (model.Absence, error) {
	m, known := find(p.Members, name)
	if !known {
		return model.Absence{}, model.Problemf(model.NotFound, "there is no member %q", name).About("members", name)
	}
	if why := otherWork(p, m); why != "" {
		return model.Absence{}, model.Problemf(model.Conflict, "%s", why).About("members", m.Name)
	}
	left, err := j.checkQuorumWithout(ctx, p, m, restartingMember(p))
	if err != nil || j.Services == nil {
		return left, err
	}
	if reasons := j.Services.Spared(ctx, p, m); len(reasons) > 0 {
		return left, (&model.Problem{Kind: model.Conflict, Messages: reasons}).About("members", m.Name)
	}
	return left, nil
}

// CheckQuorum returns an error unless the other voters can write without the member with that ID.
func (j *StopJudge) CheckQuorum(ctx context.Context, p ledger.Picture, id string) error {
	_, err := j.checkQuorumWithout(ctx, p, p.Members[id], "")
	return err
}

func find(members map[string]model.Member, name string) (model.Member, bool) {
	for _, m := range members {
		if m.ID == name || m.Name == name {
			return m, true
		}
	}
	return model.Member{}, false
}

// otherWork returns the turn or the maintenance that bars the stop of m, with the remedy, or "".
func otherWork(p ledger.Picture, m model.Member) string {
	inTurn := lists.Without(p.RunsAndRelease(), func(up *model.Upgrade) bool { return up.Turn == nil })
	for _, up := range inTurn {
		// A host in its turn may take any service down with it, so no count of healthy members can allow a second one.
		if kind.Of(up).TakesHost {
			return fmt.Sprintf("%s has the turn in %s: wait until it is done (theseus run list)",
				p.Members[up.Turn.Member].Name, kind.Of(up).Name(up.Archive))
		}
		if up.TurnOf(m.ID) != nil {
			return m.Name + " is being upgraded and restarts automatically: wait until it is done (theseus system upgrade status)"
		}
	}
	for _, out := range p.Maintenances {
		if out.Member != m.ID {
			return report.MaintenanceText(p, &out)
		}
	}
	for _, up := range inTurn {
		if !kind.Of(up).RestartsMember && m.Instance(up.Pass) != nil {
			return fmt.Sprintf("%s is being restarted on %s: wait until that is done (theseus run list)",
				up.Pass, p.Members[up.Turn.Member].Name)
		}
	}
	return ""
}

// restartingMember returns the ID of the member whose turn restarts its theseusd, or "".
func restartingMember(p ledger.Picture) string {
	for _, up := range p.RunsAndRelease() {
		if up.Turn != nil && kind.Of(up).RestartsMember {
			return up.Turn.Member
		}
	}
	return ""
}

// checkQuorumWithout returns an error unless enough of the other voters are healthy and replicate the
// leader's log. away is the ID of the member that has the upgrade turn; that member always counts as
// missing.
func (j *StopJudge) checkQuorumWithout(ctx context.Context, p ledger.Picture, m model.Member, away string) (model.Absence, error) {
	voters := j.Cluster.Voters()
	others := lists.Without(voters, func(id string) bool { return id == m.ID || id == away })
	var lacking rollout.Lacking
	lacking.Down, lacking.Unready = peer.Unhealthy(ctx, j.Cluster, p.Members, others, len(others))
	healthy := slices.DeleteFunc(others, func(id string) bool {
		return slices.Contains(lacking.Down, p.Members[id].Name) || slices.Contains(lacking.Unready, p.Members[id].Name)
	})
	quorum, votes := len(voters)/2+1, slices.Contains(voters, m.ID)
	// A voter can answer as healthy while the leader cannot reach it. Only an appended entry shows that it counts.
	var lagging []string
	if votes && len(healthy) >= quorum {
		var err error
		if lagging, err = j.lagging(ctx, healthy); err != nil {
			return model.Absence{}, model.Problemf(model.Conflict,
				"cannot tell whether the other members can write without %s: %v: try again", m.Name, err).About("members", m.Name)
		}
	}
	for _, id := range lagging {
		lacking.Add(p.Members[id].Name, true)
	}
	left := model.Absence{Member: m.Name, Voters: len(voters), Left: len(healthy) - len(lagging), Quorum: quorum, Notes: notes(p, m)}
	if !votes && left.Left < left.Quorum {
		left.Notes = append(left.Notes, "it is an observer, and the cluster has no quorum with or without it: see `theseus status`")
	}
	if !votes || left.Left >= left.Quorum {
		return left, nil
	}
	if slices.Contains(voters, away) {
		lacking.Add(p.Members[away].Name, true)
	}
	return left, absenceRefusal(m, lacking, lacking.Missing(len(voters), m.Name))
}

// lagging returns the members in ids that do not append a new entry from the leader.
func (j *StopJudge) lagging(ctx context.Context, ids []string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*model.ReplicationLimit)
	defer cancel()
	var a model.ReplicationAnswer
	err := j.Cluster.Call(ctx, ids[0], model.ReplicationPath, model.ReplicationQuestion{Members: ids}, &a) // any member forwards it to the leader
	return a.Lagging, err
}

func absenceRefusal(m model.Member, lacking rollout.Lacking, short string) error {
	help := lacking.Help()
	if help == "" {
		help = "nothing can be written meanwhile; a cluster of three or more tolerates one absent member"
	}
	return model.Problemf(model.Conflict, "%s: %s", short, help).About("members", m.Name)
}

// notes lists the work that stopping m would delay.
func notes(p ledger.Picture, m model.Member) []string {
	notes := []string{}
	for _, a := range p.ServiceData.Attempts {
		if a.Member == m.ID {
			notes = append(notes, fmt.Sprintf("its host runs the migration %s of %s, which a reboot would kill",
				a.Name, a.Service))
		}
	}
	for _, up := range p.RunsAndRelease() {
		if j := p.JobOf(up); j != nil && j.State == model.JobRunning && j.Runner == m.ID && j.OfService() == nil {
			notes = append(notes, fmt.Sprintf("it runs the job %s, which would continue from its last checkpoint on another member", j.ID))
		}
	}
	return notes
}
