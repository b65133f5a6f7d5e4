package stage

import (
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// situation is this member's view of the current staging.
type situation struct {
	*model.Staging
	self    string // this member's ID
	leading bool
	members map[string]model.Member
	silent  time.Duration // time since the receiver's last renewal; leader only
}

// action is a member's step in a staging. Every action can be repeated.
type action string

const (
	reportRoom action = "report whether it has disk space for the package"
	attestCopy action = "verify its copy, unpack its binary, and attest"
	makeStaged action = "create the staged upgrade"
	drop       action = "drop the staging"
)

// rows returns the decision table. The leader attests its own copy before it acts as leader.
func rows() []rollout.Row[situation, action] {
	return []rollout.Row[situation, action]{
		rollout.When("every member", "it has not reported whether it has disk space", unreported, reportRoom),
		rollout.When("every member", "it has the whole package, and has not attested its copy", unattested, attestCopy),
		rollout.When("the leader", "every member attested its copy", attestedByAll, makeStaged),
		rollout.When("the leader", "the member that receives the upload has been silent for a minute", abandoned, drop),
	}
}

// unreported reports whether this member has yet to report whether it has enough disk space. No chunk is sent
// until all members have reported.
func unreported(s situation) bool {
	_, reported := s.Answers[s.self]
	return s.Awaits(s.self) && !reported
}

// attestArriving reports whether this member has room for the package, and chunks are still to come.
func attestArriving(s situation) bool {
	v, reported := s.Answers[s.self]
	return reported && len(v.Reasons) == 0 && !s.Sealed
}

// unattested reports whether this member has yet to attest its complete copy.
func unattested(s situation) bool {
	_, attested := s.Attests[s.self]
	return s.Awaits(s.self) && s.Sealed && !attested
}

// attestedByAll reports whether every awaited member attested its copy and still has the same data
// directory.
func attestedByAll(s situation) bool {
	some := false
	for id, m := range s.members {
		if !s.Awaits(id) {
			continue
		}
		v, voted := s.Attests[id]
		if !voted || len(v.Reasons) > 0 || v.Incarnation != m.Incarnation {
			return false
		}
		some = true
	}
	return s.leading && some
}

// abandoned reports whether the member that receives the upload has stopped renewing its lease. The staging
// must then be dropped: no other member can send the rest, and it would block the next staging.
func abandoned(s situation) bool { return s.leading && s.silent >= Lease }
