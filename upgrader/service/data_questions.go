package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file asks hosts about the data of a service, outside the attempts. All hosts are asked at once, so that no wait
// grows with their number.

// pathData asks a member for a step of host.Outages that leaves the service as it is.
const pathData = "/service/data"

type dataQuestion struct {
	Package string           `json:"package"`
	Service string           `json:"service"`
	Image   string           `json:"image"`
	Order   host.OutageOrder `json:"order"`
}

// answerData returns the handler of pathData.
func answerData(c *local.Config, h host.Outages) func(context.Context, dataQuestion) (host.Result, error) {
	return func(ctx context.Context, q dataQuestion) (host.Result, error) {
		switch q.Order.Step {
		case host.StepLook, host.StepSurvey:
		case host.StepCheck:
			if err := refuseBesideAttempt(ctx, c, q); err != nil {
				return host.Result{}, err
			}
		default:
			return host.Result{}, host.Refused("the step %.64q is not a question", q.Order.Step)
		}
		return h.TakeStep(ctx, q.Service, q.Image, q.Order)
	}
}

func refuseBesideAttempt(ctx context.Context, c *local.Config, q dataQuestion) error {
	if err := c.Cluster.ReadIndex(ctx); err != nil {
		return err
	}
	p, err := c.Look()
	if err != nil {
		return err
	}
	if a := p.ServiceData.Barring(model.ServiceJob{Package: q.Package, Service: q.Service}); a != nil {
		return model.Problemf(model.Conflict, "the earlier job %s has not ended on %s", a.Job, a.Host)
	}
	return nil
}

// asker puts questions to hosts.
type asker struct {
	*local.Config
	monitor *agent.Monitor
	members map[string]model.Member
}

// dataAnswer is one host's answer. err is set if the host could not be asked.
type dataAnswer struct {
	host.Result
	dataQuestion
	member string // ID
	err    error
}

// askAll fills in the answers, whose members and questions are set. timeout is the manifest's.
func (a asker) askAll(ctx context.Context, timeout time.Duration, all []dataAnswer) {
	var asking sync.WaitGroup
	for i := range all {
		answer := &all[i]
		asking.Go(func() {
			// A failed check is followed by two further commands.
			err := a.monitor.CallHost(ctx, answer.member, 2*timeout, pathData, answer.dataQuestion, &answer.Result)
			if err != nil {
				answer.err = peer.Silence(err)
			}
		})
	}
	asking.Wait()
}

// checkQuestion asks whether a migration has work to do on the data of one cluster.
type checkQuestion struct {
	dataQuestion
	hosts   []string      // member IDs
	timeout time.Duration // of one command
	wait    time.Duration // for the hosts to agree, as while a replica catches up
	// announce, if it is set, is called once when the hosts have answered differently for a few seconds.
	announce func(why string)
}

// newCheck returns the question about a migration. up may be nil.
func newCheck(up *model.Upgrade, j model.ServiceJob, migration string, timeout time.Duration, hosts []string) checkQuestion {
	q := checkQuestion{hosts: hosts, timeout: timeout, wait: timeout}
	q.dataQuestion = dataQuestion{Package: j.Package, Service: j.Service, Image: j.Image,
		Order: host.OutageOrder{Step: host.StepCheck, Migration: migration}}
	if up != nil {
		q.wait = cmp.Or(agent.HealthWaitOf(up.Options), timeout)
	}
	return q
}

// verdict is the common answer of the hosts to a checkQuestion.
type verdict int

const (
	nothingToDo verdict = iota
	workToDo
	noCheck
)

// separateError says that the hosts of one cluster give different answers.
type separateError struct{ migration, service, pending, done string }

func (e separateError) answers() string {
	return fmt.Sprintf("the check of %s finds work on %s, but none on %s", e.migration, e.pending, e.done)
}

func (e separateError) Error() string {
	return e.answers() + ", so these hosts of " + e.service + " have separate databases"
}

const separateRemedy = "give each database a name with CLUSTER= in the service's env file on its hosts"

// agreeOn asks a check until the hosts agree. The error is a separateError if they do not, and a failure if a check
// gives no answer.
func (a asker) agreeOn(ctx context.Context, q checkQuestion) (verdict, error) {
	var differs error
	for began := time.Now(); ; {
		v, err := a.askCheck(ctx, q)
		if differs != nil && ctx.Err() != nil {
			return v, differs
		}
		separate, is := errors.AsType[separateError](err)
		if !is || time.Since(began) >= q.wait {
			return v, err
		}
		differs = err
		if q.announce != nil && time.Since(began) >= 3*a.Poll {
			q.announce(fmt.Sprintf("waits up to %s for the hosts to agree: %s", timetext.Span(q.wait), separate.answers()))
			q.announce = nil
		}
		if !sleep.For(ctx, a.Poll) {
			return v, differs
		}
	}
}

func (a asker) askCheck(ctx context.Context, q checkQuestion) (verdict, error) {
	var answers []dataAnswer
	for _, id := range q.hosts {
		if a.members[id].Instance(q.Service) != nil { // a removed host no longer counts
			answers = append(answers, dataAnswer{member: id, dataQuestion: q.dataQuestion})
		}
	}
	name := q.Order.Migration
	if len(answers) == 0 {
		return 0, step.Failure(fmt.Sprintf("it is unknown whether %s has work to do: no host of its cluster is left", name))
	}
	a.askAll(ctx, q.timeout, answers)
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	var pending, done []string
	var unknown error
	for _, answer := range answers {
		switch where := a.members[answer.member].Name; {
		case answer.err != nil:
			unknown = cmp.Or(unknown, fmt.Errorf("ask %s whether %s has work to do: %w", where, name, answer.err))
		case answer.Failure != "":
			unknown = step.Failure(fmt.Sprintf("it is unknown whether %s has work to do: on %s, %s", name, where, answer.Failure))
		case answer.NoCheck:
			return noCheck, nil
		case answer.Pending:
			pending = append(pending, answer.member)
		default:
			done = append(done, answer.member)
		}
	}
	switch {
	case unknown != nil:
		return 0, unknown
	case len(pending) == 0:
		return nothingToDo, nil
	case len(done) == 0:
		return workToDo, nil
	}
	return 0, separateError{name, q.Service, rollout.Names(pending, a.members), rollout.Names(done, a.members)}
}
