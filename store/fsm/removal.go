package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// haltForRemoval fails the begun turn of a member that is being removed, and keeps its failure beyond its row: the run's own
// work may have broken that host. An upgrade of theseusd goes on, because each of its members can revert itself.
func haltForRemoval(e entry, run *model.Upgrade, member string) error {
	b, err := behaviourIn(e.tx)
	if err != nil || !b.haltsOnRemoval || kind.Of(run).MovesCluster {
		return err
	}
	if run.Phase != model.PhaseRolling && run.Phase != model.PhaseFailed {
		return nil
	}
	m, _, err := get[model.Member](e.tx, bucketMembers, []byte(member))
	if err != nil {
		return err
	}
	if turn, row := run.TurnOf(member), run.Member(member); turn != nil && turn.Claimed && row != nil {
		reason := "it was removed from the cluster in the step " + string(row.Step)
		step := TurnStep{ID: run.ID, Member: member, Attempt: turn.Attempt, From: row.Step, To: model.StepFailed, Boot: row.Boot,
			Reason: reason, Note: m.Name + ": failed: " + reason}
		if err := stepTurn(e, step); err != nil {
			return err
		}
	}
	return changeUpgrade(e, run.ID, "", func(u *model.Upgrade) error {
		for _, row := range u.Members {
			failed := row.Step == model.StepFailed || row.Step == model.StepReverted
			if row.ID == member && failed {
				u.Lost = append(slices.Clip(u.Lost), m.Name+": "+row.Reason)
			}
		}
		return nil
	})
}
