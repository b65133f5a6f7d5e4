package fsm

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
)

// ScheduleProgress is what a patch schedule knows beyond its runs, from IdentityLevel on. Backups leave it out.
type ScheduleProgress struct {
	Opening Opening `json:"opening"`
	// Continues is the model.HostRun.Continues of the next search or regular patch.
	Continues string `json:"continues,omitempty"`
	// Trying is the end of the opening since which no regular patch has passed its checks, or "". Only level 10 sets it and Ready.
	Trying string `json:"trying,omitempty"`
	// Ready is set if the checks have passed since the last refusal, outside the window.
	Ready bool `json:"ready,omitempty"`

	// Only level 10 adds to these two.
	Proven Proven `json:"proven,omitempty"`
	// Reached holds the IDs of the hosts that have had their turn with Proven.
	Reached []string `json:"reached,omitempty"`
}

// Opening is the work of a schedule in one opening of its window.
type Opening struct {
	Closes   string `json:"closes"`
	Run      string `json:"run,omitempty"`      // the ID of its last run
	GoesOn   bool   `json:"goes-on,omitempty"`  // that run has ended, and another may follow
	Failures int    `json:"failures,omitempty"` // the runs that have withheld versions
	CaughtUp bool   `json:"caught-up,omitempty"`
	NoSearch bool   `json:"no-search,omitempty"` // a search has failed for another reason than its updates

	KeptBack patch.MissedTries `json:"kept-back,omitempty"`
}

// SearchLimit is the number of failures after which an opening has no further search. After one more it has no further run.
const SearchLimit = 4

// In returns the work in the opening that ends at closes.
func (p ScheduleProgress) In(closes string) Opening {
	if p.Opening.Closes != closes {
		return Opening{Closes: closes}
	}
	return p.Opening
}

func progressKey(schedule string) []byte { return []byte("schedule-progress/" + schedule) }

// ScheduleProgress returns the progress of the patch schedule with a name.
func (v *View) ScheduleProgress(schedule string) (ScheduleProgress, error) {
	p, _, err := get[ScheduleProgress](v.tx, bucketRecords, progressKey(schedule))
	return p, err
}

// changeProgress does nothing if the schedule was removed.
func changeProgress(e entry, schedule string, change func(*ScheduleProgress)) error {
	if b, err := behaviourIn(e.tx); err != nil || !b.blames || !e.has(scheduleKey(schedule)) {
		return err
	}
	p, err := NewView(e.tx).ScheduleProgress(schedule)
	if err != nil {
		return err
	}
	change(&p)
	return put(e.tx, bucketRecords, progressKey(schedule), p)
}

// changeProgressOf is changeProgress for the schedule that has started a run, if one has.
func changeProgressOf(e entry, u *model.Upgrade, change func(*ScheduleProgress)) error {
	if patch.Purpose(u) == "" {
		return nil
	}
	return changeProgress(e, u.Archive.Hosts.Scheduled.Schedule, change)
}

func sameSchedule(a, b *model.Upgrade) bool {
	if patch.Purpose(a) == "" || patch.Purpose(b) == "" {
		return false
	}
	return a.Archive.Hosts.Scheduled.Schedule == b.Archive.Hosts.Scheduled.Schedule
}

// bakesAlike reports whether the bakes of one schedule prove as much as those of another.
func bakesAlike(a, b model.PatchSchedule) bool {
	x, y := cmp.Or(a.Options, &model.PatchOptions{}), cmp.Or(b.Options, &model.PatchOptions{})
	return x.First == y.First && x.Bake == y.Bake
}

// noteKeptBack counts a try for each suspect that a search has not installed.
func noteKeptBack(e entry, search *model.Upgrade, suspects []model.Withheld) error {
	return changeProgressOf(e, search, func(p *ScheduleProgress) {
		for _, w := range suspects {
			if p.Opening.KeptBack == nil {
				p.Opening.KeptBack = patch.MissedTries{}
			}
			p.Opening.KeptBack[w.String()]++
		}
	})
}

