package kind

import (
	"fmt"
	"strings"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
)

// This file defines the kind of run that upgrades theseusd.

// Self is an upgrade of theseusd.
var Self = spec.Kind{
	ID:      "upgrade",
	Traits:  spec.Traits{RestartsMember: true, MovesCluster: true, HasPackage: true, CanRevert: true},
	Answers: selfAnswers{spec.Basic{Title: UpgradeTitle}},
	Phrases: spec.Phrases{
		Check: "the trial run", OwnCheck: "its trial run", Checks: "all trial runs",
		Rollback:        "every member is reverted to its previous binary, the leader last",
		AfterCompletion: "stage a newer release, or restore a backup into a new cluster",
		Choices: spec.Choices{
			Rollback: spec.Offer("theseus system upgrade rollback", "every member is reverted to its previous binary"),
			Complete: spec.Offer("theseus system upgrade complete", "make it permanent now; that cannot be undone"),
			Stop: spec.Offer("theseus system upgrade unstage",
				"stop after the current step; every member stays on the version that it runs"),
			Discard: spec.Offer("theseus system upgrade unstage", "delete this package, so that another can be staged"),
		},
	},
}

// UpgradeTitle names an upgrade, without an article.
func UpgradeTitle(a model.Archive) string { return "upgrade to " + a.Title() }

type selfAnswers struct{ spec.Basic }

func (selfAnswers) Unit(up *model.Upgrade, _ model.Progress, m model.Member) spec.Unit {
	return spec.Unit{Version: m.Version, Image: m.Image, Target: up.Archive.Images[m.Platform], Arrived: up.Archive.RunsOn(m)}
}

func (selfAnswers) Refuses(_ model.Archive, members map[string]model.Member, option, _ string) (why, remedy string) {
	if option == model.OptionMaxUnavailable && countObservers(members) < 2 {
		return "only observers restart together, and the cluster has fewer than two", "leave it out"
	}
	return "", ""
}

func countObservers(members map[string]model.Member) (n int) {
	for _, m := range members {
		if m.Observer {
			n++
		}
	}
	return n
}

func (selfAnswers) Work(model.Archive) string { return "theseusd" }

// Reserves holds until all members are settled on one version.
func (selfAnswers) Reserves(up *model.Upgrade, _ string) bool { return up.Back != model.BackDone }

func (selfAnswers) Subject(_ model.Archive, from, to string) string {
	return "the upgrade from " + from + " to " + to
}

func (selfAnswers) Change(_ model.Archive, cluster, _, to string) string {
	return cluster + " -> " + to
}

func (selfAnswers) Start(a model.Archive) string {
	return "every member tests " + a.Version + " first, then they are upgraded one at a time, the leader last"
}

func (selfAnswers) Complete(a model.Archive) string {
	return "the cluster version moves to " + a.Version + ", and the upgrade cannot be rolled back any more"
}

func (selfAnswers) Finished(up *model.Upgrade, _ map[string]model.Member, but []string) string {
	if len(but) == 0 {
		return "every member runs " + up.Archive.Version
	}
	return "every member but " + strings.Join(but, ", ") + " runs " + up.Archive.Version
}

func (selfAnswers) Completed(a model.Archive, cluster string) string {
	return "cluster version " + cluster + " -> " + a.Version
}

func (selfAnswers) Step(_ *model.Upgrade, row model.Progress, u spec.Unit) string {
	return map[model.Step]string{
		model.StepWaiting:   "prepares to swap its binary",
		model.StepReverting: "prepares to revert to its previous binary",
		model.StepClaimed:   "has claimed its turn",
		model.StepDraining:  "drains: clients are asked to reconnect",
		model.StepLeaving:   "swaps its binary, restarts and rejoins",
		model.StepProbation: "runs " + u.Version + " on probation",
	}[row.Step]
}

func (selfAnswers) Turn(up *model.Upgrade, row model.Progress, host string) string {
	if row.Step == model.StepProbation {
		return fmt.Sprintf("%s to stay healthy for %s", host, timetext.Span(up.Options.Probation))
	}
	return fmt.Sprintf("%s to be back on %s, %s at most", host, spec.TurnVersion(up, row), timetext.Span(up.Options.Deadline))
}

func (selfAnswers) NextTurn(up *model.Upgrade) string {
	end := model.StepDone
	if up.Phase == model.PhaseReverting {
		end = model.StepReverted
	}
	return "every other member to be up before the next one restarts, or leadership to move to one that is " + string(end)
}

func (selfAnswers) Verification(pending, limit string) string {
	if pending == "" {
		return "the leader to continue: every member passed the write and read test"
	}
	return "a write and read test through " + pending + limit
}
