package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// A report of a stop grows old, so every host looks again before the backup, each attempt, the copy and each undo.

// look asks the hosts of some instances whether those are stopped. The error is a failure if one runs, or may have run
// since the stop that the instance has on record. Any other error means that a host could not tell.
func (a asker) look(ctx context.Context, all []model.OutageInstance) error {
	var answers []dataAnswer
	var stops []string
	var timeout time.Duration
	for _, in := range all {
		now := a.members[in.Member].Instance(in.Service)
		if now == nil { // its host was removed
			continue
		}
		q := dataQuestion{Service: in.Service, Image: now.Image, Order: host.OutageOrder{Step: host.StepLook}}
		answers = append(answers, dataAnswer{member: in.Member, dataQuestion: q})
		stops = append(stops, in.Stop)
		timeout = max(timeout, now.Timeout)
	}
	a.askAll(ctx, timeout, answers)
	var silence error
	for i, answer := range answers {
		switch where := a.members[answer.member].Name; {
		case answer.err != nil:
			silence = fmt.Errorf("%s is not known to be stopped on %s: %w", answer.Service, where, answer.err)
		case answer.Failure != "":
			return step.Failure(fmt.Sprintf("%s is not stopped on %s: %s", answer.Service, where, answer.Failure))
		case stops[i] != "" && answer.Stop != stops[i]:
			return step.Failure(fmt.Sprintf("%s may have run on %s since it was stopped: %s", answer.Service, where,
				cmp.Or(answer.Started, "it was stopped a second time")))
		}
	}
	return cmp.Or(ctx.Err(), silence)
}

// lookAtOutage is look for the instances that an outage has stopped, and for those that have come since.
func (a asker) lookAtOutage(ctx context.Context, up *model.Upgrade) error {
	o := up.Outage
	if ids := outage.Latecomers(up, a.members); len(ids) > 0 {
		return step.Failure(fmt.Sprintf("%s has adopted %s during its outage", rollout.Names(ids, a.members), o.Package))
	}
	return a.look(ctx, outage.Stopping(o))
}

// lookAtCluster is look for an offline migration that an operator repeats without an outage, as after a restore.
func (a asker) lookAtCluster(ctx context.Context, service, cluster string) error {
	var all []model.OutageInstance
	for id, m := range a.members {
		if in := m.Instance(service); in != nil && in.InCluster(cluster) {
			all = append(all, model.OutageInstance{Member: id, Service: service})
		}
	}
	err := a.look(ctx, all)
	if err == nil || ctx.Err() != nil {
		return err
	}
	return step.Failure(err.Error() + "; stop it on every host, and run the migration again")
}

// Started returns why something of a service may have been started since the backup of its halted outage, or "".
func (a *Agent) Started(ctx context.Context, p ledger.Picture, up *model.Upgrade) string {
	ctx, cancel := context.WithTimeout(ctx, 2*peer.Limit)
	defer cancel()
	err := a.asker(p.Members).lookAtOutage(ctx, up)
	if errors.Is(err, context.DeadlineExceeded) {
		return "a host has not said in time whether " + up.Outage.Package + " is stopped"
	}
	return host.ErrorText(err)
}

func (a *Agent) asker(members map[string]model.Member) asker {
	return asker{a.Config, a.monitor, members}
}
