package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/spec"
)

// The commands for patches and reboots. Their turns use the commands of an upgrade.
const (
	OpHostsStart Op = "hosts.start"
	OpHostWork   Op = "host.work"
	OpHostGiveUp Op = "host.give-up"
)

// hostLevel is the protocol level that introduced patches, reboots, maintenance and registered services.
const hostLevel = 8

// HostsStart stages and starts a run whose turns take whole hosts, such as a patch or a reboot.
type HostsStart struct {
	Upgrade model.Upgrade `json:"upgrade"`
	// Closes is set if the patch schedule started the patch; see model.PatchAttempt.
	Closes string `json:"closes,omitempty"`
	Note   string `json:"note"`

	// These fields exist from EstateLevel on.
	Schedule string   `json:"schedule,omitempty" level:"9"` // the name of that schedule
	Beside   []string `json:"beside,omitempty" level:"9"`   // IDs of the open runs that the proposer has accepted

	// Suspects holds the updates that the hosts' present faults point to, in the undo of a run.
	Suspects []model.PackageChange `json:"suspects,omitempty" level:"10"`

	// These fields exist from ServingLevel on.
	// Withhold holds the entries of the undo of a run, in place of Suspects.
	Withhold []model.Withheld `json:"withhold,omitempty" level:"11"`
	Missed   string           `json:"missed,omitempty" level:"11"` // see model.PatchAttempt
}

// HostWork records a host's plan during the checks, or its progress during its turn.
type HostWork struct {
	ID      string         `json:"id"`
	Run     int            `json:"run"`
	Member  string         `json:"member"`
	Attempt int            `json:"attempt,omitempty"` // of the turn; 0 during the checks
	Work    model.HostWork `json:"work"`
	Note    string         `json:"note"`
}

// HostRef names a member's host.
type HostRef struct {
	Member string `json:"member"`
	By     string `json:"by"`
	Note   string `json:"note"`
	// Answers is set if the host is known to run. Its attempts at migrations then stay open.
	Answers bool `json:"answers,omitempty" level:"13"`
}

func hostOps() map[Op]op {
	all := map[Op]op{
		OpHostsStart:       with(startHosts, HostsStart{}),
		OpHostWork:         with(noteHostWork, HostWork{ID: "sample"}),
		OpHostGiveUp:       with(giveUpHost, HostRef{Member: "sample"}),
		OpMaintenanceEnter: with(enterMaintenance, MaintenanceEnter{}),
		OpMaintenanceStep:  with(stepMaintenance, MaintenanceStep{ID: "sample"}),
		OpMaintenanceExit:  with(exitMaintenance, MaintenanceExit{Member: "sample"}),
		OpPatchSchedule:    with(schedulePatches, PatchSchedule{}),
		OpPatchAttempt:     with(notePatchAttempt, PatchAttempt{}),
	}
	for name, row := range all {
		all[name] = row.from(hostLevel)
	}
	return all
}

// ReplacesRun reports whether a new patch or reboot with archive a may replace before, the recorded run. It
// may replace a failed patch or reboot, and the record that staged the same package. before may be nil.
func ReplacesRun(a model.Archive, before *model.Upgrade) bool {
	if !kind.Of(before).Supersedes {
		return false
	}
	stagedIt := before.Phase == model.PhaseStaged && before.Archive.Digest == a.Digest
	return stagedIt || before.Phase == model.PhaseFailed
}

// Replaces is like ReplacesRun for a new run u of any kind. If either run selects its hosts, a failed run is replaced
// only by one that covers all of its unfinished hosts, so that a failure elsewhere stays on record. The undo of a run
// replaces it while no host is at work.
func Replaces(u, before *model.Upgrade) bool {
	if takesBack(u, before) {
		return mayEndForUndo(before)
	}
	if sameSchedule(u, before) && kind.Of(before).Harmless(before) {
		return true
	}
	if kind.Of(u) != kind.Of(before) || !ReplacesRun(u.Archive, before) {
		return false
	}
	if before.Phase == model.PhaseStaged || !u.Options.Beside() && !before.Options.Beside() {
		return true
	}
	verifying := !slices.ContainsFunc(before.Members, lags)
	return !slices.ContainsFunc(before.Members, func(row model.Progress) bool {
		unfinished := lags(row) || spec.LeftBehind(row) || verifying && !row.Verified
		return unfinished && u.Member(row.ID) == nil && !slices.Contains(u.Options.Exclude, row.ID)
	})
}

