package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file asks the checks of migrations outside their attempts, to learn whether a run needs an outage,
// and whether its hosts share their data.

// askChecks returns those of some migrations that have work to do in the run's clusters. The errors are those of agreeOn,
// and announce is as in checkQuestion.
func (a *Agent) askChecks(ctx context.Context, up *model.Upgrade, members map[string]model.Member,
	all []model.Migration, announce func(why string)) (due []model.Conversion, err error) {
	for _, m := range all {
		b := up.Archive.Build(m.Service)
		job := model.ServiceJob{Package: up.Archive.Service, Service: b.Name, Image: b.Image}
		clusters := slices.DeleteFunc(service.Clusters(up, m.Service, members), func(c service.Cluster) bool {
			return len(c.Hosts) == 0
		})
		verdicts := make([]verdict, len(clusters))
		var asking errgroup.Group
		for i, c := range clusters {
			q := newCheck(up, job, m.Name, b.Timeout, c.Hosts)
			q.announce = announce
			asking.Go(func() (err error) {
				verdicts[i], err = a.asker(members).agreeOn(ctx, q)
				return err
			})
		}
		if err := asking.Wait(); err != nil {
			return nil, err
		}
		for i, c := range clusters {
			if verdicts[i] != nothingToDo {
				due = append(due, model.Conversion{Name: m.Name, Cluster: c.Cluster})
			}
		}
	}
	return due, nil
}

// lackingHere returns the first expand or offline migration of a service whose check finds work on this host, or "".
func (a *Agent) lackingHere(ctx context.Context, up *model.Upgrade, members map[string]model.Member,
	b model.ServiceBuild) (string, error) {
	job := model.ServiceJob{Package: up.Archive.Service, Service: b.Name, Image: b.Image}
	for _, m := range slices.Concat(up.Archive.MigrationsOf(model.Expand), up.Archive.MigrationsOf(model.Offline)) {
		if m.Service != b.Name {
			continue
		}
		v, err := a.asker(members).askCheck(ctx, newCheck(up, job, m.Name, b.Timeout, []string{a.Self.ID}))
		if err != nil {
			return "", err
		}
		if v == workToDo {
			return m.Name, nil
		}
	}
	return "", nil
}

