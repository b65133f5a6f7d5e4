package rollout

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/spec"
)

// Attempts limits a member's swaps in one run. More than one is allowed so that an unrelated crash does not
// mark a good build as bad.
const Attempts = 3

// Observed is a member's input to a decision, in addition to the upgrade record.
type Observed struct {
	Me      string
	Boot    string // identifies this process; see model.Member.Boot
	Leading bool   // this member is the leader, and has applied all commits of earlier terms
	Voters  []string
	Members map[string]model.Member // the members' latest reports

	Version string        // of the running binary
	Gate    string        // the cluster version
	Floor   string        // the minimum leader version
	Waited  time.Duration // duration of the current wait, summed over all leaders
	Soaked  time.Duration // elapsed soak time, summed likewise
	Idled   time.Duration // time without progress of a write-blocking migration, summed likewise
	Armed   int           // the attempt that this member has prepared; 0 if none
	Verdict *model.Verdict
	Healthy *Healthy // the last successful health check in this wait
	Tries   int      // handovers tried, or health checks failed, in this wait

	Answered map[string]bool // health by member in this wait's last survey; missing if it did not answer
	Apart    []string        // describes the members whose records differed in that survey
	Open     bool            // the maintenance window is open
	Job      *model.Job      // the job named by Upgrade.Job

	Owed         []model.OwedMigration // the unfinished migrations of services
	OpenAttempts []model.Attempt       // at the migrations of services

	// In an upgrade of services, Answered is about the instances of the current pass.
	Leaders []string          // members whose instances led the service in that survey
	Reasons map[string]string // by member, why its instance was unhealthy

	// In a patch or a reboot, Answered and Reasons are about theseusd, and Instances about the services.
	Instances map[string][]model.Instance // by member

	Maintenance bool // a host is in maintenance, so no turn is granted

	Estate lease.Estate             // the other runs, the maintenances and the labels
	Yields bool                     // see Yields; set on the leader only
	Held   map[string]string        // by member, the blackout or the alert that it waits for
	Baked  time.Duration            // elapsed time of the bake, summed over all leaders
	Absent map[string]time.Duration // by awaited member, how long it has failed every ping; missing before the first
}

// survey returns the observations by which a kind orders its hosts.
func (s Observed) survey() spec.Survey {
	survey := spec.Survey{Instances: s.Instances, Healthy: s.Answered, Leaders: s.Leaders}
	if s.Leading {
		survey.Leader = s.Me
	}
	return survey
}

// Healthy identifies the process that passed a health check.
type Healthy struct {
	Member string
	Boot   string
}

// Situation combines the upgrade record with a member's observations. It is the input of the rows'
// conditions and actions.
type Situation struct {
	Observed
	U    *model.Upgrade
	turn *model.Turn     // nil if no turn is open; in a wave this member's own turn, if it has one
	p    *model.Progress // the holder's row
	step model.Step      // the holder's step; "" without a turn

	whole *model.Upgrade // with the rows of all passes; U has only those of the current one
}

// Look returns the Situation for a record and a member's observations.
func Look(u *model.Upgrade, s Observed) Situation {
	v := Situation{Observed: s, U: service.PassOf(u, u.Pass), turn: u.Turn, whole: u}
	if own := u.TurnOf(s.Me); own != nil {
		v.turn = own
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

func (v Situation) kind() *spec.Kind { return kind.Of(v.U) }

// unit returns the state of the software that a row upgrades: theseusd, or an instance of a service.
func (v Situation) unit(p model.Progress) spec.Unit { return kind.UnitOf(v.U, p, v.Members[p.ID]) }

// unitOn is like unit, for a member in the current pass.
func (v Situation) unitOn(id string) spec.Unit { return kind.UnitOn(v.U, id, v.Members[id]) }

// goesBack reports whether a member's target is its original image. The direction of its turn decides, or the
// upgrade's phase if it has no turn.
func (v Situation) goesBack(id string) bool {
	if turn := v.U.TurnOf(id); turn != nil {
		return turn.Back
	}
	return slices.Contains(revertPhases(), v.U.Phase)
}

// atTarget reports whether a member reports its target image and, on the way forward, the package's
// version.
func (v Situation) atTarget(id string) bool {
	if !v.goesBack(id) {
		return v.unitOn(id).Arrived
	}
	p := v.U.Member(id)
	return p != nil && v.arrivedAt(*p)
}

// arrivedAt is like atTarget, but takes the member's row in the current pass instead of looking it up.
func (v Situation) arrivedAt(p model.Progress) bool {
	u := v.unit(p)
	if !v.goesBack(p.ID) {
		return u.Arrived
	}
	return u.Image != "" && u.Image == p.Image
}

// Called reports whether a stop, pause or rollback was requested.
func Called(v Situation) bool { return v.U.Stop || v.U.Paused != nil || v.U.Rollback != "" }

// overdue reports whether the current wait has exceeded its limit. A wait for an operator never times out,
// and a migration has its own deadline.
func overdue(v Situation) bool {
	return v.Waited >= Limit(v.U) && (v.turn != nil || v.U.Paused == nil) && v.U.Job == "" && !v.Yields && !HeldAtPoint(v.whole)
}

// allAtTargetAndIdle reports whether every member runs the target, no turn is open (S13), and no stop,
// pause or rollback was requested.
func (v Situation) allAtTargetAndIdle() bool {
	return !Called(v) && v.turn == nil && v.allAtTarget()
}

func (v Situation) allAtTarget() bool {
	if !v.kind().MovesCluster {
		finished := !v.anyRow(func(p model.Progress) bool { return !Finished(p) })
		return finished && (len(v.U.Archive.Migrations) == 0 || v.instancesArrived())
	}
	for id := range v.Members {
		if !v.unit(model.Progress{ID: id}).Arrived { // this includes a member that joined after the start
			return false
		}
	}
	return true
}

// Included reports whether a member takes part, that is, was not excluded.
func Included(p model.Progress) bool { return p.Step != model.StepExcluded }

// all reports whether there are participating rows and all of them satisfy the predicate fits, in every pass.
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

// anyRow is like any, but covers the rows of every pass.
func (v Situation) anyRow(fits func(model.Progress) bool) bool {
	return slices.ContainsFunc(v.whole.Members, fits)
}
