package outage

import (
	"slices"

	"github.com/theseusd/theseus/model"
)

// This file decides whether an undo may run. It needs either the hosts' proof that nothing of the service was started
// since the backup, or an operator's consent.

// Undoes reports whether the way back runs an undo.
func Undoes(o *model.Outage) bool { return o != nil && len(o.Begun) > 0 && !o.Restored }

// tries reports whether a first instance is about to start. So Theseus's own start is on record before it is made.
func tries(o *model.Outage) bool { return o.Stage == model.OutageTrying && len(o.Awaited()) > 0 }

// MayHaveServed reports whether anything of the service may have been started since the backup. A removed host can no
// longer prove the opposite.
func MayHaveServed(o *model.Outage, members map[string]model.Member) bool {
	removed := o.Observed && o.Converted() && len(present(o.Instances, members)) < len(o.Instances)
	return o.Served || tries(o) || removed
}

// NoteStop records the result of a host's stop. Another ID than the last one means that something may have been started.
func NoteStop(o *model.Outage, in *model.OutageInstance, id, started string) {
	unchanged := id != "" && id == in.Stop
	if o.Converted() && !unchanged && !o.Served {
		o.Served, o.Started = true, started
	}
	in.Stop = id
}

// Observe puts the outage of an upgrade under the rules of protocol level 13. An earlier one has no proof against a
// start, and only its undo shows where its backup is.
func Observe(up *model.Upgrade) {
	o := up.Outage
	if o == nil || o.Observed {
		return
	}
	o.Observed, o.Served = true, o.Converted()
	readsBackup := slices.ContainsFunc(up.Archive.Migrations, func(m model.Migration) bool { return m.UndoReadsBackup })
	for i, in := range o.Instances {
		o.Instances[i].Elsewhere = hasBackup(in) && !readsBackup
	}
}

// Risks returns what an operator must ignore for a rollback with undo.
func Risks(up *model.Upgrade, members map[string]model.Member) (risks []string) {
	o := up.Outage
	if o == nil || len(o.Begun) == 0 {
		return nil
	}
	if MayHaveServed(o, members) || doubtful(o) || !o.Observed {
		risks = append(risks, model.IgnoreWrites)
	}
	if whyNoCopy(up) != "" {
		risks = append(risks, model.IgnoreBackup)
	}
	return risks
}

// Accepts reports whether an operator who ignores some risks has accepted all that a rollback has.
func Accepts(ignore, risks []string) bool {
	return !slices.ContainsFunc(risks, func(risk string) bool { return !slices.Contains(ignore, risk) })
}

// MayGoBack reports whether an outage can take the way back.
func MayGoBack(up *model.Upgrade, members map[string]model.Member) bool {
	o, asked := up.Outage, up.Rollback != ""
	switch {
	case up.NoReturn != nil:
		return false
	case !o.Converted(), asked && o.Restored:
		return true
	case o.CutOff, Irreversible(up, members) != "":
		return false
	case !o.Observed:
		return asked || !MayHaveServed(o, members)
	case !asked && !backedUp(up, members):
		return false
	}
	return Accepts(o.Ignore, Risks(up, members))
}
