package report

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

type choice = spec.Choice

func offer(command, effect string) choice { return spec.Offer(command, effect) }

const unstageCommand = "theseus system upgrade unstage"

// offerOn returns the choice of a subcommand of `theseus system upgrade` for a run.
func offerOn(up *model.Upgrade, verb, effect string) choice {
	return offer(kind.Command(up, verb), effect)
}

func chooseForce(up *model.Upgrade) choice {
	return offer(kind.Command(up, "start")+force, "retry this build, which failed before")
}

func choosePause(up *model.Upgrade) choice {
	return offerOn(up, "pause", "pause after the current step")
}

// chooseLog returns the choice that shows the log of a job. args begin with its ID.
func chooseLog(args string) choice {
	return choice{Command: "theseus jobs log " + args, Gloss: "show its output"}
}

const givenUpEffect = "the run fails, and the host counts as down"

// giveUpChoices returns the way out of a turn that never expires. The host may be down in any step, and the record
// shows that only after rollout.ReturnLimit.
func giveUpChoices(p ledger.Picture, up *model.Upgrade) []choice {
	if kind.Dispatched(up) {
		return overdueChoices(p, up)
	}
	if !rollout.HoldsHost(up) {
		return nil
	}
	command := "theseus host give-up " + p.Members[up.Turn.Member].Name
	if up.Wait.Unanswered && Obstructed(up) != "" {
		return []choice{offer(command, givenUpEffect)}
	}
	return []choice{offer(command, "only if `theseus host list` shows that it does not answer, and it cannot return")}
}

func overdueChoices(p ledger.Picture, up *model.Upgrade) (choices []choice) {
	for _, row := range up.Members {
		if row.Overdue {
			choices = append(choices, offer("theseus host give-up "+p.Members[row.ID].Name, givenUpEffect))
		}
	}
	return choices
}

// stopRollbackChoices returns the choice that stops a rollback midway. It returns no choice if migrations may
// have been undone, because members would stay on a version that needs the migrated data.
func stopRollbackChoices(up *model.Upgrade) []choice {
	if slices.ContainsFunc(up.Archive.Migrations, func(m model.Migration) bool { return m.Undo }) {
		return nil
	}
	return []choice{kind.ChoicesOf(up).Stop}
}
