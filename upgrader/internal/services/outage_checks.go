package services

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/service/dataplan"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/outage"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/internal/agent/executor"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file asks the checks of migrations outside their attempts, to learn whether a run needs an outage.

// pathPending asks a member whether a migration has work to do.
const pathPending = "/service/pending"

type pendingQuestion struct {
	Package   string `json:"package"`
	Service   string `json:"service"`
	Image     string `json:"image"`
	Migration string `json:"migration"`
	// Vet asks for the manifest's own check first, since a wrong password also looks like pending work.
	Vet bool `json:"vet,omitempty"`
}

func (k *Keeper) answerPending(ctx context.Context, q pendingQuestion) (host.Result, error) {
	e := k.executor
	if err := e.Cluster.ReadIndex(ctx); err != nil {
		return host.Result{}, err
	}
	p, err := e.Ledger().Look()
	if err != nil {
		return host.Result{}, err
	}
	if a := p.ServiceData.Barring(model.ServiceJob{Package: q.Package, Service: q.Service}); a != nil {
		return host.Result{}, model.Problemf(model.Conflict, "the earlier job %s has not ended on %s", a.Job, a.Host)
	}
	if q.Vet {
		if r, err := e.Host.Run(ctx, q.Service, q.Image, manifest.Check); err != nil || r.Failure != "" {
			return r, errors.Join(err, ctx.Err())
		}
	}
	return k.host.TakeStep(ctx, q.Service, q.Image, host.OutageOrder{Step: host.StepCheck, Migration: q.Migration})
}

// askChecks returns those of some migrations that have work to do in the run's clusters. The error is a failure if a
// check gives no answer. vet is as in pendingQuestion.
func (a *Agent) askChecks(ctx context.Context, up *model.Upgrade, members map[string]model.Member,
	all []model.Migration, vet bool) (due []model.Conversion, err error) {
	var vetted []string
	for _, m := range all {
		b := up.Archive.Build(m.Service)
		for _, c := range dataplan.Clusters(up, m.Service, members) {
			if len(c.Hosts) == 0 {
				continue
			}
			data := dataplan.Place(m.Service, c.Cluster)
			q := pendingQuestion{Package: up.Archive.Service, Service: b.Name, Image: b.Image, Migration: m.Name,
				Vet: vet && !slices.Contains(vetted, data)}
			vetted = append(vetted, data)
			pending, err := a.askOneHost(ctx, members, c.Hosts, b.Timeout, q)
			if err != nil {
				return nil, err
			}
			if pending {
				due = append(due, model.Conversion{Name: m.Name, Cluster: c.Cluster})
			}
		}
	}
	return due, nil
}

// askOneHost returns the answer of the first host that can be asked.
func (a *Agent) askOneHost(ctx context.Context, members map[string]model.Member, hosts []string, limit time.Duration,
	q pendingQuestion) (pending bool, err error) {
	for _, id := range hosts {
		var r host.Result
		refusal := a.monitor.CallHost(ctx, id, limit, pathPending, q, &r)
		switch {
		case refusal == nil && r.Failure != "":
			return false, step.Failure(fmt.Sprintf("it is unknown whether %s has work to do: on %s, %s",
				q.Migration, members[id].Name, r.Failure))
		case refusal == nil:
			return r.Pending, nil
		case ctx.Err() != nil:
			return false, ctx.Err()
		case err == nil:
			err = fmt.Errorf("ask %s whether %s has work to do: %w", members[id].Name, q.Migration, peer.Silence(refusal))
		}
	}
	return false, err
}

// askData is the work of the effect rollout.AskData. Every host has passed the manifest's own check by now.
func (a *Agent) askData(ctx context.Context, t *executor.Task) error {
	up := t.Upgrade
	var expand []model.Migration
	for _, name := range rollout.Unfinished(up, model.Expand) {
		expand = append(expand, *up.Archive.Migration(name))
	}
	var due []model.Conversion
	expanding, err := a.askChecks(ctx, up, t.Members, expand, false)
	if err == nil && len(expanding) == 0 {
		due, err = a.askChecks(ctx, up, t.Members, up.Archive.MigrationsOf(model.Offline), false)
	}
	if step.IsFailure(err) && ctx.Err() == nil {
		t.Outcome = rollout.FailChecks(up, t.Members, err.Error())
		return nil
	}
	if err == nil {
		t.Outcome = rollout.PlanOutage(up, t.Members, len(expanding) > 0, due)
	}
	return err
}

