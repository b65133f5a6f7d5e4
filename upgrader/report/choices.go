package report

import (
	"slices"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/self"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The operator's choices, as commands.
const (
	chooseStart   = "theseus system upgrade start: continue where it stopped, once `theseus system upgrade check` finds no problems"
	chooseAgain   = "theseus system upgrade start: upgrade to the new version again"
	ChooseForce   = "theseus system upgrade start --force: retry this build, which failed before"
	ChoosePause   = "theseus system upgrade pause: pause after the current step"
	ChooseResume  = "theseus system upgrade resume"
	ChooseBack    = self.ChooseRollback
	chooseUnstage = "theseus system upgrade unstage"
)

// giveUpChoices returns the way out of a turn that never expires. The host may be down in any step, and the record
// shows that only after rollout.ReturnLimit.
func giveUpChoices(p ledger.Picture) []string {
	up := p.Upgrade
	if kind.Dispatched(up) {
		return overdueChoices(p)
	}
	if !rollout.HoldsHost(up) {
		return nil
	}
	command := "theseus host give-up " + p.Members[up.Turn.Member].Name
	if up.Wait.Unanswered && Obstructed(up) != "" {
		return []string{command + ": the run fails, and the host counts as down"}
	}
	return []string{command + ": only if `theseus host list` shows that it does not answer, and it cannot return"}
}

func overdueChoices(p ledger.Picture) (choices []string) {
	for _, row := range p.Upgrade.Members {
		if row.Overdue {
			choices = append(choices, "theseus host give-up "+p.Members[row.ID].Name+": the run fails, and the host counts as down")
		}
	}
	return choices
}

// stopRollbackChoices returns the choice that stops a rollback midway. It returns no choice if migrations may
// have been undone, because members would stay on a version that needs the migrated data.
func stopRollbackChoices(up *model.Upgrade) []string {
	if slices.ContainsFunc(up.Archive.Migrations, func(m model.Migration) bool { return m.Undo }) {
		return nil
	}
	return []string{kind.ChoicesOf(up).Stop}
}
