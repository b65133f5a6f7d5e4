package rollout

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Attempts is how often a member tries to swap in one run: a good build that is
// killed in between must not be given up, and nothing may go on for ever.
const Attempts = 3

// Observed is what a member knows beside the record when it decides.
type Observed struct {
	Me      string
	Boot    string // of this process image
	Leading bool   // and the barrier of this term has passed
	Voters  []string
	Members map[string]model.Member // what members last reported

	Version string        // of this image
	Gate    string        // the recorded cluster version
	Level   int           // the protocol level of the cluster
	Floor   string        // the highest version that has led, above the gate
	Waited  time.Duration // how long the present wait has lasted, over all leaders
	Soaked  time.Duration // how much of its soak the upgrade has behind it, over all leaders
	Idled   time.Duration // how long the migration that holds writes has made no progress, over all leaders
	Armed   int           // the attempt that this member is armed for; 0: none
	Verdict *model.Verdict
	Healthy *Healthy // who answered last in this wait that it is healthy
	Tries   int      // hand-overs tried in this wait

	Answered map[string]bool // who answered the last survey of this wait; false: it is up, and not healthy
	Apart    []string        // members whose records differed then, for people
	Open     bool            // the window in which members may go
	Job      *model.Job      // of the migration at work (Upgrade.Job)

	// In an upgrade of services, Answered is about the instances of the current pass.
	Leaders []string          // the members whose instances led the service in that survey
	Reasons map[string]string // why instances were not healthy then
}

// Healthy is the process of a member that answered that it is healthy.
type Healthy struct {
	Member string
	Boot   string
}

// Situation is the record as this member sees it: what the rows' conditions speak of.
type Situation struct {
	Observed
	U    *model.Upgrade
	turn *model.Turn     // nil: nobody is out
	p    *model.Progress // of the member whose turn it is
	step model.Step      // of the same; "" without a turn

	// In an upgrade of services, U and Members show the current pass, and these show all.
	whole *model.Upgrade
	hosts map[string]model.Member
}

// Look puts the record beside what the member sees.
func Look(u *model.Upgrade, s Observed) Situation {
	v := Situation{Observed: s, U: u, turn: u.Turn, whole: u, hosts: s.Members}
	if u.OfServices() {
		v.U, v.Members = pass.View(u, s.Members, u.Pass)
	}
	if v.turn != nil {
		v.p = v.U.Member(v.turn.Member)
	}
	if v.p != nil {
		v.step = v.p.Step
	}
	return v
}

func (v Situation) is(r role) bool {
	switch r {
	case leader:
		return v.Leading
	case holder:
		return v.turn != nil && v.turn.Member == v.Me
	}
	return true
}

// mayWrite reports whether every member can read a command.
func (v Situation) mayWrite(op fsm.Op) bool {
	return fsm.Gate(op, model.Cluster{Version: v.Gate, Level: v.Level}) == nil
}

// image is what the archive holds for a member's platform.
func (v Situation) image(id string) string { return v.U.Archive.Images[v.Members[id].Platform] }

// goesBack reports whether a member is to run what it ran before, by the direction
// of its turn or else of the phase.
func (v Situation) goesBack(id string) bool {
	if v.turn != nil && v.turn.Member == id {
		return v.turn.Back
	}
	return slices.Contains(backwards(), v.U.Phase)
}

// Aim is the image that a member is to run.
func (v Situation) Aim(id string) string {
	if !v.goesBack(id) {
		return v.image(id)
	}
	if p := v.U.Member(id); p != nil {
		return p.Image
	}
	return ""
}

// atTarget reports whether a member runs what it is to run, by its own report: the
// image, and the version that the archive states.
func (v Situation) atTarget(id string) bool {
	m := v.Members[id]
	if !v.goesBack(id) {
		return v.U.Archive.RunsOn(m)
	}
	return m.Image != "" && m.Image == v.Aim(id)
}

// Called: somebody asked that nothing new begins.
func Called(v Situation) bool { return v.U.Stop || v.U.Paused != nil || v.U.Rollback != "" }

// overdue: the present wait has lasted its time. What is paused waits for a person.
// So does what a migration is at work for, which has a deadline of its own.
func overdue(v Situation) bool {
	return v.Waited >= Limit(v.U) && (v.turn != nil || v.U.Paused == nil) && v.U.Job == "" && !HeldAtPoint(v.whole)
}

// everyoneThere: every member of the cluster runs the target, and none is out (S13:
// every attempt is closed).
func (v Situation) everyoneThere() bool {
	return !Called(v) && v.turn == nil && v.everyoneAt()
}

func (v Situation) everyoneAt() bool {
	if v.U.OfServices() {
		return !v.anyRow(func(p model.Progress) bool { return !Finished(p) })
	}
	for id := range v.Members {
		if !v.atTarget(id) {
			return false
		}
	}
	return true
}

// Included reports whether a member takes part: all do whom the operator did not
// leave out.
func Included(p model.Progress) bool { return p.Step != model.StepExcluded }

// all reports whether a member takes part, and the rows of all who do fit, in every pass.
func (v Situation) all(fits func(model.Progress) bool) bool {
	some := false
	for _, p := range v.whole.Members {
		if Included(p) && !fits(p) {
			return false
		}
		some = some || Included(p)
	}
	return some
}

func (v Situation) any(fits func(model.Progress) bool) bool {
	return slices.ContainsFunc(v.U.Members, fits)
}

// anyRow is any for the rows of every pass.
func (v Situation) anyRow(fits func(model.Progress) bool) bool {
	return slices.ContainsFunc(v.whole.Members, fits)
}

// rowAtTarget is atTarget on the way forward, for a row of any pass.
func (v Situation) rowAtTarget(p model.Progress) bool {
	if !v.U.OfServices() {
		return v.atTarget(p.ID)
	}
	in := v.hosts[p.ID].Instance(p.Service)
	return in != nil && in.Image == pass.Target(v.whole, p)
}