// announceLimit is how long an operator's request waits for the checks. A client gives up after 30 s, and the run asks
// them again with the manifest's timeout.
const announceLimit = 12 * time.Second

// outageFindings announces the outage of a run, and returns the obstacles to it. up has the rows of the coming start.
func (a *Agent) outageFindings(ctx context.Context, p ledger.Picture, up *model.Upgrade, o model.Options) []model.Finding {
	found := append(foreignHolds(p, up), continuationFindings(up)...)
	if !outage.Possible(up) {
		return found
	}
	offline := up.Archive.MigrationsOf(model.Offline)
	for _, m := range offline {
		if m.UndoReadsBackup && o.Backup == model.BackupNone {
			found = append(found, outageFinding(model.Hard, "the undo of "+m.Name+" needs the backup", "leave --no-backup out"))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, announceLimit)
	defer cancel()
	due, err := a.askChecks(ctx, up, p.Members, offline, true)
	if err != nil && ctx.Err() != nil {
		err = errors.New("the checks take longer than " + rollout.Span(announceLimit))
	}
	if step.IsFailure(err) {
		return append(found, outageFinding(model.Hard, err.Error(), "correct the command or the env file"))
	}
	if err != nil {
		what := fmt.Sprintf("%s will be down if an offline migration has work to do, which is not known yet (%s)",
			up.Archive.Service, ledger.Brief(err))
		return append(found, outageFinding(model.Advice, what, ""))
	}
	if ids := outage.Outsiders(up, p.Members, due); len(ids) > 0 {
		return append(found, outageFinding(model.Hard, rollout.OutsidersText(up, ids, p.Members),
			"include every host; remove one that is gone for good with `theseus system ha remove NAME`"))
	}
	if planned := outage.Plan(up, p.Members, due); planned != nil {
		found = append(found, announcement(up, planned, p.Members))
	}
	return found
}

func outageFinding(severity model.Severity, what, remedy string) model.Finding {
	return model.Finding{Name: model.FindingOutage, Severity: severity, What: what, Remedy: remedy}
}

// announcement describes a planned outage, and its way back.
func announcement(up *model.Upgrade, planned *model.Outage, members map[string]model.Member) model.Finding {
	hosts := outage.Hosts(outage.Stopping(planned), members)
	if len(planned.Due) == 0 {
		what := fmt.Sprintf("%s will be down on %s until one of them is healthy on the new version", planned.Package, hosts)
		return outageFinding(model.Advice, what, "")
	}
	what := fmt.Sprintf("%s will be down: it stops on %s for the offline migration %s",
		planned.Package, hosts, outage.Names(planned.Due))
	if why := outage.Irreversible(up, members); why != "" {
		return outageFinding(model.Advice, what, "make a backup first: a rollback needs a restore by hand, because "+why)
	}
	for _, c := range planned.Due {
		if !up.Archive.Migration(c.Name).Undo {
			return outageFinding(model.Advice, what, c.Name+" has no undo, so a rollback then needs a restore by hand")
		}
	}
	return outageFinding(model.Advice, what, "")
}

// foreignHolds refuses a run on services that the outage of another package keeps stopped.
func foreignHolds(p ledger.Picture, up *model.Upgrade) (found []model.Finding) {
	for _, o := range p.Outages() {
		continued := up.Outage != nil && up.Outage.Package == o.Package
		held := func(in model.OutageInstance) bool { return in.Held && outage.RowOf(up, in.Member, in.Service) != nil }
		if !continued && slices.ContainsFunc(o.Instances, held) {
			found = append(found, outageFinding(model.Hard, outage.Standing(&o, p.Members), "`theseus status` shows the next step"))
		}
	}
	return found
}

// continuationFindings describes the migrations of earlier runs that have begun.
func continuationFindings(up *model.Upgrade) (found []model.Finding) {
	if !up.Outage.Converted() {
		return nil
	}
	found = append(found, model.Finding{Name: model.FindingMigrations, Severity: model.Advice,
		What:   outage.Continuation(up.Outage),
		Remedy: "to return to the old code, use `theseus system upgrade rollback` instead"})
	for _, c := range up.Outage.Begun {
		if up.Archive.Migration(c.Name) == nil {
			found = append(found, model.Finding{Name: model.FindingMigrations, Severity: model.Soft,
				What:   "the migration " + c.Name + " may have changed the data, and this package does not declare it",
				Remedy: "stage a package that has this migration, or make sure that this version fits the data"})
		}
	}
	return found
}
