package drive

import (
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// view is the leader's in-memory state beside the record. It is empty on a follower.
type view struct {
	leading   bool
	wait      string // key of the current wait; "" without an upgrade
	waitState        // during that wait
	clock     rollout.Clock
	soak      rollout.Clock
	stall     rollout.Clock
	bake      rollout.Clock

	recent      map[string]answer    // by member
	absentSince map[string]time.Time // by awaited member; zero if it has answered
}

// waitState holds the answers and the handover count of one wait.
type waitState struct {
	healthy     *rollout.Healthy
	tries       int // see rollout.Observed
	answered    map[string]bool
	asked       time.Time // when rollout.Dispatch got answered
	apart       []string
	leaders     []string
	reasons     map[string]string
	instances   map[string][]model.Instance
	silentSince time.Time // since when an awaited member has failed every ping
}

// begin runs before every decision. If a new wait has begun, it discards the previous wait's
// answers and starts the clocks.
func (d *Driver) begin(p ledger.Picture, up *model.Upgrade) {
	d.view = d.currentView(p, up)
	if d.leading && up != nil {
		d.measure(p, up, d.Now())
		rollout.Baked(&d.bake, up, d.Now())
	}
}

// currentView returns the view for the current wait.
func (d *Driver) currentView(p ledger.Picture, up *model.Upgrade) view {
	if !d.Cluster.Leading() {
		return view{}
	}
	v, wait := d.view, ""
	if up != nil {
		wait = d.waitKey(p, up)
	}
	if v.wait != wait {
		v.wait, v.waitState = wait, waitState{}
		if kind.Dispatched(up) && up.Turn != nil { // one survey serves several grants; see answersAge
			v.waitState = waitState{answered: d.answered, reasons: d.reasons, asked: d.asked}
		}
	}
	v.leading = true
	return v
}

// recorded returns the observations that need no survey and no clock.
func (d *Driver) recorded(p ledger.Picture) rollout.Observed {
	return rollout.Observed{Me: d.Self.ID, Leading: d.Cluster.Leading(), Voters: d.Cluster.Voters(), Estate: p.Estate()}
}

func (d *Driver) waitKey(p ledger.Picture, up *model.Upgrade) string {
	if up.Outage.Active() { // it waits for nothing else
		return rollout.WaitKey(up, true)
	}
	held := up.Turn == nil && !spec.Baking(up) && len(d.held(p, up)) > 0 // a bake has no deadline anyway
	s := d.recorded(p)
	s.Estate.Claims = d.claims
	if up.Paused == nil && (held || p.Yields(up, s, d.Now()) != "") {
		return rollout.Yielding
	}
	return rollout.WaitKey(up, d.open(up))
}

// held returns rollout.Observed.Held.
func (d *Driver) held(p ledger.Picture, up *model.Upgrade) map[string]string {
	if p.Holds.Empty() {
		return nil
	}
	if d.Cluster.Leading() {
		p.Holds = p.Holds.ForLeader(d.Self.Boot)
	}
	held := map[string]string{}
	for _, h := range p.DueHolds(up, d.Now()) {
		for _, id := range h.Hosts {
			held[id] = h.Why
		}
	}
	return held
}

// measure updates the wait timers. Each timer continues from the elapsed time that earlier leaders
// recorded.
func (v *view) measure(p ledger.Picture, up *model.Upgrade, now time.Time) (waited, soaked, idled time.Duration) {
	waited = v.clock.Passed(rollout.RecordedWait(up), v.wait, now)
	return waited, rollout.Soaked(&v.soak, up, p.Estate(), now), rollout.Idled(&v.stall, up, p.JobOf(up), now)
}

// See returns this member's observations for a run, which may be nil. It has no side effects.
func (d *Driver) See(p ledger.Picture, up *model.Upgrade) rollout.Observed {
	v := d.currentView(p, up)
	s := rollout.Observed{
		Me: d.Self.ID, Boot: d.Self.Boot, Leading: v.leading, Voters: d.Cluster.Voters(),
		Members: p.Members, Version: d.Self.Version, Gate: p.Cluster.Version, Floor: p.Cluster.Floor,
		Verdict: p.Members[d.Self.ID].Verdict, Healthy: v.healthy, Tries: v.tries, Answered: v.answered, Apart: v.apart,
		Leaders: v.leaders, Reasons: v.reasons, Instances: v.instances, Job: p.JobOf(up), Maintenance: len(p.Maintenances) > 0,
		Estate: p.Estate(), Yields: v.wait == rollout.Yielding, Absent: d.absences(), Owed: p.ServiceData.Owed,
		OpenAttempts: p.ServiceData.Attempts,
	}
	if up == nil {
		return s
	}
	s.Estate.Claims = d.claims
	s.Armed, s.Open = d.subject(up).Prepared(up), d.open(up)
	s.Held = d.held(p, up)
	s.Maintenance = s.Maintenance && !up.Options.Beside()
	if v.leading {
		s.Baked = rollout.Baked(&v.bake, up, d.Now())
		s.Waited, s.Soaked, s.Idled = v.measure(p, up, d.Now())
	}
	return s
}

// windowState says whether a window is open during one second.
type windowState struct {
	text   string
	second int64
	open   bool
}

// open reports whether the run's maintenance window, if any, is open. It keeps the answer, which takes a read of the time zone's file.
func (d *Driver) open(up *model.Upgrade) bool {
	now := d.Now()
	if d.window.text != up.Options.Window || d.window.second != now.Unix() {
		d.window = windowState{up.Options.Window, now.Unix(), rollout.InWindow(up.Options, now)}
	}
	return up.Options.Window == "" || d.window.open
}

const (
	idle = time.Second           // between passes when nothing changes
	soon = 10 * time.Millisecond // shortest sleep before the end of a probation
)

// Nap returns how long this member may sleep if the record does not change.
func (d *Driver) Nap(p ledger.Picture) time.Duration {
	up := p.OrRelease(p.Default())
	if up == nil || !d.Cluster.Leading() || !rollout.UnderWay(up) {
		return idle
	}
	sleep := idle
	for _, turn := range up.Turns() {
		row := up.Member(turn.Member)
		if row != nil && row.Step == model.StepProbation && !kind.Of(up).AnyProcessResumes {
			passed := d.clock.Passed(up.Wait, rollout.WaitKey(up, true), d.Now()) - turn.ProbationAt
			sleep = min(sleep, max(up.Options.Probation-passed, soon))
		}
	}
	return sleep
}
