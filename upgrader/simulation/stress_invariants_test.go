package simulation

import (
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// checkAction checks a member's next action against the invariants.
func (w *world) checkAction(m *member, p ledger.Picture, s rollout.Observed, a rollout.Action) {
	switch body := a.Body.(type) {
	case fsm.TurnRef:
		if a.Op != fsm.OpTurnWithdraw {
			w.checkSurvey(m, p, s, body.Member)
		}
	case fsm.TurnClaim:
		w.checkNoRequest(m, p)
	case fsm.UpgradeRevert:
		for name, is := range w.stress.moved {
			if is {
				w.fail("members are reverted before migration %s is undone", name)
			}
		}
		w.checkImages(p, "is to be reverted", func(row model.Progress, image string) bool {
			return image == row.Image || slices.Contains(body.Going, row.ID)
		})
	case fsm.UpgradeReverted:
		w.checkImages(p, "is reverted", func(row model.Progress, image string) bool {
			return body.Back != model.BackDone || image == row.Image && row.Step == model.StepReverted
		})
	case fsm.UpgradeComplete:
		if p.Default().Turn != nil {
			w.fail("completed, and it is still the turn of %s", p.Default().Turn.Member)
		}
		if lasted := time.Since(w.stress.finished); p.Default().ID == w.record().ID && lasted < p.Default().Options.Soak {
			w.fail("completed after a soak of %s", lasted)
		}
	case fsm.JobMigrate:
		w.checkMigration(p, body)
	case fsm.UpgradeMove:
		w.checkImages(p, "is upgraded", func(row model.Progress, image string) bool {
			if body.From == model.PhaseMigrating && image != newImage { // it fell back after its verification
				return strings.Contains(body.Final, row.ID)
			}
			return body.To != model.PhaseFinished || image == newImage && row.Verified
		})
	}
	if a.Do == rollout.HandOver {
		w.checkNoRequest(m, p)
		for _, row := range p.Default().Members {
			if p.Default().Phase != model.PhaseFailed && row.ID != m.id && rollout.Look(p.Default(), s).YetToGo(row) {
				w.fail("%s hands over while %s still waits for its turn", m.id, row.ID)
			}
		}
	}
	w.checkFloor(m, p, s, a)
}

// checkMigration checks that a migration runs at the right time: before the first turn, after the last one,
// or after completion.
func (w *world) checkMigration(p ledger.Picture, body fsm.JobMigrate) {
	u := p.Default()
	all := func(image string) bool {
		for _, m := range p.Members {
			if m.Image != image {
				return false
			}
		}
		return true
	}
	right := u.Completed
	switch u.Archive.Migration(body.Action).Phase {
	case model.Expand:
		right = u.Phase == model.PhaseChecking && all(oldImage) || u.Runs > 1 || all(newImage)
	case model.Migrate:
		right = all(newImage) && !u.Completed && u.Turn == nil
	}
	if !right || rollout.Called(rollout.Situation{U: u}) {
		w.fail("migration %s starts at the wrong time", body.Action)
	}
}

// checkImages checks a statement about all participants against the images that they run.
func (w *world) checkImages(p ledger.Picture, claimed string, right func(row model.Progress, image string) bool) {
	for _, row := range p.Default().Members {
		if image := p.Members[row.ID].Image; rollout.Included(row) && !right(row, image) {
			w.fail("want that every member %s, but %s is %s and runs %s", claimed, row.ID, row.Step, image)
		}
	}
}

// checkSurvey checks the grant of a turn: the other participants have answered, observers go first, the leader
// gets no turn, and a quorum remains.
func (w *world) checkSurvey(m *member, p ledger.Picture, s rollout.Observed, to string) {
	w.checkNoRequest(m, p)
	if to == m.id {
		if w.voters > 1 {
			w.fail("%s gives itself the turn", m.id)
		}
		return // a sole voter needs no survey
	}
	if m.process.asked != rollout.WaitKey(p.Default(), true) {
		w.fail("%s grants %s the turn without a new survey", m.id, to)
	}
	left := w.voters - 1
	for id := range p.Members {
		row := p.Default().Member(id)
		if row == nil || id == m.id || id == to && p.Default().Phase != model.PhaseFailed {
			continue
		}
		if rollout.Included(*row) && !s.Answered[id] {
			w.fail("%s gives %s the turn, and %s has not answered", m.id, to, id)
		}
		if slices.Contains(s.Voters, id) && !s.Answered[id] {
			left--
		}
		if slices.Contains(s.Voters, to) && !slices.Contains(s.Voters, id) && rollout.Look(p.Default(), s).YetToGo(*row) {
			w.fail("%s gives voter %s the turn, and observer %s is yet to go", m.id, to, id)
		}
	}
	if slices.Contains(s.Voters, to) && w.voters > 2 && left < w.voters/2+1 && len(p.Default().Options.Ignore) == 0 {
		w.fail("%s gives %s the turn, and %d of %d voters are left", m.id, to, left, w.voters)
	}
}

func (w *world) checkNoRequest(m *member, p ledger.Picture) {
	if u := p.Default(); u.Stop || u.Paused != nil || u.Rollback != "" {
		w.fail("%s starts a turn or handover despite a stop, pause or rollback request", m.id)
	}
}

// checkFloor checks that a leader on the wrong side of the minimum leader version (the floor) does nothing
// but hand over, for a limited number of tries. It also checks that the first leader beyond the floor updates
// the floor before anything else, unless a turn is open.
func (w *world) checkFloor(m *member, p ledger.Picture, s rollout.Observed, a rollout.Action) {
	u := p.Default()
	if a.Do == rollout.StepAside && s.Tries >= rollout.Attempts {
		w.fail("%s steps aside for the %dth time", m.id, s.Tries+1)
	}
	if !s.Leading || u.Turn != nil || u.Phase == model.PhaseStaged || u.Phase == model.PhaseChecking {
		return
	}
	newer := func(version string) bool { return s.Floor != "" && release.Older(s.Floor, version) }
	older := func(version string) bool { return s.Floor != "" && release.Older(version, s.Floor) }
	wrong, beyond, through := older, newer, []model.Step{model.StepDone, model.StepSkipped}
	if u.Phase == model.PhaseReverting {
		wrong, beyond, through = newer, older, []model.Step{model.StepReverted}
	}
	hasSuccessor := slices.ContainsFunc(u.Members, func(row model.Progress) bool {
		return row.ID != m.id && slices.Contains(s.Voters, row.ID) && slices.Contains(through, row.Step) && !wrong(p.Members[row.ID].Version)
	})
	if wrong(s.Version) && hasSuccessor && s.Tries < rollout.Attempts && a.Do != rollout.StepAside {
		w.fail("%s leads on %s, on the wrong side of the floor %s, and does %q %s", m.id, s.Version, s.Floor, a.Do, a.Op)
	}
	first := u.Phase != model.PhaseReverting && s.Floor == "" && release.Older(s.Gate, s.Version)
	if (beyond(s.Version) || first) && a.Op != fsm.OpClusterFloor {
		w.fail("%s leads on %s, beyond the floor %q, and it does %q %s", m.id, s.Version, s.Floor, a.Do, a.Op)
	}
}

// checkStressed checks a command and its result.
func (w *world) checkStressed(by string, op fsm.Op, before state, refusal error) {
	u := w.Default()
	if w.stress == nil || u == nil || u.Runs == 0 {
		return
	}
	if err := fsm.Gate(op, before.Cluster); err != nil {
		w.fail("%s proposed %s: %v", by, op, err)
	}
	if by != admin && refusal != nil && w.member(by).process.fresh == w.applied-1 {
		w.fail("%s of %s was refused although the picture was fresh: %v", op, by, refusal)
	}
	if op == fsm.OpUpgradeMove && refusal == nil && u.Phase == model.PhaseFinished {
		w.stress.finished = time.Now()
	}
	for _, row := range u.Members {
		switch row.Step {
		case model.StepClaimed, model.StepDraining, model.StepLeaving, model.StepProbation:
			if u.Turn == nil || u.Turn.Member != row.ID {
				w.fail("%s is %s, and it is not its turn", row.ID, row.Step)
			}
		}
	}
	if !w.large() {
		w.checkWaitExplained()
		w.checkProgress()
		w.checkTranscript()
	}
}

// checkTranscript checks that the parsed transcript matches the recorded phase and steps.
func (w *world) checkTranscript() {
	u, last := w.Default(), map[string]report.Line{}
	var names []string
	for _, m := range w.Members {
		names = append(names, m.Name)
	}
	for _, l := range report.ReadTranscript(u, names) {
		if l.Begins() {
			clear(last)
		}
		last[l.Member], last[""] = l, l
	}
	if last[""].Phase != u.Phase {
		w.fail("the transcript says %q of an upgrade that is %s", last[""].Phase, u.Phase)
	}
	for _, row := range u.Members {
		if claimed := last[w.Members[row.ID].Name].Step; claimed != "" && claimed != row.Step {
			w.fail("the transcript says that %s is %s, and it is %s", row.ID, claimed, row.Step)
		}
	}
}

// checkProgress checks that a rollback's progress never decreases.
func (w *world) checkProgress() {
	if w.Default().Phase != model.PhaseReverting {
		w.stress.percent = 0
		return
	}
	now := report.Percent(w.Default())
	if now < w.stress.percent || now > 100 {
		w.fail("%d %% of the rollback are done, and it was %d %%", now, w.stress.percent)
	}
	w.stress.percent = now
}

// checkWaitExplained checks that every wait has a description and at least one choice.
func (w *world) checkWaitExplained() {
	got := report.Waiting(w.Picture, w.Picture.Default())
	if w.Default().Completed {
		if got != nil && len(rollout.Unfinished(w.Default(), model.Contract, model.Task)) == 0 {
			w.fail("completed, and it waits for %+v", got)
		}
		return
	}
	if got == nil || got.What == "" || len(got.Choices) == 0 || slices.Contains(got.Choices, "") {
		w.fail("the wait has no description or choices: %+v", got)
	}
}
