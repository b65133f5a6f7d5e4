package fsm

import (
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
)

// The commands for patches and reboots. Their turns use the commands of an upgrade.
const (
	OpHostsStart Op = "hosts.start"
	OpHostWork   Op = "host.work"
	OpHostGiveUp Op = "host.give-up"
)

// hostLevel is the protocol level that introduced patches, reboots, maintenance and registered services.
const hostLevel = 8

// HostsStart stages and starts a patch or a reboot.
type HostsStart struct {
	Upgrade model.Upgrade `json:"upgrade"`
	// Closes is set if the patch schedule started the patch; see model.PatchAttempt.
	Closes string `json:"closes,omitempty"`
	Note   string `json:"note"`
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
	return kind.Of(before).TakesHost && (before.Phase == model.PhaseFailed || before.Phase == model.PhaseStaged && before.Archive.Digest == a.Digest)
}

func startHosts(e entry, c HostsStart) error {
	u := c.Upgrade
	if !kind.Of(&u).TakesHost || u.Phase != model.PhaseStaged {
		return ErrInvalid
	}
	before, err := NewView(e.tx).Upgrade()
	if err != nil {
		return err
	}
	if inMaintenance(e) || u.Archive.Hosts.Offline && (before == nil || before.Archive.Digest != u.Archive.Digest) {
		return ErrConflict
	}
	replaces := ReplacesRun(u.Archive, before)
	if replaces {
		if err := mayStageBeside(e, keyRelease); err != nil {
			return err
		}
	} else if err := mayStage(e); err != nil {
		return err
	}
	if c.Closes != "" {
		u.ScheduledTry, err = nextTry(e, c.Closes)
		if err != nil {
			return err
		}
		if err := notePatchAttempt(e, PatchAttempt{Attempt: model.PatchAttempt{Closes: c.Closes, Upgrade: u.ID}}); err != nil {
			return err
		}
	}
	if !replaces {
		err = vacate(e)
	} else if before.Phase == model.PhaseFailed && !hostrun.FailedAgain(before) {
		err = addToHistory(e, *before)
	}
	if err != nil {
		return err
	}
	if err := e.put(bucketRecords, keyUpgrade, u); err != nil {
		return err
	}
	return startUpgrade(e, UpgradeStart{ID: u.ID, Options: u.Options, Members: u.Members, Note: c.Note})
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
// turn, it drops the unprepare commands that keep failing on that host.
func giveUpHost(e entry, c HostRef) error {
	v := NewView(e.tx)
	if m, err := v.Maintenance(); err != nil {
		return err
	} else if m != nil && m.Member == c.Member {
		return e.drop(bucketRecords, keyMaintenance)
	}
	u, err := v.Upgrade()
	if err != nil {
		return err
	}
	if !kind.Of(u).TakesHost || u.TurnOf(c.Member) == nil {
		return giveUpUnprepare(e, c.Member)
	}
	row := u.Member(c.Member)
	return stepTurn(e, TurnStep{ID: u.ID, Member: c.Member, Attempt: row.Attempt, From: row.Step, To: model.StepFailed, Boot: row.Boot,
		Reason: "its turn was given up by " + c.By + " in the step " + string(row.Step), Note: c.Note})
}
