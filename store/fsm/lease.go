package fsm

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/spec"
)

// OpTurnLease grants a turn in a patch or a reboot whose hosts may go beside others.
const OpTurnLease Op = "turn.lease"

// TurnLease is a TurnRef with the leader's knowledge of the hosts.
type TurnLease struct {
	TurnRef
	Seen lease.Seen `json:"seen"`
}

func estateOps() map[Op]op {
	return map[Op]op{
		OpTurnLease:  with(leaseTurn, TurnLease{TurnRef: TurnRef{ID: "sample", Member: "sample"}}).from(EstateLevel),
		OpHostWait:   with(noteHostWait, HostWait{ID: "sample"}).from(EstateLevel),
		OpRunBake:    with(bakeRun, RunBake{ID: "sample"}).from(EstateLevel),
		OpMemberRole: with(setMemberRole, MemberRole{ID: "sample"}).from(EstateLevel),
		OpHostsLabel: with(labelHosts, HostsLabel{}).from(EstateLevel),

		OpHostObserve:  with(observeHost, HostObserve{Member: "sample"}).from(EstateLevel),
		OpHostState:    with(putPatchState, HostState{Member: "sample"}).from(IdentityLevel),
		OpHostProof:    with(putHostProof, HostProof{Member: "sample"}).from(ServingLevel),
		OpRunAmend:     with(amendRun, RunAmend{ID: "sample"}).from(ServingLevel),
		OpRetentionSet: with(setRetention, model.Retention{}).from(EstateLevel),

		OpBlackoutPut:    with(putBlackout, BlackoutPut{}).from(ServingLevel),
		OpBlackoutDelete: with(deleteBlackout, HoldRef{}).from(ServingLevel),
		OpAlertsPut:      with(putAlerts, AlertsPut{}).from(ServingLevel),
		OpAlertsDelete:   with(deleteAlerts, HoldRef{}).from(ServingLevel),
		OpAlertsSeen:     with(noteAlerts, AlertsSeen{}).from(ServingLevel),
		OpRunApprove:     with(approveRun, RunApprove{}).from(ServingLevel),

		OpWithhold:     with(withhold, model.Withheld{}).from(IdentityLevel),
		OpAllow:        with(allow, Allow{}).from(IdentityLevel),
		OpHostRepaired: with(noteRepaired, UpgradeMember{ID: "sample"}).from(IdentityLevel),
	}
}

// estate reads the records that the rule for leases needs.
func (v *View) estate() (e lease.Estate, err error) {
	members, err := v.Members()
	if err != nil {
		return e, err
	}
	e.Members = map[string]model.Member{}
	for _, m := range members {
		e.Members[m.ID] = m
	}
	if e.Labels, err = v.Labels(); err != nil {
		return e, err
	}
	if e.Runs, err = v.Runs(); err != nil {
		return e, err
	}
	release, err := v.Release()
	if err != nil {
		return e, err
	}
	if release != nil && release.Turn != nil {
		e.Runs = append(e.Runs, release)
	}
	if e.Maintenances, err = v.Maintenances(); err != nil {
		return e, err
	}
	recorded, err := v.Recorded("")
	if err != nil {
		return e, err
	}
	e.Level13 = recorded.Level >= WayBackLevel
	data, err := v.ServiceData()
	if err != nil {
		return e, err
	}
	e.Attempts = data.Attempts
	e.Restarting, err = v.Restarting()
	return e, err
}

// mayLease returns ErrConflict unless the rule lets the owner take these hosts out. Every command that opens a turn, a
// maintenance or a member's restart calls it.
func mayLease(e entry, owner lease.Lease, seen lease.Seen, hosts ...string) error {
	b, err := behaviourIn(e.tx)
	if err != nil || !b.estate {
		return err
	}
	estate, err := NewView(e.tx).Brief().estate()
	if err != nil {
		return err
	}
	estate.Level9 = !b.joinsClusters
	recorded, err := NewView(e.tx).Recorded("")
	if err != nil {
		return err
	}
	estate.Level11 = recorded.Level >= ServingLevel
	estate.Level12 = recorded.Level >= DataLevel
	rule := estate.Rule(owner, seen)
	for _, id := range hosts {
		stopsMember := owner.Run == nil || kind.Of(owner.Run).Reboots(owner.Run.Archive, *owner.Run.Member(id))
		if rule.Hold(id, stopsMember).Why != "" {
			return ErrConflict
		}
	}
	return nil
}

