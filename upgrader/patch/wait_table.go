package patch

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// waitRow says when a cause needs a person, and what that person is told. The words in capitals are placeholders; see facts.fill.
type waitRow struct {
	cause model.WaitCause
	find  func(facts) []wait // nil if the function of the row above finds this cause too
	after patience
	text  string
	// command must be safe to paste: it frees no suspect, removes no host, and drops no precaution of a schedule. All others are choices.
	command string
	onHost  bool // the commands are for root on the hosts
	choices []model.Choice
}

const undoTemplate = "theseus run undo ID"

func (r waitRow) offersUndo() bool {
	return r.command == undoTemplate || slices.ContainsFunc(r.choices, func(c model.Choice) bool { return c.Command == undoTemplate })
}

func undoCommand(run string) string { return "theseus run undo " + target.Short(run) }

// waitTable has the most urgent cause first. After a change, write the runbook with `go test -run TestRunbook -update`.
func waitTable() []waitRow {
	const (
		undo, show     = undoTemplate, "theseus run show ID"
		list, suspects = "theseus host list --on SELECTOR", "theseus host withhold"
		dryRun         = "theseus host patch --dry-run OPTIONS"
		failed         = "HOST has failed in RUN: WHY"
		stands         = "the bake of RUN waits for WHY"
		held, alerts   = "RUN waits for WHY", "theseus alerts list"
		approve        = "theseus run approve ID"
		unparted       = "it is unknown which of NAMES is at fault, so all are withheld"
		late           = "the security update of NAMES has missed two cycles of its schedule on HOSTS"
		leftOut        = late + ", because patches leave it out (WHY)"
		unscheduled    = "nothing patches HOSTS: the automatic updates there are taken over, and no schedule applies"
		newSchedule    = `theseus host schedule "Sun 02:00-05:00" --name hosts-CHECKSUM --on SELECTOR` // that name replaces no schedule
	)
	or := func(when, command string, more ...model.Choice) []model.Choice {
		return append([]model.Choice{{When: when, Command: command}}, more...)
	}
	remove := or("if it is gone for good", "theseus system ha remove HOST")
	exit := or("once that work is done", "theseus host maintenance exit HOST")
	takeBack := or("to take the patch back", undo)
	accept := or("to go on regardless", "theseus run resume ID --ignore alerts")
	cure := or("if a newer version cures it", "theseus host patch --only PACKAGE --ignore unhealthy")
	allowRest := or("if you know the bad one", "theseus host allow --run ID --except PACKAGE")
	return []waitRow{
		{cause: "lost", find: eachRow(stuckTurn), after: atOnce, command: "theseus host give-up HOST",
			text: "HOST has not returned from its turn: bring it back, and the run goes on; or end that turn, which withholds any updates"},
		{cause: "hung", after: afterDeadline, command: "sudo systemctl status theseus-patch", onHost: true,
			text: "HOST has been WHY for longer than the deadline of RUN: if a package's script hangs, end it, since Theseus never does"},
		{cause: "failed", find: eachRow(failedTurn), after: atOnce, text: failed, command: undo},
		{cause: "given-up", after: onceIll, text: failed, command: undo},
		{cause: "first-lost", after: onceIll, text: failed + "; start that host", command: list, choices: remove},
		{cause: "unrepaired", after: onceIll, command: "theseus run stop ID",
			text: failed + "; repair HOST, then resume that run; or stop it for good, and patching goes on without HOST"},
		{cause: "left-down", find: leftDown, after: atOnce, command: "theseus service show NAME",
			text: "NAMES has not been healthy on HOST since the run ID failed there: repair it", choices: or("to see that failure", show)},
		{cause: model.WaitNetwork, find: heldRuns, after: afterMinute, text: "WHY; repair that", command: show,
			choices: or("to accept that for all hosts", "theseus run resume ID --ignore network", takeBack...)},
		{cause: model.WaitLosses, after: afterMinute, text: "WHY; repair that", command: show,
			choices: or("to accept that for all hosts", "theseus run resume ID --ignore losses", takeBack...)},
		{cause: model.WaitWayBack, after: atOnce, command: "theseus run why ID",
			text: "RUN waits, because a way back that its plan showed is lost on HOSTS (HOST: WHY)",
			choices: or("to go on without it", "theseus run resume ID --ignore undo",
				or("to remove the cause and start again", "theseus run stop ID")...)},
		{cause: "bake-silent", after: afterDeadline, text: stands + "; start that host", command: list, choices: remove},
		{cause: "bake-stopped", after: afterDeadline, text: stands, command: "sudo systemctl start NAME", onHost: true,
			choices: or("if the patch has ended it", undo)},
		{cause: "bake-fault", after: afterDeadline, text: stands + "; repair that, or take the patch back", command: undo},
		{cause: "maintenance", after: afterMinute, text: "RUN waits for the maintenance of HOST", command: list, choices: exit},
		{cause: "maintenance-missed", after: atOnce, command: list, choices: exit,
			text: "RUN has ended without some hosts, and HOST is still in the maintenance that held them up"},
		{cause: "paused", after: atOnce, text: "RUN was paused by WHY", command: "theseus run resume ID",
			choices: or("to end it instead", "theseus run stop ID")},
		{cause: model.WaitApproval, after: atOnce, text: "RUN has passed its bake, and HOSTS must wait for an approval", command: approve + " --dry-run",
			choices: or("to approve that list", approve, or("to refuse one update first", "theseus host withhold PACKAGE --reason TEXT")...)},
		{cause: "staged", after: after(time.Minute), text: "RUN is staged, and nobody has started it", command: "theseus run why ID"},
		{cause: model.WaitAlertRepeated, find: alertWaits, after: atOnce, text: held, command: alerts, choices: append(takeBack, accept...)},
		{cause: "alert-bake", after: afterDeadline, text: held, command: alerts, choices: append(takeBack, accept...)},
		{cause: model.WaitAlert, after: afterDeadline, text: held, command: alerts, choices: accept},
		{cause: model.WaitAlertsUnknown, after: afterDeadline, text: held, command: "theseus alerts test NAME", choices: accept},
		{cause: "alerts-silent", after: after(rollout.DefaultDeadline), text: "no turn can begin on HOSTS without WHY",
			command: "theseus alerts test NAME"},

		{cause: "shared-address", find: sharedAddresses, after: atOnce, command: list,
			text: "the floating address NAME is on HOSTS at once: " + sharedRepair + "; if that is intended, " + sharedIntent},
		{cause: "relapsed", find: illServices, after: atOnce, command: undo, choices: cure,
			text: "NAMES is not healthy on HOSTS after RUN: repair it, or take the patch back"},
		{cause: "unhealthy", after: atOnce, command: "theseus service show NAME", choices: cure,
			text: "NAMES is not healthy on HOST, so its schedule cannot patch that host; no run is known to be the cause: start or repair it"},
		{cause: model.WaitIllFirst, find: refusedSchedules, after: atOnce, command: undo,
			text: "NAMES is not healthy on HOSTS after an unfinished patch: repair it, or take the patch back"},
		{cause: model.WaitRefused, after: inSecondWindow, command: dryRun,
			text: "NAME has missed a window, and still cannot patch: WHY; remove that cause, and check with a dry run"},
		{cause: "suspects", find: unpartedSuspects, after: atOnce, text: unparted, command: suspects, choices: allowRest},
		{cause: "suspect-kernel", after: atOnce, text: unparted, command: suspects,
			choices: or("if a host did not return from its reboot", "theseus host allow --run ID --except BOOTED", allowRest...)},
		{cause: "suspect-left", after: atOnce, command: suspects,
			text: "NAMES is still withheld as a suspect of RUN, although WHY",
			choices: or("if the fault had another cause", "theseus host allow --run ID",
				or("if this version is bad", "theseus host withhold VERSION --reason suspect")...)},
		{cause: "unproven", find: unprovenUpdates, after: afterCycles(1), command: "theseus host updates NAME",
			text: "the update of NAMES has waited a whole cycle, because it has not run on HOSTS (WHY): let that host run it",
			choices: or("if it differs on purpose", "theseus host schedule SCHEDULE OPTIONS",
				or("if no host is to get it", "theseus host withhold VERSION --reason unproven")...)},
		{cause: "security-unavailable", find: unavailableFixes, after: afterCycles(1), command: "theseus host updates NAME",
			text: "the proven security update VERSION cannot reach HOSTS, because a withheld version has replaced it: install it by hand"},
		{cause: model.WaitSettings, find: reportedWaits, after: atOnce, command: "sudoedit " + system.ConfigFile, onHost: true,
			text: "HOSTS cannot be patched until its settings are corrected (HOST: WHY)"},
		{cause: model.WaitUnlisted, after: afterCycles(1), text: "HOSTS cannot tell which updates it lacks (HOST: WHY)", command: list},
		{cause: "source", after: atOnce, command: dryRun + " --on SELECTOR",
			text: "HOSTS cannot read a source of packages, which needs a repair and then a refresh (HOST: WHY)"},
		{cause: "security", after: afterCycles(2), text: late, command: "theseus host patch --yes OPTIONS"},
		{cause: "security-paused", after: afterCycles(2), text: late + ", because RUN is paused", command: "theseus run resume ID"},
		{cause: "security-withheld", after: afterCycles(2), text: late + ", because it is withheld (WHY)", command: suspects,
			choices: or("if that version is good after all", "theseus host allow VERSION")},
		{cause: "security-held", after: afterCycles(2), text: leftOut, command: "sudo apt-mark unhold NAME", onHost: true},
		{cause: "security-excluded", after: afterCycles(2), text: leftOut, command: "sudoedit " + system.ConfigFile, onHost: true},
		{cause: "security-locked", after: afterCycles(2), text: leftOut + "; lift dnf's exclusion or version lock", onHost: true,
			command: "sudo grep -rE 'exclude|NAME' /etc/dnf /etc/yum.repos.d"},
		{cause: "security-foreign", after: afterCycles(2), text: leftOut + "; remove that source, or pin the package", onHost: true,
			command: "apt-cache policy NAME"},
		{cause: "security-left-out", after: afterCycles(2), text: leftOut, command: "apt-get install --simulate VERSION", onHost: true,
			choices: or("to install it without a bake, in a maintenance", "sudo apt-get install VERSION")},
		{cause: "down", after: afterCycles(2), command: list, choices: remove,
			text: "HOST has been down for two cycles of its schedule: start it"},
		{cause: "no-schedule", after: atOnce, text: unscheduled, command: newSchedule},
		{cause: "unscheduled", after: atOnce, text: unscheduled + "; check its labels, and --on and --exclude",
			command: "theseus host schedule", choices: or("to patch it without first hosts", newSchedule)},
		{cause: "foreign-restart", after: atOnce, command: pkgmgr.TakeoverCommand, onHost: true,
			text: "NAME was restarted on HOST while another tool updated WHY: make such updates in a maintenance, and take the host over"},

		{cause: model.WaitBlackout, find: blackoutWaits, after: never, text: "HOSTS must wait for WHY"},
		{cause: "working", find: nextSteps, text: "NAME ID waits for WHY"},
		{cause: "baking", text: "NAME ID bakes, and reaches the other hosts at TIME"},
		{cause: "baking-for-approval", text: "NAME ID bakes, and reaches the other hosts at TIME if it is approved by then"},
		{cause: "window", text: "NAME ID goes on at TIME"},
		{cause: model.WaitEarlierRun, text: "NAME waits: WHY"},
		{cause: "retry", text: "NAME tries again at TIME, after this refusal: WHY"},
		{cause: "opening", text: "NAME starts a patch at TIME"},
	}
}
