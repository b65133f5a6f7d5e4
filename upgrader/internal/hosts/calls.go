package hosts

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/internal/estate/lease"
	"github.com/theseusd/theseus/internal/estate/withheld"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/hosts/baseline"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Calls returns the reasons why patching needs a person, the most urgent first. It reads only the records.
func (s *Service) Calls(now time.Time) (calls []model.OperatorCall, err error) {
	p, err := s.ledger().Look()
	if err != nil {
		return nil, err
	}
	troubles, err := fsm.Read(s.Records, (*fsm.View).Troubles)
	if err != nil {
		return nil, err
	}
	ill := illInstances(p, troubles)
	for _, up := range p.Runs() {
		if hostrun.Is(up) {
			calls = slices.Concat(calls, lostHosts(p, up), illHost(p, up, now), standingBake(p, up, now), heldByLosses(up),
				illAfterTurn(up, ill))
		}
	}
	schedules, err := s.readSchedules()
	if err != nil {
		return nil, err
	}
	for _, status := range schedules {
		progress, err := s.progressOf(status.Name)
		if err != nil {
			return nil, err
		}
		found, err := s.illFirstHost(p, status, troubles)
		if err != nil {
			return nil, err
		}
		if found == nil {
			found = stalledSchedule(p, status, progress, now)
		}
		calls = append(calls, found...)
	}
	if len(calls) == 0 { // those above say more about an ill host
		if calls, err = s.illScheduledHost(p, schedules, ill); err != nil {
			return nil, err
		}
	}
	more, err := s.unpartedSuspects(p, schedules, now)
	if err != nil {
		return nil, err
	}
	ofHosts, err := s.callsOfHosts(now)
	return slices.Concat(calls, more, ofHosts), err
}

func undoCommand(run string) string { return "theseus run undo " + target.Short(run) }

// lostHosts returns a call for each host that has not returned from its turn.
func lostHosts(p ledger.Picture, up *model.Upgrade) (calls []model.OperatorCall) {
	choice := "bring it back, and the run goes on; or end that turn"
	if hostrun.Updates(up) {
		choice += ", which withholds its updates"
	}
	for _, turn := range up.Turns() {
		silent := !kind.Dispatched(up) && up.Wait.Unanswered && up.Wait.Passed >= rollout.ReturnLimit(up.Options)
		if name := p.Members[turn.Member].Name; up.Member(turn.Member).Overdue || turn.Claimed && silent {
			calls = append(calls, model.OperatorCall{Key: "lost/" + turn.Member, Run: up.ID, Command: "theseus host give-up " + name,
				Cause: name + " has not returned from its turn: " + choice})
		}
	}
	return calls
}

// repairGrace is how long a failed host may take to report that it is healthy.
const repairGrace = 30 * time.Second

// lostInReboot reports whether a host's turn was given up in its reboot, and it has not returned since.
func lostInReboot(p ledger.Picture, row model.Progress) bool {
	return row.Host != nil && row.Host.Stage == model.HostRebooting && p.Members[row.ID].Boot == row.Boot
}

// needsRepair reports whether a failed host holds its schedule up. One that is lost in its reboot does not, unless it is a first
// host: its whole patch is withheld, so it counts like any host that is down.
func needsRepair(p ledger.Picture, up *model.Upgrade, row model.Progress) bool {
	merelyDown := lostInReboot(p, row) && !slices.Contains(up.Options.First, row.ID) && p.Cluster.Level >= fsm.IdentityLevel
	return hostrun.Kind.LeftIll(row) && !merelyDown
}

