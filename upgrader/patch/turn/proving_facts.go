package turn

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The code in proving*.go connects package proof to the cluster: it keeps this host's record, and builds the rule of a run or a schedule
// from the records.

// ProofFacts holds the records that the rule needs. It is valid only as long as its view.
type ProofFacts struct {
	ledger.Picture
	Schedules []model.PatchScheduleStatus
	Withheld  []model.Withheld
	View      *fsm.View
	Now       time.Time
}

// ReadProofFacts calls use with the present facts.
func ReadProofFacts[T any](records ledger.Records, now time.Time, use func(ProofFacts) (T, error)) (T, error) {
	return fsm.Read(records, func(v *fsm.View) (none T, err error) {
		f := ProofFacts{View: v, Now: now}
		if f.Picture, err = ledger.Read(v); err != nil {
			return none, err
		}
		if f.Schedules, err = v.PatchSchedules(); err != nil {
			return none, err
		}
		if f.Withheld, err = v.Withheld(); err != nil {
			return none, err
		}
		return use(f)
	})
}

// FollowsProofs reports whether a host of a run gets only the updates that the rule admits.
func FollowsProofs(up *model.Upgrade, id string) bool {
	staged := patch.Purpose(up) == model.PatchCatchUp || len(up.Options.First) > 0
	return patch.Updates(up) && staged && !slices.Contains(up.Options.First, id)
}

// Host returns the record of a member's host.
func (f ProofFacts) Host(id string) (patch.Proof, error) { return f.View.HostProof(id) }

// ProofTerms are the options that the rule depends on.
type ProofTerms struct {
	Staged bool
	First  []string // IDs
	Bake   time.Duration
	Ignore []string
	// OnlyRun, if set, is the ID of the only open run whose clock counts.
	OnlyRun string

	RequireApproval bool
	Run             string  // the ID of the run whose approvals count, or ""
	Schedule        *string // the name of the schedule whose approvals count, or nil
}

// TermsOfSchedule returns the present terms of a schedule.
func (f ProofFacts) TermsOfSchedule(s model.PatchSchedule) ProofTerms {
	o := cmp.Or(s.Options, &model.PatchOptions{})
	t := ProofTerms{Staged: o.First != "", Ignore: o.Ignore, RequireApproval: o.RequireApproval, Schedule: &s.Name}
	t.First, _ = label.Scheduled(s, f.Members, f.Labels)
	t.Bake, _ = timetext.Duration(o.Bake) // 0 without the option; it was checked when the schedule was set
	return t
}

// OwnTerms returns the terms in the record of a run.
func OwnTerms(up *model.Upgrade) ProofTerms {
	t := ProofTerms{Staged: true, First: up.Options.First, Bake: spec.BakeTime(up.Options), Ignore: up.Options.Ignore,
		RequireApproval: up.Options.RequiresApproval(), Run: up.ID}
	scheduled := up.Archive.Hosts.Scheduled
	if scheduled != nil {
		t.Schedule = &scheduled.Schedule
	}
	if patch.Purpose(up) == model.PatchCatchUp {
		t.First = scheduled.First
		t.RequireApproval = scheduled.RequireApproval
		t.Bake, _ = timetext.Duration(scheduled.Bake) // as in TermsOfSchedule
		// Only a run that has offered an update to the first hosts can tell that they differ.
		t.Ignore = lists.Without(t.Ignore, func(name string) bool { return name == model.IgnoreUnproven })
	}
	return t
}

// TermsOfRun returns the terms of a run that has hosts which follow others. Its schedule may have first hosts that take no part.
func (f ProofFacts) TermsOfRun(up *model.Upgrade) ProofTerms {
	t := OwnTerms(up)
	for _, s := range f.Schedules {
		if t.Schedule != nil && s.Name == *t.Schedule {
			present := f.TermsOfSchedule(s.PatchSchedule)
			t.First, t.Bake = present.First, present.Bake
			t.RequireApproval = present.RequireApproval
		}
	}
	return t
}

// Rule returns the rule for some terms.
func (f ProofFacts) Rule(t ProofTerms) (patch.ProofRule, error) {
	approved, err := f.View.Approved(t.Run, t.Schedule)
	if err != nil {
		return patch.ProofRule{}, err
	}
	r := patch.ProofRule{Staged: t.Staged, Bake: t.Bake, IgnoreUnproven: slices.Contains(t.Ignore, model.IgnoreUnproven), Now: f.Now,
		RequireApproval: t.RequireApproval, Approved: approved}
	for _, w := range f.Withheld {
		if w.Run == "" || !slices.Contains(t.Ignore, patch.FindingFailedUpdate) {
			r.Withheld = append(r.Withheld, w.PackageVersion)
		}
	}
	for _, id := range t.First {
		m, isMember := f.Members[id]
		if !isMember {
			continue
		}
		h, err := f.Host(id)
		if err != nil {
			return r, err
		}
		clocks, err := f.clocks(id, h)
		if err != nil {
			return r, err
		}
		maps.DeleteFunc(clocks, func(run string, c patch.Clock) bool { return t.OnlyRun != "" && run != t.OnlyRun && !c.Ended })
		h.Advance(clocks)
		if slices.Contains(t.Ignore, model.IgnoreUnhealthy) {
			h.Down = ""
		}
		state, err := f.View.PatchState(id)
		if err != nil {
			return r, err
		}
		first := patch.NewFirstHost(m.Name, h, cmp.Or(f.illness(m), h.Down))
		first.Unpatchable = state == nil || state.SourceError != ""
		r.First = append(r.First, first)
	}
	slices.SortFunc(r.First, func(a, b patch.FirstHost) int { return natural.Compare(a.Name, b.Name) })
	return r, nil
}

// illness describes a fault that a first host has reported, or that a bake has found there. It returns "" if there is none.
func (f ProofFacts) illness(m model.Member) string {
	for _, in := range m.Services {
		if !in.Healthy && !f.Estate().Disturbed(m.ID) {
			return in.Service + " is not healthy"
		}
	}
	for _, up := range f.Runs {
		isOwnFault := func(w model.BakeWait) bool { return w.Member == m.ID && isFault(w) }
		if spec.Baking(up) && slices.ContainsFunc(up.Bake.Waits(), isOwnFault) {
			return "a bake has found a fault, a loss or a repeated alert"
		}
	}
	return ""
}

// isFirst reports whether a schedule or an open run tries its updates on a host.
func (f ProofFacts) isFirst(id string) bool {
	inRun := func(up *model.Upgrade) bool {
		return up.Phase != model.PhaseFinished && slices.Contains(up.Options.First, id)
	}
	inSchedule := func(s model.PatchScheduleStatus) bool {
		return slices.Contains(f.TermsOfSchedule(s.PatchSchedule).First, id)
	}
	return slices.ContainsFunc(f.Runs, inRun) || slices.ContainsFunc(f.Schedules, inSchedule)
}

// PlannedUpdates returns the updates that a run has downloaded for a host that waits for its turn.
func PlannedUpdates(up *model.Upgrade, id string) []patch.Update {
	row := up.Member(id)
	if !patch.Updates(up) || up.Status() != "working" || row == nil || row.Host == nil || rollout.Finished(*row) {
		return nil
	}
	return patch.GroupUpdates(row.Host.Packages, row.Host.Sources)
}

// DownloadsOf returns the ID under which a host has frozen its updates for a run.
func DownloadsOf(up *model.Upgrade, id string) string {
	if row := up.Member(id); row != nil && row.Host != nil && row.Host.Downloads != "" {
		return row.Host.Downloads
	}
	return up.RunID()
}