func leaseTurn(e entry, c TurnLease) error {
	return changeMember(e, c.ID, c.Member, c.Note, func(u *model.Upgrade, p *model.Progress) error {
		free := kind.Dispatched(u) && mayTakeTurn(e, u) && spec.FreeTurns(u) > 0
		if !free || !spec.DueForTurn(u, *p) || c.Attempt != p.Attempt+1 {
			return ErrConflict
		}
		if err := mayLease(e, lease.Lease{Run: u}, c.Seen, c.Member); err != nil {
			return err
		}
		if slices.Contains(u.Options.First, c.Member) {
			u.Bake = nil // the time that an earlier start has watched does not cover this turn
		}
		p.Attempt = c.Attempt
		p.Waits = ""
		setTurns(u, append(u.Turns(), model.Turn{Member: c.Member, Attempt: c.Attempt}))
		return nil
	})
}

// OpHostWait records what one of several hosts waits for.
const OpHostWait Op = "host.wait"

// HostWait sets Waits and Overdue of a row, unless its attempt or step has changed.
type HostWait struct {
	ID      string     `json:"id"`
	Member  string     `json:"member"`
	Attempt int        `json:"attempt"`
	Step    model.Step `json:"step"`
	Why     string     `json:"why,omitempty"`
	Overdue bool       `json:"overdue,omitempty"`
}

// WaitOf returns the HostWait for a row.
func WaitOf(u *model.Upgrade, row model.Progress, why string) HostWait {
	return HostWait{ID: u.ID, Member: row.ID, Attempt: row.Attempt, Step: row.Step, Why: why}
}

func noteHostWait(e entry, c HostWait) error {
	return changeMember(e, c.ID, c.Member, "", func(u *model.Upgrade, p *model.Progress) error {
		if !kind.Dispatched(u) || p.Attempt != c.Attempt || p.Step != c.Step {
			return ErrConflict
		}
		p.Waits, p.Overdue = c.Why, c.Overdue
		return nil
	})
}

var keyRestarting = []byte("restarting")

// Restarting returns the ID of the member that has the turn in a rolling restart, or "". It is known from EstateLevel on.
func (v *View) Restarting() (string, error) {
	id, _, err := get[string](v.tx, bucketRecords, keyRestarting)
	return id, err
}

// restartHolder returns the member that has the turn in a job, or "". The checkpoint of a rolling restart is
// LAST/MEMBER/PROCESS, and names a process only during a turn.
func restartHolder(j *model.Job) string {
	parts := strings.Split(j.Checkpoint, "/")
	active := j.State == model.JobRunning || j.State == model.JobWaiting
	if j.Action != model.RestartAction || !active || len(parts) != 3 || parts[2] == "" {
		return ""
	}
	return parts[1]
}

// leaseRestart takes or returns the lease of a rolling restart, if a change of its job has moved the turn.
func leaseRestart(e entry, before, now string) error {
	if before == now {
		return nil
	}
	if b, err := behaviourIn(e.tx); err != nil || !b.estate {
		return err
	}
	if now == "" {
		return e.drop(bucketRecords, keyRestarting)
	}
	if err := mayLease(e, lease.Lease{}, lease.Seen{}, now); err != nil {
		return err
	}
	return e.put(bucketRecords, keyRestarting, now)
}

// acceptClusters forgets the former clusters of the instances on a run's hosts, if its options accept the change.
func acceptClusters(e entry, u *model.Upgrade) error {
	if !slices.Contains(u.Options.Ignore, model.IgnoreCluster) {
		return nil
	}
	members, err := NewView(e.tx).Members()
	for _, m := range members {
		if !u.Options.Selects(m.ID) || !slices.ContainsFunc(m.Services, func(in model.Instance) bool { return in.FormerCluster != "" }) {
			continue
		}
		for i := range m.Services {
			m.Services[i].FormerCluster = ""
		}
		if err := e.put(bucketMembers, []byte(m.ID), m); err != nil {
			return err
		}
	}
	return err
}
