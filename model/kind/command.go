package kind

import (
	"cmp"

	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/model/target"
)

// Command returns the command line that applies a subcommand of `theseus system upgrade` to a run. Several runs without
// a package may be open, so those are named by ID.
func Command(up *model.Upgrade, verb string) string {
	if Of(up).HasPackage || up.Runs == 0 {
		return PackageCommand(target.Long(up.Archive), verb)
	}
	return CommandFor(up.ID, verb)
}

// PackageCommand is like Command for the package with a name from target.Long, which may be "".
func PackageCommand(name, verb string) string {
	if name == "" {
		return "theseus system upgrade " + verb
	}
	return "theseus system upgrade " + verb + " " + shellword.Quote(name)
}

// CommandFor is like Command for the run with an ID, or for the staged package if id is "".
func CommandFor(id, verb string) string {
	if id == "" {
		return PackageCommand("", verb)
	}
	renamed := map[string]string{"status": "show", "start": "resume", "unstage": "stop", "complete": "stop"}
	return "theseus run " + cmp.Or(renamed[verb], verb) + " " + target.Short(id)
}

// DiscardEffect describes the stop of a run that has no package and no current step.
const DiscardEffect = "end this run, and undo nothing"

// ChoicesOf returns the commands that the status of a run offers.
func ChoicesOf(up *model.Upgrade) spec.Choices {
	if k := Of(up); k.HasPackage {
		choices := k.Choices
		choices.Rollback.Command = Command(up, "rollback")
		choices.Complete.Command = Command(up, "complete")
		choices.Stop.Command = Command(up, "unstage")
		choices.Discard.Command = Command(up, "unstage")
		return choices
	}
	stop := Command(up, "unstage")
	return spec.Choices{
		Discard:  spec.Choice{Command: stop, Gloss: DiscardEffect},
		Stop:     spec.Offer(stop, "stop after the current step"),
		Complete: spec.Offer(stop, "complete it now"),
	}
}