// askData is the work of the effect rollout.AskData.
func (a *Agent) askData(ctx context.Context, t *agent.Task) error {
	up := t.Upgrade
	if t.ServiceData.Attempting(up.Archive) && !outage.Possible(up) {
		// No check is asked beside an attempt, which may take days. The jobs wait for it, and then ask every host.
		t.Outcome = rollout.PlanOutage(up, t.Members, true, nil)
		return nil
	}
	var expand []model.Migration
	for _, name := range rollout.Unfinished(up, model.Expand) {
		expand = append(expand, *up.Archive.Migration(name))
	}
	var due []model.Conversion
	expanding, err := a.askChecks(ctx, up, t.Members, expand, t.Announce)
	if err == nil && len(expanding) == 0 {
		due, err = a.askChecks(ctx, up, t.Members, up.Archive.MigrationsOf(model.Offline), t.Announce)
	}
	if err == nil && len(expanding) == 0 {
		err = a.checkObstacles(ctx, up, t.Members, due)
	}
	if separate, is := errors.AsType[separateError](err); is {
		err = step.Failure(separate.Error() + ": " + separateRemedy)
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

// checkObstacles returns a failure if a host has an obstacle to the run's outage. The start has looked for those too,
// but goes on without the answers that are slow.
func (a *Agent) checkObstacles(ctx context.Context, up *model.Upgrade, members map[string]model.Member, due []model.Conversion) error {
	planned := outage.Plan(up, members, due)
	if planned == nil {
		return nil
	}
	var limit time.Duration
	for _, b := range up.Archive.Services {
		limit = max(limit, b.Timeout)
	}
	found, unanswered := a.surveyOutage(ctx, planned, members, limit)
	if refusals := agent.Refusals(found, up.Options); len(refusals) > 0 {
		return step.Failure(strings.Join(refusals, "; "))
	}
	return unanswered
}

// announceLimit is how long an operator's request waits for the checks. A client gives up after 30 s, and the run asks
// them again with the manifest's timeout.
const announceLimit = 12 * time.Second

// outageFindings returns the outage that a run needs, if that is known, with its announcement and its obstacles. up has
// the rows of the coming start.
func (a *Agent) outageFindings(ctx context.Context, p ledger.Picture, up *model.Upgrade,
	o model.Options) (planned *model.Outage, found []model.Finding) {
	found = append(foreignHolds(p, up), continuationFindings(up)...)
	if !rollout.AsksData(up) {
		return nil, found
	}
	for _, m := range up.Archive.MigrationsOf(model.Offline) {
		if m.UndoReadsBackup && o.Backup == model.BackupNone {
			found = append(found, outageFinding(model.Hard, "the undo of "+m.Name+" needs the backup", "leave --no-backup out"))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, announceLimit)
	defer cancel()
	due, obstacle := a.askBeforeStart(ctx, up, p.Members)
	if obstacle != nil {
		return nil, append(found, *obstacle)
	}
	if len(due) == 0 && outage.MayBeRevert(up) {
		found = append(found, model.Finding{Name: model.FindingMigrations, Severity: model.Soft,
			What: outage.RevertDoubt(up.Outage), Remedy: toOldCode(up)})
	}
	if ids := outage.Outsiders(up, p.Members, due); len(ids) > 0 {
		return nil, append(found, outageFinding(model.Hard, rollout.OutsidersText(up, ids, p.Members),
			"include every host; remove one that is gone for good with `theseus system ha remove NAME`"))
	}
	if planned = outage.Plan(up, p.Members, due); planned != nil {
		found = append(found, announcement(up, planned, p.Members))
		obstacles, _ := a.surveyOutage(ctx, planned, p.Members, announceLimit) // checkObstacles asks again
		found = append(found, obstacles...)
	}
	return planned, found
}

// askBeforeStart returns the offline migrations that have work to do, or a finding that says why that is unknown. The
// checks of expand are asked beside them. If those are only slow, the run asks them again.
func (a *Agent) askBeforeStart(ctx context.Context, up *model.Upgrade,
	members map[string]model.Member) ([]model.Conversion, *model.Finding) {
	var expandErr error
	var asking sync.WaitGroup
	asking.Go(func() { _, expandErr = a.askChecks(ctx, up, members, up.Archive.MigrationsOf(model.Expand), nil) })
	due, offlineErr := a.askChecks(ctx, up, members, up.Archive.MigrationsOf(model.Offline), nil)
	asking.Wait()
	for _, err := range []error{expandErr, offlineErr} {
		if separate, is := errors.AsType[separateError](err); is {
			return nil, new(preflight.Hard(model.FindingMigrations, separate.Error(), separateRemedy))
		}
		if step.IsFailure(err) {
			return nil, new(outageFinding(model.Hard, err.Error(), "correct the command or the env file"))
		}
	}
	if offlineErr == nil {
		return due, nil
	}
	why := ledger.Brief(offlineErr)
	if ctx.Err() != nil {
		why = "the checks take longer than " + timetext.Span(announceLimit)
	}
	what := fmt.Sprintf("%s will be down if an offline migration has work to do, which is not known yet (%s)", up.Archive.Service, why)
	return nil, new(outageFinding(model.Advice, what, ""))
}

// surveyOutage returns the hosts' obstacles to an outage, and an error for those that do not answer in time.
func (a *Agent) surveyOutage(ctx context.Context, o *model.Outage, members map[string]model.Member,
	timeout time.Duration) (found []model.Finding, unanswered error) {
	var answers []dataAnswer
	for _, in := range outage.Stopping(o) {
		order := host.OutageOrder{Step: host.StepSurvey, Services: outage.Services(o)}
		q := dataQuestion{Service: in.Service, Image: in.Target, Order: order}
		answers = append(answers, dataAnswer{member: in.Member, dataQuestion: q})
	}
	a.asker(members).askAll(ctx, timeout, answers)
	for _, answer := range answers {
		if answer.err != nil {
			unanswered = fmt.Errorf("ask %s for obstacles to the outage: %w", members[answer.member].Name, answer.err)
		}
		if answer.Failure != "" {
			answer.Findings = append(answer.Findings, outageFinding(model.Hard, answer.Failure, ""))
		}
		if len(answer.Units) > 0 {
			what := "the outage of " + answer.Service + " also holds and stops " + natural.List(answer.Units, 20)
			answer.Findings = append(answer.Findings, outageFinding(model.Advice, what, ""))
		}
		for _, f := range answer.Findings {
			f.Member = members[answer.member].Name
			found = append(found, f)
		}
	}
	return found, unanswered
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

func toOldCode(up *model.Upgrade) string {
	return "to return to the old code, roll back instead: see `" + kind.Command(up, "why") + "`"
}

// continuationFindings describes the migrations of earlier runs that have begun.
func continuationFindings(up *model.Upgrade) (found []model.Finding) {
	if !up.Outage.Converted() {
		return nil
	}
	if !outage.MayBeRevert(up) { // which has a finding of its own, unless the checks find work
		found = append(found, model.Finding{Name: model.FindingMigrations, Severity: model.Advice,
			What: outage.Continuation(up.Outage), Remedy: toOldCode(up)})
	}
	for _, c := range up.Outage.Begun {
		if up.Archive.Migration(c.Name) == nil {
			found = append(found, model.Finding{Name: model.FindingMigrations, Severity: model.Soft,
				What:   "the migration " + c.Name + " may have changed the data, and this package does not declare it",
				Remedy: "stage a package that has this migration, or make sure that this version fits the data"})
		}
	}
	return found
}
