// Package self defines the kind of run that upgrades theseusd.
package self

import (
	"fmt"
	"strings"

	"github.com/theseusd/theseus/internal/kind/spec"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// ChooseRollback is the rollback command that a status offers.
const ChooseRollback = "theseus system upgrade rollback: every member is reverted to its previous binary"

// Kind is an upgrade of theseusd.
var Kind = spec.Kind{
	ID:     "upgrade",
	Traits: spec.Traits{RestartsMember: true, MovesCluster: true, HasPackage: true, CanRevert: true},
	Unit: func(up *model.Upgrade, _ model.Progress, m model.Member) spec.Unit {
		return spec.Unit{Version: m.Version, Image: m.Image, Target: up.Archive.Images[m.Platform], Arrived: up.Archive.RunsOn(m)}
	},
	Words: spec.Words{
		Name:    func(a model.Archive) string { return "the upgrade to " + a.Title() },
		Subject: func(_ model.Archive, from, to string) string { return "the upgrade from " + from + " to " + to },
		Change:  func(_ model.Archive, cluster, _, to string) string { return cluster + " -> " + to },
		Finished: func(up *model.Upgrade, _ map[string]model.Member, but []string) string {
			if len(but) == 0 {
				return "every member runs " + up.Archive.Version
			}
			return "every member but " + strings.Join(but, ", ") + " runs " + up.Archive.Version
		},
		Completed: func(a model.Archive, cluster string) string { return "cluster version " + cluster + " -> " + a.Version },
		Reverted: func(_ model.Progress, host, from, to string) string {
			return host + " was reverted from " + from + " to " + to
		},
		Step: step, Turn: turn, NextTurn: nextTurn, Verification: verification,
		Check: "the trial run", Checks: "all trial runs",
		Start: func(a model.Archive) string {
			return "every member tests " + a.Version + " first, then they are upgraded one at a time, the leader last"
		},
		Complete: func(a model.Archive) string {
			return "the cluster version moves to " + a.Version + ", and the upgrade cannot be rolled back any more"
		},
		Rollback:        "every member is reverted to its previous binary, one at a time",
		AfterCompletion: "stage a newer release, or restore a backup into a new cluster",
		Choices: spec.Choices{
			Rollback: ChooseRollback,
			Complete: "theseus system upgrade complete: the cluster version moves, and it cannot be rolled back any more",
			Stop:     "theseus system upgrade unstage: stop after the current step; every member stays on the version that it runs",
			Discard:  "theseus system upgrade unstage, then stage another build",
		},
	},
}

func step(_ *model.Upgrade, row model.Progress, u spec.Unit) string {
	return map[model.Step]string{
		model.StepWaiting:   "prepares to swap its binary",
		model.StepReverting: "prepares to revert to its previous binary",
		model.StepClaimed:   "has claimed its turn",
		model.StepDraining:  "drains: clients are asked to reconnect",
		model.StepLeaving:   "swaps its binary, restarts and rejoins",
		model.StepProbation: "runs " + u.Version + " on probation",
	}[row.Step]
}

func turn(up *model.Upgrade, row model.Progress, host string) string {
	if row.Step == model.StepProbation {
		return fmt.Sprintf("%s to stay healthy for %s", host, timetext.Span(up.Options.Probation))
	}
	return fmt.Sprintf("%s to be back on %s, %s at most", host, spec.TurnVersion(up, row), timetext.Span(up.Options.Deadline))
}

func nextTurn(up *model.Upgrade) string {
	end := model.StepDone
	if up.Phase == model.PhaseReverting {
		end = model.StepReverted
	}
	return "every other member to be up before the next one restarts, or leadership to move to one that is " + string(end)
}

func verification(pending, limit string) string {
	if pending == "" {
		return "the leader to continue: every member passed the write and read test"
	}
	return "a write and read test through " + pending + limit
}
