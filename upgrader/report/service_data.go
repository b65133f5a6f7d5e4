package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file describes the migrations of services that are unfinished, or whose host is silent.

// OwedText describes an owed migration.
func OwedText(o model.OwedMigration) string {
	text := fmt.Sprintf("the migration %s of %s %s is unfinished", o.Name, o.Service, o.Version)
	if o.Cluster != "" {
		text += " in the cluster " + o.Cluster
	}
	return text
}

// serviceDataIssues returns a finding for each silent attempt, and for each migration that no upgrade is about to run.
func serviceDataIssues(p ledger.Picture) (all []model.Finding) {
	add := func(what, remedy string) {
		all = append(all, model.Finding{Name: model.FindingMigrations, What: what, Remedy: remedy})
	}
	for _, a := range p.ServiceData.Attempts {
		if a.Silent != "" {
			add(silentAttemptText(a), "bring it back; or switch it off, and run `theseus host give-up "+a.Host+"`")
		}
	}
	all = append(all, outageIssues(p)...)
	for _, o := range p.ServiceData.Owed {
		if remedy := owedRemedy(p, o); remedy != "" {
			add(OwedText(o), remedy)
		}
	}
	for _, up := range p.Runs {
		left := rollout.Unfinished(up, model.Contract)
		if !up.OfServices() || !up.Completed || up.Job != "" || len(left) == 0 {
			continue
		}
		if late := Behind(p, up); late != "" {
			add(fmt.Sprintf("the migration %s of %s waits for %s", strings.Join(left, ", "), up.Archive.Title(), late),
				"it runs when every host has the new version")
		}
	}
	return all
}

// owedRemedy returns the next step for an owed migration, or "" if it needs none.
func owedRemedy(p ledger.Picture, o model.OwedMigration) string {
	if o.Phase == model.Offline && slices.ContainsFunc(p.Outages(), func(left model.Outage) bool { return left.BarsRollback() }) {
		return "" // outageIssues names it
	}
	for _, up := range p.Runs {
		forward := up.Status() == "working" || up.Status() == "finished"
		pending := !rollout.IsMigrated(up, o.Name) && !rollout.IsDeferred(up, o.Name)
		if forward && pending && service.ContinuesOwed(up.Archive, o) && !jobFailed(p, o.Name) {
			return ""
		}
	}
	job := model.ServiceJob{Service: o.Service, Image: o.Image}
	for _, a := range p.ServiceData.Attempts {
		if a.Service == o.Service && a.Name == o.Name {
			return "it runs on " + a.Host + ": follow it with `theseus jobs log " + a.Job + " --follow`"
		}
	}
	adopted := false
	for _, m := range p.Members {
		adopted = adopted || m.Instance(o.Service) != nil
	}
	switch {
	case !adopted:
		return ""
	case len(service.Lagging(job, o.Cluster, p.Members)) > 0:
		return "it stays so until you upgrade " + service.DataPlace(o.Service, o.Cluster) + " with a package that has this migration"
	}
	return "run it with `theseus jobs run " + o.Name + "`"
}

func silentAttemptText(a model.Attempt) string {
	return fmt.Sprintf("the migration %s may still run on %s, which cannot report on it (%s)", a.Name, a.Host, a.Silent)
}

// attemptWait completes the wait for the job of a service's migration, which has not failed.
func attemptWait(p ledger.Picture, up *model.Upgrade, w *view.WaitingFor, back []choice) {
	j := p.JobOf(up)
	w.Options = append([]choice{spec.Wait, chooseLog(j.ID + " --follow")}, back...)
	a := p.ServiceData.Barring(*j.OfService())
	switch {
	case a == nil:
	case a.Silent != "":
		w.Await(view.Operator, silentAttemptText(*a))
		w.Since, w.Why = j.Migration.Told, silentAttemptText(*a)
		w.Options = append([]choice{
			spec.Advise("bring " + a.Host + " back: the upgrade then continues, unless a restart has ended the migration"),
			offer("theseus host give-up "+a.Host, "only if that host is switched off")}, back...)
	case a.Job != j.ID:
		w.Subject = fmt.Sprintf("the end of the earlier job %s on %s; then for %s", a.Job, a.Host, w.Subject)
		w.Options = append(w.Options, offer("theseus jobs cancel "+a.Job, "kills it"))
	default:
		w.Subject += ", on " + a.Host
	}
}
