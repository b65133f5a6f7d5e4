package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file has the leader's review of the instances, during the soak and at its end. A recorded report may
// be old, and cannot distinguish a bad version from a reboot. So only fresh probes can fail or complete a
// run.

// suspect is an instance that is not known to be healthy.
type suspect struct {
	row       model.Progress
	host, why string
	pending   bool // it is starting or full, its member does not answer, or its clients fail for a reason that may lie elsewhere
	crashed   bool
	failing   bool // it runs, and fails its probes
	together  bool // so do all instances of its cluster; see failTogether
	fault     model.Fault
}

func (d suspect) String() string {
	return fmt.Sprintf("%s on %s: %s", d.row.Service, d.host, d.why+d.fault.Quoted())
}

// suspects probes the instances that must be healthy now, and returns those that are not.
func (a *Agent) suspects(ctx context.Context, up *model.Upgrade, members map[string]model.Member, within time.Duration) (all []suspect) {
	for _, b := range up.Archive.Services {
		q := agent.ProbeQuestion{Service: b.Name, Log: true, Within: within, Clients: agent.AfterTurn(up.ID), OwnTest: true}
		now := a.monitor.Ask(ctx, members, q)
		for _, row := range up.Members {
			if row.Service != b.Name || !rollout.Watched(up, row) || members[row.ID].Instance(b.Name) == nil {
				continue
			}
			answer, answered := now.ByMember[row.ID]
			d := suspect{row: row, host: members[row.ID].Name, why: answer.Reason, crashed: answer.Crashed, fault: answer.Fault}
			d.pending = answer.Starting || answer.Full
			d.failing = answered && failsProbes(answer)
			d.together = d.failing && failTogether(agent.PeersOf(members, row.ID, b.Name), now)
			switch {
			case !answered:
				d.why, d.pending = "its member does not answer", true
			case answer.Healthy && answer.LostClients != "":
				d.why, d.pending = answer.LostClients, true
			case answer.LostOwnTest != "":
				d.why = answer.LostOwnTest
			case rollout.Finished(row):
				err := answer.Check(service.TargetImage(up, row))
				if err == nil {
					continue
				}
				d.why = err.Error()
			}
			if d.why != "" {
				all = append(all, d)
			}
		}
	}
	return all
}

// culprit returns the instance that fails the run, if any. While one instance restarts, others may be unhealthy
// as a result, so they get a grace period. The callback excused reports whether a host is still within that
// period.
func culprit(suspects []suspect, excused func(model.Progress) bool) (suspect, bool) {
	i := slices.IndexFunc(suspects, func(d suspect) bool { return d.crashed })
	if i < 0 {
		i = slices.IndexFunc(suspects, func(d suspect) bool { return !d.pending && !excused(d.row) })
	}
	if i < 0 {
		return suspect{}, false
	}
	return suspects[i], true
}

// awaitVerdict probes until every instance is healthy, or one fails the run.
func (a *Agent) awaitVerdict(ctx context.Context, t *agent.Task) error {
	up, began := t.Upgrade, time.Now()
	restarting := map[string]bool{} // rows whose instance was seen starting or unreachable; they get no further grace period
	excused := func(row model.Progress) bool {
		return len(restarting) > 0 && !restarting[row.Key()] && time.Since(began) < up.Archive.Build(row.Service).Timeout
	}
	still, others := newStandstill(a, up), newOthersWork(up)
	for {
		p, err := a.Look()
		if err != nil {
			return err
		}
		others.note(p)
		suspects := a.suspects(ctx, up, p.Members, 0)
		if err := ctx.Err(); err != nil {
			return err
		}
		if p, err = a.Look(); err != nil { // a turn may have begun during the probes
			return err
		}
		others.note(p)
		evidence := lists.Without(suspects, others.excuses)
		if err := still.update(ctx, p, evidence); err != nil {
			return err
		}
		if len(suspects) == 0 {
			if t.Effect == rollout.Confirm {
				t.Outcome = rollout.Completion(up, rollout.Observed{Members: p.Members})
			}
			return nil
		}
		for _, d := range suspects {
			if d.pending {
				restarting[d.row.Key()] = true
			}
		}
		if d, found := culprit(lists.Without(evidence, still.excuses), excused); found {
			t.Outcome = rollout.Sick(up, d.row, d.host, still.explain(d), d.fault)
			return nil
		}
		if t.Waiting() == nil { // set the reason only once, because its text may differ in each probe
			t.SetWaiting(suspects[0].String())
			a.Loop.Wake()
		}
		if err := sleep.OrErr(ctx, a.Poll); err != nil {
			return err
		}
	}
}

// Unwell probes the instances of a finished upgrade, and describes those that are not known
// to be healthy, by member ID.
func (a *Agent) Unwell(ctx context.Context, p ledger.Picture, up *model.Upgrade) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, agent.QuestionLimit)
	defer cancel()
	unwell := map[string]string{}
	for _, d := range a.suspects(ctx, up, p.Members, agent.CommandLimit) {
		unwell[d.row.ID] = cmp.Or(unwell[d.row.ID], d.String())
	}
	return unwell
}
