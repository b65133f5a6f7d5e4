package kind

import (
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
)

func (ServiceAnswers) Subject(a model.Archive, from, to string) string {
	if a.Return {
		return "the return of " + a.Service + " from " + from + " to " + to
	}
	return "the upgrade of " + a.Service + " from " + from + " to " + to
}

func (ServiceAnswers) Change(a model.Archive, _, from, to string) string {
	return a.Service + " " + from + " -> " + to
}

func (ServiceAnswers) Start(a model.Archive) string {
	if len(a.MigrationsOf(model.Offline)) > 0 {
		return "every host checks " + a.Title() + " first; if an offline migration has work to do, the service will be down " +
			"on all hosts meanwhile, and otherwise it restarts on one host at a time"
	}
	return "every host checks " + a.Title() + " first, then the service restarts on one host at a time, its leader last"
}

func (ServiceAnswers) Complete(a model.Archive) string {
	return "the " + serviceTitle(a) + " cannot be rolled back any more"
}

func (ServiceAnswers) Step(up *model.Upgrade, row model.Progress, u spec.Unit) string {
	switch row.Step {
	case model.StepWaiting:
		return "prepares to restart " + row.Service
	case model.StepReverting:
		return "prepares to revert " + row.Service
	case model.StepDraining:
		return "drains " + row.Service
	case model.StepLeaving:
		return "restarts " + row.Service + " on " + spec.TurnVersion(up, row)
	case model.StepProbation:
		return "runs " + row.Service + " " + model.VersionLabel(u.Version, u.DebVersion) + " on probation"
	}
	return "has claimed its turn"
}

func (ServiceAnswers) Turn(up *model.Upgrade, row model.Progress, host string) string {
	switch row.Step {
	case model.StepProbation:
		return fmt.Sprintf("%s to stay healthy on %s for %s", row.Service, host, timetext.Span(up.Options.Probation))
	case model.StepDraining:
		return fmt.Sprintf("%s to be drained on %s, and to hand over if it leads, %s", row.Service, host, TimeoutText(up, row))
	case model.StepLeaving:
		return fmt.Sprintf("%s to stop on %s, and %s to start and be healthy, %s", row.Service, host, spec.TurnVersion(up, row), TimeoutText(up, row))
	}
	return fmt.Sprintf("%s to be ready to stop on %s", row.Service, host)
}

// TimeoutText describes the manifest's timeout, which ends a step long before the turn's deadline does.
func TimeoutText(up *model.Upgrade, row model.Progress) string {
	return timetext.Span(up.Archive.Build(row.Service).Timeout) + " at most for each command"
}

func (ServiceAnswers) NextTurn(*model.Upgrade) string {
	return "every instance to be healthy before the next one restarts"
}

func (ServiceAnswers) Finished(up *model.Upgrade, _ map[string]model.Member, but []string) string {
	return spec.EveryHost(but) + " runs " + up.Archive.Title()
}

func (ServiceAnswers) Completed(a model.Archive, _ string) string { return a.Title() }

func (ServiceAnswers) AddToReceipt(up *model.Upgrade, r *model.Receipt) {
	for _, m := range up.Archive.Migrations {
		if slices.Contains(up.Migrated, m.Name) {
			r.Migrated = append(r.Migrated, m.Name)
		} else {
			r.Unmigrated = append(r.Unmigrated, m.Name)
		}
	}
}

func (ServiceAnswers) Reverted(row model.Progress, host, from, to string) string {
	return row.Service + " on " + host + " was reverted from " + from + " to " + to
}