func notePatchStarted(e entry, u *model.Upgrade, closes string) error {
	return changeProgressOf(e, u, func(p *ScheduleProgress) {
		p.Opening = p.In(closes)
		p.Opening.Run = u.ID
		p.Opening.GoesOn = false
		if patch.Purpose(u) == model.PatchSearch {
			p.Continues = patch.PatchID(u)
		}
	})
}

// noteBaked records the progress of a bake. The versions are proven if it is over.
func noteBaked(e entry, u *model.Upgrade, versions Proven) error {
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	return changeProgressOf(e, u, func(p *ScheduleProgress) {
		p.Continues = ""
		if u.Bake.Over {
			p.noteProven(b, versions)
		}
	})
}

// notePatchStopped ends the opening of a run that an operator has stopped.
func notePatchStopped(e entry, u *model.Upgrade) error {
	return changeProgressOf(e, u, func(p *ScheduleProgress) {
		if p.Opening.Run == u.ID {
			p.Opening.GoesOn = false
		}
		if u.Phase != model.PhaseFailed && spreadsProven(u) {
			p.Proven = nil
		}
	})
}

// notePatchPhase draws the consequences of the phase that a run has entered.
func notePatchPhase(e entry, u *model.Upgrade) error {
	b, err := behaviourIn(e.tx)
	if err != nil || !b.blames || !patch.Updates(u) {
		return err
	}
	if u.Phase == model.PhaseFinished {
		if err := clearSuspects(e, u); err != nil {
			return err
		}
	}
	all, err := NewView(e.tx).Withheld()
	if err != nil {
		return err
	}
	withholds := slices.ContainsFunc(all, func(w model.Withheld) bool { return w.Run == u.ID })
	return changeProgressOf(e, u, func(p *ScheduleProgress) {
		if patch.Purpose(u) == model.PatchRegular && !patch.Retriable(u) {
			p.Trying = ""
		}
		if u.Phase == model.PhaseFinished || u.Phase == model.PhaseFailed {
			p.noteReached(b, u)
			p.endRun(b, u, withholds && spec.Halted(u) && !patch.RetriesFailed(u.Options))
		}
	})
}

// endRun records the result of a run. blamed is set if it has failed, and the next one will leave its suspects out.
func (p *ScheduleProgress) endRun(b behaviour, u *model.Upgrade, blamed bool) {
	purpose := patch.Purpose(u)
	switch {
	case purpose != model.PatchRegular:
	case b.provesVersions && u.Phase == model.PhaseFinished:
		p.Continues = ""
	case !spec.HadTurn(u):
	case !spec.Halted(u):
		p.Continues = ""
	case u.Bake == nil: // its hosts may keep updates that have not baked
		p.Continues = patch.PatchID(u)
	}
	o := &p.Opening
	if o.Run != u.ID {
		return
	}
	switch {
	case blamed:
		o.Failures++
	case purpose == model.PatchCatchUp:
		installed := slices.ContainsFunc(u.Members, func(row model.Progress) bool { return len(patch.Installed(row)) > 0 })
		mayHaveMore := b.provesVersions && u.Phase == model.PhaseFinished && installed // from the downloads of a missed run
		o.CaughtUp = !mayHaveMore
	case purpose == model.PatchSearch:
		o.NoSearch = u.Phase == model.PhaseFailed
	}
	advanced := spec.HadTurn(u) && !onlyLeftOut(u)
	hostsLeft := u.Phase == model.PhaseFailed && advanced && !spec.Halted(u) // they may be ready later in the opening
	o.GoesOn = o.Failures <= SearchLimit && (blamed || hostsLeft || purpose != model.PatchRegular)
}

// onlyLeftOut reports whether the turns of a run have left updates out, and installed none. A further run would repeat them.
// That happens only from ServingLevel on.
func onlyLeftOut(u *model.Upgrade) bool {
	leftOut := func(row model.Progress) bool { return row.Host != nil && len(row.Host.NotAdmitted) > 0 }
	installed := func(row model.Progress) bool { return len(patch.Installed(row)) > 0 }
	return slices.ContainsFunc(u.Members, leftOut) && !slices.ContainsFunc(u.Members, installed)
}