// illHost returns a call if a failed run has left a host ill.
func illHost(p ledger.Picture, up *model.Upgrade, now time.Time) []model.OperatorCall {
	i := slices.IndexFunc(up.Members, func(row model.Progress) bool { return needsRepair(p, up, row) })
	if i < 0 || up.Phase != model.PhaseFailed {
		return nil
	}
	row := up.Members[i]
	name := p.Members[row.ID].Name
	call := model.OperatorCall{Key: "ill/" + up.ID, Run: up.ID, Command: undoCommand(up.ID),
		Cause: name + " has failed in " + lease.Title(up) + ": " + withheld.Reason(row.Reason)}
	givenUp := row.Host != nil && row.Host.Stage != ""
	returned := p.Members[row.ID].Boot != row.Boot
	undoable := hostrun.UndoWouldHelp(up, row)
	switch {
	case undoable && !givenUp:
		return []model.OperatorCall{call}
	case now.Sub(timetext.Stored(up.Ended)) < repairGrace:
		return nil
	case undoable && returned:
		return []model.OperatorCall{call}
	case lostInReboot(p, row) && slices.Contains(up.Options.First, row.ID):
		call.Cause += startOrRemove // no patch starts while a first host is off
		call.Command = "theseus system ha remove " + name
		return []model.OperatorCall{call}
	}
	call.Cause += "; patching goes on once " + name + " is repaired, or without it once that run is stopped"
	call.Command = kind.Command(up, "unstage")
	return []model.OperatorCall{call}
}

// lossGrace is how long a lost route, rule or container may take to return.
const lossGrace = time.Minute

// acceptedBy has the name for --ignore that ends a wait.
var acceptedBy = map[model.BakeCause]string{model.BakeNetwork: model.IgnoreNetwork, model.BakeLosses: model.IgnoreLosses}

// plainUnit matches the names of units that need no quotes in a command.
var plainUnit = regexp.MustCompile(`^\w[\w@:.-]*$`)

// standingBake returns a call if the clock of a bake has stood for too long.
func standingBake(p ledger.Picture, up *model.Upgrade, now time.Time) []model.OperatorCall {
	if !dispatch.Baking(up) || up.Bake == nil || up.Bake.Wait == nil {
		return nil
	}
	wait, limit := up.Bake.Wait, up.Options.Deadline
	name := p.Members[wait.Member].Name
	call := model.OperatorCall{Key: "bake/" + up.ID, Run: up.ID, Cause: "the bake of " + lease.Title(up) + " waits for " + wait.Why}
	switch {
	case acceptedBy[wait.Cause] != "":
		limit = min(limit, lossGrace)
		call.Cause += acceptOrUndo
		call.Command = acceptCommand(up, acceptedBy[wait.Cause])
	case p.MaintenanceOf(wait.Member) != nil:
		call.Command = "theseus host maintenance exit " + name
	case wait.Cause == model.BakeSilent:
		call.Cause += startOrRemove
		call.Command = "theseus system ha remove " + name
	case plainUnit.MatchString(wait.Unit):
		call.On = name
		call.Command = "sudo systemctl start " + wait.Unit
	default:
		call.Cause += "; repair that, or take the patch back"
		call.Command = undoCommand(up.ID)
	}
	if now.Sub(timetext.Stored(wait.Since)) < limit {
		return nil
	}
	return []model.OperatorCall{call}
}

// heldByLosses returns a call if a run without a bake waits, or has failed, because its first host has lasting losses.
func heldByLosses(up *model.Upgrade) []model.OperatorCall {
	if up.Phase == model.PhaseFinished {
		return nil
	}
	reasons := []string{up.Wait.Why}
	for _, row := range up.Members {
		reasons = append(reasons, row.Waits, row.Reason)
	}
	for _, why := range reasons {
		if losses, name := baseline.HeldBy(why); name != "" && !up.Options.Accepts(name) {
			return []model.OperatorCall{{Key: name + "/" + up.ID, Run: up.ID, Command: acceptCommand(up, name), Cause: losses + acceptOrUndo}}
		}
	}
	return nil
}

const startOrRemove = "; start that host, or remove it if it is gone for good"

const acceptOrUndo = "; take the patch back with `theseus run undo`, or accept that"

func acceptCommand(up *model.Upgrade, losses string) string {
	return kind.Command(up, "resume") + " --ignore " + losses
}

// flagWith returns a flag with its values, to be appended to a command. It returns "" if there is no value.
func flagWith(name string, values ...string) string {
	value := strings.ReplaceAll(strings.Join(values, ","), " ", "")
	return flagIf(name+" "+value, value != "")
}

func flagIf(name string, set bool) string {
	if !set {
		return ""
	}
	return " --" + name
}
