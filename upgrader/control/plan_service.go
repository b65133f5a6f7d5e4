package control

import (
	"fmt"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// ofServices returns the plan for the service upgrade on record, with one hop per service.
func ofServices(up *model.Upgrade, past []model.Upgrade) model.Plan {
	plan := model.Plan{Service: up.Archive.Service, From: up.From, To: up.Archive.Version, Hops: []model.Hop{},
		Steps: []model.PlanStep{{Step: string(model.PhaseChecking), What: "every host unpacks and checks the package, with nothing stopped"}}}
	plan.FromLabel, plan.ToLabel = service.Labels(up)
	plan.Steps = append(plan.Steps, migrationSteps(up, model.Expand, "before the first host")...)
	if names := rollout.Unfinished(up, model.Offline); len(names) > 0 {
		what := fmt.Sprintf("offline, unless its checks pass: %s stops on all hosts, for the backup and %s; one host starts, then all others",
			up.Archive.Service, strings.Join(names, ", "))
		plan.Steps = append(plan.Steps, model.PlanStep{Step: string(model.PhaseMigrating), What: what})
		plan.Warn = append(plan.Warn, up.Archive.Service+" will be down if an offline migration has work to do, and otherwise rolls as below: "+
			"`theseus system upgrade check` tells which")
	}
	for _, b := range up.Archive.Services {
		part := service.PassOf(up, b.Name)
		var hosts []string
		for _, row := range part.Members {
			hosts = append(hosts, row.ID)
		}
		if len(hosts) == 0 {
			continue
		}
		what := fmt.Sprintf("%s restarts on %s, one at a time", b.Name, model.Counted(len(hosts), "host"))
		turns := hosts
		if limit := service.MaxUnavailable(up, b.Name); limit > 1 {
			what = fmt.Sprintf("%s restarts on %s: one first, then waves of up to %d", b.Name, model.Counted(len(hosts), "host"), limit)
			turns = turns[:1+(len(hosts)-1+limit-1)/limit] // count one turn per wave
		}
		if service.HasCommand(up, b.Name, manifest.Leader) {
			what += ", the leader last"
			if !service.HasCommand(up, b.Name, manifest.HandOver) {
				plan.Warn = append(plan.Warn, "the leader of "+b.Name+" is restarted without a hand-over: its clients lose their connections")
			}
		}
		if point := rollout.PointText(up, b.Name); point != "" {
			plan.Warn = append(plan.Warn, point+service.SoakText(up))
		}
		if service.Finalizes(up, b.Name) {
			plan.Warn = append(plan.Warn, service.FinalizeText(up, b.Name))
		}
		plan.Hops = append(plan.Hops, model.Hop{From: part.From, To: b.Version, Rule: "manifest", Reason: what, Known: fromStaged, Backup: service.HasCommand(up, b.Name, manifest.Backup)})
		takes := report.PassTime(past, b.Name, turns, DefaultOptions().Probation)
		plan.Steps = append(plan.Steps, model.PlanStep{Step: string(model.PhaseRolling), What: what, Takes: formatEstimate(takes)})
	}
	plan.Steps = append(plan.Steps, migrationSteps(up, model.Migrate, "when every host has the new version")...)
	plan.Steps = append(plan.Steps, migrationSteps(up, model.Contract, "after the completion")...)
	return plan
}

// migrationSteps returns the step for the pending migrations of one phase, if there are any.
func migrationSteps(up *model.Upgrade, phase model.MigrationPhase, when string) []model.PlanStep {
	names := rollout.Unfinished(up, phase)
	if len(names) == 0 {
		return nil
	}
	what := fmt.Sprintf("%s, %s, while the service serves: %s", phase, when, strings.Join(names, ", "))
	return []model.PlanStep{{Step: string(model.PhaseMigrating), What: what}}
}
