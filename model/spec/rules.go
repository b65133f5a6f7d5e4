package spec

import (
	"cmp"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
)

// Rules are a kind's part in the engine's decisions. The state machine reads them too, so a change of their results
// needs a new protocol level.
type Rules interface {
	// Unit returns the state of a row's unit, according to the last report of its member m.
	Unit(up *model.Upgrade, row model.Progress, m model.Member) Unit
	// StoresFile reports whether the members store a file for a run without the trait HasPackage.
	StoresFile(a model.Archive) bool
	// Ignorable returns the names of the kind's own findings that --ignore accepts.
	Ignorable() []string
	// Refuses explains why an option that option.Table allows for this kind has no effect, or returns "".
	// members is keyed by ID, here and below.
	Refuses(a model.Archive, members map[string]model.Member, option, value string) (why, remedy string)

	// Only returns the IDs of the hosts that a run with the trait TakesHost is limited to, or nil for all.
	Only(a model.Archive) []string
	// EarlierFirst returns the IDs of the first hosts that have proven a run's versions without taking part in it.
	EarlierFirst(a model.Archive) []string
	// Order compares two waiting hosts; the lower goes first. With the trait RestartsMember the quorum sets the order.
	Order(up *model.Upgrade, s Survey, a, b model.Progress) int
	// Idle reports whether a host's checks have found nothing to do, so that it needs no turn.
	Idle(row model.Progress) bool
	// LeavesSilentHosts reports whether a run goes on without a host that does not answer during the checks.
	LeavesSilentHosts(a model.Archive) bool
	// Carried returns the part of a finished host's work that the next start of the run keeps.
	Carried(w model.HostWork) model.HostWork
	// Recovered reports whether a failed host needs no repair.
	Recovered(row model.Progress) bool

	// Work identifies what a run works on. Two runs with equal work are not started on one host.
	Work(a model.Archive) string
	// Reserves reports whether a started, open run keeps all others away from a host, even between its turns.
	Reserves(up *model.Upgrade, host string) bool
	// MayReboot reports whether any turn can end in a reboot, and Reboots whether a host's turn is known to.
	MayReboot(a model.Archive) bool
	Reboots(a model.Archive, row model.Progress) bool
}

// Unit is one thing on one host that a run acts on: theseusd, or an instance of a service.
type Unit struct {
	Version, Image string
	DebVersion     string
	Target         string // the image that the unit should run once the run has ended
	Arrived        bool   // it runs the target
	Released       bool   // its host no longer manages it

	// Only instances of services report the fields below. Leader means the service's leader, not Raft's.
	Healthy, Leader bool
	Issues          []string
}

// Survey holds the members' answers before a turn. Members are given by ID.
type Survey struct {
	Leader    string                      // of Theseus; "" if that does not count
	Instances map[string][]model.Instance // with the trait TakesHost

	// With the trait HasPasses, these describe the instances of the current pass.
	Healthy map[string]bool // lacks the members that did not answer
	Leaders []string
}

// ByRole orders two hosts for their turns. Hosts with an unhealthy service go
// first, then those that lead the fewest services. Among equals the cluster's leader goes last.
func (s Survey) ByRole(a, b string) int {
	rank := func(id string) (rank int) {
		for _, in := range s.Instances[id] {
			if !in.Healthy {
				return -1
			}
			if in.Leader {
				rank += 2
			}
		}
		if id == s.Leader {
			rank++
		}
		return rank
	}
	return cmp.Compare(rank(a), rank(b))
}

// ByRank orders two hosts by the answers of their rank commands. The first service by name whose answers
// differ decides, and a missing answer counts as 0.
func ByRank(a, b model.Progress) int {
	services := slices.AppendSeq(slices.Collect(maps.Keys(a.Ranks)), maps.Keys(b.Ranks))
	slices.Sort(services)
	return slices.CompareFunc(services, services, func(s, _ string) int { return cmp.Compare(a.Ranks[s], b.Ranks[s]) })
}