func startHosts(e entry, c HostsStart) error {
	u := c.Upgrade
	if !kind.Of(&u).TakesHost || u.Phase != model.PhaseStaged {
		return ErrInvalid
	}
	runs, err := NewView(e.tx).Runs()
	if err != nil {
		return err
	}
	stored := slices.ContainsFunc(runs, func(old *model.Upgrade) bool { return old.Archive.Digest == u.Archive.Digest })
	lacksFile := kind.StoresPackage(u.Archive) && !stored
	hostIsOut := e.has(keyMaintenance) && !u.Options.Beside()
	if lacksFile || hostIsOut {
		return ErrConflict
	}
	replaced, err := mayAddRun(e, &u, c.Beside)
	if err != nil {
		return err
	}
	if c.Closes != "" {
		u.ScheduledTry, err = nextTry(e, c.Schedule, c.Closes)
		if err != nil {
			return err
		}
		attempt := model.PatchAttempt{Closes: c.Closes, Upgrade: u.ID, Missed: c.Missed}
		if err := notePatchAttempt(e, PatchAttempt{Schedule: c.Schedule, Attempt: attempt}); err != nil {
			return err
		}
		if err := notePatchStarted(e, &u, c.Closes); err != nil {
			return err
		}
	}
	for _, old := range replaced {
		if err := dropReplaced(e, old); err != nil {
			return err
		}
	}
	if err := withholdPatch(e, &u, c); err != nil {
		return err
	}
	return addRun(e, u, c.Note)
}

func dropReplaced(e entry, old *model.Upgrade) error {
	if err := e.dropRun(old.ID); err != nil || old.Phase == model.PhaseStaged || kind.Of(old).Repeats(old) {
		return err
	}
	if old.Phase != model.PhaseFailed {
		old.Stop = true
		old.Final = "stopped"
		for _, turn := range old.Turns() {
			old.Member(turn.Member).Step = model.StepWaiting
		}
		setTurns(old, nil)
	}
	return addToHistory(e, *old)
}

// noteHostWork applies a HostWork. It fails if the host has lost its turn, so a success also confirms the
// turn.
func noteHostWork(e entry, c HostWork) error {
	return changeMember(e, c.ID, c.Member, c.Note, func(u *model.Upgrade, p *model.Progress) error {
		checks := u.Phase == model.PhaseChecking && c.Attempt == 0 && p.Step == model.StepWaiting
		if !kind.Of(u).TakesHost || u.Runs != c.Run || !checks && !hasTurn(u, c.Member, c.Attempt) {
			return ErrConflict
		}
		if c.Work.Stage != "" {
			c.Work.Since = e.at
		}
		p.Host = &c.Work
		return nil
	})
}

// giveUpHost ends a host's maintenance at once, or fails its turn. If the host has neither a maintenance nor a
// turn, it drops the unprepare commands that keep failing on that host. It also ends the host's attempts at migrations.
func giveUpHost(e entry, c HostRef) error {
	attempted, err := giveUpAttempts(e, c)
	if err != nil {
		return err
	}
	estate, err := NewView(e.tx).estate()
	if err != nil {
		return err
	}
	held, _ := estate.Of(c.Member)
	if slices.ContainsFunc(estate.Maintenances, func(m model.Maintenance) bool { return m.Member == c.Member }) {
		return putMaintenance(e, c.Member, nil)
	}
	u := held.Run
	if !kind.Of(u).TakesHost && attempted {
		return nil
	}
	if !kind.Of(u).TakesHost {
		return giveUpUnprepare(e, c.Member)
	}
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	row := u.Member(c.Member)
	when := " in the step " + string(row.Step)
	if b.blames && row.Host != nil && row.Host.Stage != "" {
		when = " while it was " + string(row.Host.Stage)
		if row.Host.Stage == model.HostAwaitingStop {
			when = " after its installation"
		}
	}
	return stepTurn(e, TurnStep{ID: u.ID, Member: c.Member, Attempt: row.Attempt, From: row.Step, To: model.StepFailed, Boot: row.Boot,
		Reason: "its turn was given up by " + c.By + when, Note: c.Note})
}
