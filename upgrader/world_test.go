//go:build !race || sweep

// The build tag avoids the race detector: the simulation runs in one goroutine, and the detector would make it
// ten times slower.

package upgrader

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/theseusd/theseus/store/replay"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
	"github.com/theseusd/theseus/upgrader/start"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// world simulates a cluster without network or processes. All members read one copy of the records and act in
// random order, with faults and operator requests in between. They use the real driver and the real state
// machine, on a simulated clock.
type world struct {
	setting
	t       fataler
	roll    func(what string, n int) int // returns one of 0..n-1
	records *fsm.Rehearsal
	picture ledger.Picture // as of the last command
	now     time.Time
	boots   int
	ended   time.Time // when the upgrade last finished
	changes int       // counts changes of the record, the leader and processes
	runs    int
	members map[string]*simulated
	ids     []string
	voters  []string
	left    []string // members excluded by the operator
	leader  string
	calm    bool // no faults and no stale pictures
	events  []string
	percent int             // progress of the current rollback
	moved   map[string]bool // migrations with changes that can be undone
	stale   bool            // the acting member uses a stale picture
	unheard string          // the member whose response is lost
	silent  atomic.Bool     // a call got no response
}

// setting holds a world's parameters.
type setting struct {
	voters, observers, left int

	build     build
	options   model.Options
	mishaps   map[mishap]bool // failures that happen once
	faults    int             // kills, disk restores and time jumps
	elections int             // number of elections, each won by a random voter that is up
	acts      int             // operator requests
	mute      int             // one in this many surveys misses a member; 0 means never

	migrations []model.Migration // in the package
	failures   int               // failed migration attempts
	hangs      int               // stalls of a write-blocking migration
}

// build describes how the new version behaves.
type build int

const (
	good  build = iota
	flaky       // crashes twice after each swap, then works
	dying       // crashes until it is replaced
)

// mishap is a failure that happens at most once in a world.
type mishap int

const (
	trialFails mishap = iota
	canaryFails
	recordsDiverge
	previousBinaryLost
	previousCrashes // in a rollback, the previous binary does not start
	dataLeft
	mishapKinds
)

type simulated struct {
	id       string
	up       bool
	swapping bool   // down because of its swap
	path     string // the image of its binary on disk
	image    string // the one that runs, or ran last
	left     string // the image that it ran before this attempt
	boot     string
	armed    int
	deaths   int // in this attempt
	verdict  *model.Verdict
	before   ledger.Picture // the picture at its last move

	driver *drive.Driver
	asked  string // the wait in which it last surveyed the others
}

func (m *simulated) version() string {
	if m.image == sample.NewImage {
		return "1.1.0"
	}
	return "1.0.0"
}

// emptyRecords returns empty records, which any number of worlds can reuse.
func emptyRecords(t *testing.T) *replay.Copy {
	t.Helper()
	c, err := replay.New(filepath.Join(t.TempDir(), "records.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// inWorld calls f with a world in which an upgrade has just started.
func inWorld(t fataler, c *replay.Copy, s setting, roll func(string, int) int, f func(*world)) {
	err := c.Rehearse(func(r *fsm.Rehearsal) error {
		w := &world{setting: s, t: t, roll: roll, records: r, members: map[string]*simulated{}, moved: map[string]bool{}, now: time.Unix(0, 0)}
		w.begin()
		f(w)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func (w *world) begin() {
	w.must(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}})
	for i := range w.setting.voters + w.observers {
		m := &simulated{id: fmt.Sprintf("n%04d", i+1), up: true, image: sample.OldImage, path: sample.OldImage, boot: w.nextBoot()}
		m.driver = w.driverOf(m)
		w.members[m.id] = m
		w.ids = append(w.ids, m.id)
		w.report(m)
	}
	w.voters = w.ids[:w.setting.voters]
	w.leader = w.voters[w.roll("leader", len(w.voters))]
	for _, id := range w.ids[max(1, len(w.ids)-w.setting.left):] {
		if observer := !w.votes(id); id != w.leader && (observer || len(w.voters) > 2) { // the others must form a quorum
			w.left = append(w.left, id)
		}
	}
	u := sample.Rollout()
	u.ID, u.Phase, u.Runs, u.Members = "u", model.PhaseStaged, 0, nil
	u.Archive.Migrations = w.migrations
	w.must(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: u.ID, Archive: u.Archive}})
	w.must(fsm.OpStageCommit, fsm.StageCommit{ID: u.ID, Upgrade: *u})
	w.start()
}

func (w *world) nextBoot() string {
	w.boots++
	return fmt.Sprint("boot", w.boots)
}

func (w *world) votes(id string) bool { return slices.Contains(w.voters, id) }

func (w *world) upgrade() *model.Upgrade { return w.picture.Upgrade }

// apply applies a command and returns its result. It fails the test if the protocol level forbids the
// command.
func (w *world) apply(op fsm.Op, body any) error {
	if op != fsm.OpClusterInit {
		if err := fsm.Gate(op, w.picture.Cluster); err != nil {
			w.fail("proposed %s: %v", op, err)
		}
	}
	err := w.records.Apply(fsm.New(op, body))
	if err != nil && !errors.Is(err, fsm.ErrConflict) {
		w.fail("%s: %v", op, err)
	}
	if err == nil {
		if op != fsm.OpUpgradeElapsed && op != fsm.OpUpgradeWait { // these repeat throughout a wait
			w.changes++
		}
		w.look(body)
	}
	return err
}

// must is like apply for a command based on a fresh picture, which must not be refused.
func (w *world) must(op fsm.Op, body any) {
	if err := w.apply(op, body); err != nil {
		w.fail("%s was refused although the picture was fresh: %v, %+v", op, err, body)
	}
}

// look brings the picture up to date after a command.
func (w *world) look(body any) {
	if m, is := body.(fsm.UpgradeMove); is && m.To == model.PhaseFinished {
		w.ended = w.now
	}
	v, p := w.records.View(), &w.picture
	var errs [5]error
	p.Cluster, errs[0] = v.Cluster()
	p.Upgrade, errs[1] = v.Upgrade()
	p.Release, errs[2] = v.Release()
	p.Staging, errs[3] = v.Staging()
	if errors.Join(errs[:]...) == nil {
		p.Job, errs[3] = ledger.JobAtWork(v, p.Record())
	}
	if r, is := body.(fsm.MemberReport); is {
		members := maps.Clone(p.Members)
		if members == nil {
			members = map[string]model.Member{}
		}
		members[r.Member.ID], errs[4] = v.Member(r.Member.ID)
		p.Members = members
	}
	if err := errors.Join(errs[:]...); err != nil {
		w.fail("look: %v", err)
	}
}

func (w *world) logf(format string, args ...any) {
	if len(w.events) > 200 {
		w.events = slices.Delete(w.events, 0, 100)
	}
	w.events = append(w.events, w.now.Sub(time.Unix(0, 0)).String()+" "+fmt.Sprintf(format, args...))
}

func (w *world) fail(format string, args ...any) {
	story := strings.Join(w.events[max(0, len(w.events)-60):], "\n")
	record := ""
	if u := w.upgrade(); u != nil {
		record = fmt.Sprintf("phase %s, stop %v, paused %v, roll-back %q, turn %+v, final %q, floor %q", u.Phase, u.Stop, u.Paused, u.Rollback, u.Turn, u.Final, w.picture.Cluster.Floor)
		for _, p := range u.Members[:min(len(u.Members), 12)] {
			record += fmt.Sprintf("\n  %s %s attempt %d (%d before) runs %s, up %v: %s", p.ID, p.Step, p.Attempt, p.Before, w.members[p.ID].image, w.members[p.ID].up, p.Reason)
		}
	}
	w.t.Fatalf("%s\n%+v, left out %v, leader %s\n%s\n%s", fmt.Sprintf(format, args...), w.setting, w.left, w.leader, record, story)
}

// once reports whether a mishap happens now, and prevents it from happening again.
func (w *world) once(m mishap) bool {
	due := w.mishaps[m] && w.roll("mishap", 2) == 0
	if due {
		delete(w.mishaps, m)
		w.logf("mishap %d", m)
	}
	return due
}

func (w *world) reported(m *simulated) model.Member {
	return model.Member{ID: m.id, Name: m.id, Version: m.version(), Image: m.image, Platform: "linux/amd64", Boot: m.boot, Verdict: m.verdict, Observer: w.voters != nil && !w.votes(m.id)}
}

func (w *world) report(m *simulated) {
	w.must(fsm.OpMemberReport, fsm.MemberReport{Member: w.reported(m)})
}

// quorum reports whether more than half of the voters are up.
func (w *world) quorum() bool {
	up := 0
	for _, id := range w.voters {
		if w.members[id].up {
			up++
		}
	}
	return up > len(w.voters)/2
}

func (w *world) lead(id string) {
	w.logf("%s leads", id)
	w.leader = id
	w.changes++
}

// move lets one member take one action: restart if it is down, or else follow Next.
func (w *world) move(id string) {
	m := w.members[id]
	w.now = w.now.Add(50 * time.Millisecond)
	switch {
	case !m.up:
		w.startMember(m)
		return
	case !w.quorum():
		return
	case w.leader == "" || !w.members[w.leader].up:
		if !w.votes(id) {
			return
		}
		w.lead(id)
	}
	p, fresh := w.picture, true
	if !w.calm && w.sameRun(m.before) && w.roll("old picture", 8) == 0 {
		p, fresh = m.before, false
	}
	m.before = w.picture
	if fresh && w.reportStale(m) {
		w.report(m)
		return
	}
	before := w.changes
	if worked := w.leader == id && (w.calm || w.roll("work", 2) == 0) && w.work(m); worked {
		return
	}
	if w.act(m, p, fresh); w.changes != before {
		w.checkAlways()
	}
}

// sameRun reports whether a stale picture is from the current run. A real proposal times out long before
// another run can begin.
func (w *world) sameRun(p ledger.Picture) bool {
	return p.Members != nil && (p.Upgrade == nil || w.upgrade() == nil || p.Upgrade.Runs == w.upgrade().Runs)
}

// reportStale reports whether a member's record is out of date.
func (w *world) reportStale(m *simulated) bool {
	on := w.picture.Members[m.id]
	return on.Boot != m.boot || on.Image != m.image || m.verdict != nil && on.Verdict == nil || m.verdict != nil && *on.Verdict != *m.verdict
}

// act checks a member's next action and has its driver perform it. With a stale picture it only proposes
// commands, since real effects read the record again first.
func (w *world) act(m *simulated, p ledger.Picture, fresh bool) {
	var a rollout.Action
	if on := p; on.Record() != nil {
		on.Upgrade = on.Record()
		s := m.driver.See(on)
		a = rollout.Next(on.Upgrade, s)
		w.checkAction(m, on, s, a)
	}
	if w.stale = !fresh; w.stale && a.Do != "" {
		return
	}
	if !w.calm && w.mute > 0 && a.Do == rollout.Survey && w.roll("mute", w.mute) == 0 {
		w.unheard = w.ids[w.roll("who", len(w.ids))]
	}
	if a.Do == rollout.Survey {
		m.asked = rollout.WaitKey(p.Record(), true)
	}
	if a.Op != "" || a.Do != "" {
		w.logf("%s: %s%s %s%+v", m.id, a.Op, a.Do, a.To, a.Body)
	}
	if _, err := m.driver.Drive(context.Background(), p); errors.Is(err, drive.ErrNoEffect) {
		w.fail("%s: %v", m.id, err)
	} else if err != nil {
		w.logf("%s: %v", m.id, err)
	}
	w.unheard = ""
	if w.silent.Swap(false) {
		w.now = w.now.Add(peer.Limit)
	}
}

// work has the leader do the next of the current job's four parts, and reports whether it did.
func (w *world) work(m *simulated) bool {
	const bits = 4
	j := w.picture.Job
	if w.hangs > 0 && rollout.HoldsWrites(w.picture.Record(), j) { // it hangs until it is paused
		w.now = w.now.Add(10 * time.Second)
		return false
	}
	if j == nil || j.Migration.Paused != "" || j.State != model.JobWaiting && j.State != model.JobRunning {
		return false
	}
	end := fsm.JobEnd{ID: j.ID, Epoch: j.Epoch, To: model.JobDone}
	switch {
	case j.State == model.JobWaiting || j.Boot != m.boot:
		w.must(fsm.OpJobTake, fsm.JobTake{ID: j.ID, Epoch: j.Epoch, Runner: m.id, Boot: m.boot})
	case w.failures > 0 && w.roll("failure", 2) == 0:
		w.failures--
		end.To, end.Error = model.JobWaiting, "a failure"
		if j.Failures+1 >= rollout.Attempts {
			end.To = model.JobFailed
		}
		w.must(fsm.OpJobEnd, end)
	case j.Done == bits:
		w.must(fsm.OpJobEnd, end)
	default:
		w.must(fsm.OpJobProgress, fsm.JobProgress{ID: j.ID, Epoch: j.Epoch, Done: j.Done + 1, Total: bits, Checkpoint: fmt.Sprint(j.Done + 1)})
	}
	if up := w.picture.Record(); up.Archive.Migration(j.Action).Undo {
		w.moved[j.Action] = !j.Migration.Undo || j.Done < bits
	}
	w.logf("%s works on %s: %+v", m.id, j.ID, w.picture.Job)
	w.checkAlways()
	return true
}

// driverOf returns a new driver, as after a member's start.
func (w *world) driverOf(m *simulated) *drive.Driver {
	self := w.reported(m)
	return drive.New(drive.Config{Self: self, Cluster: simNode{w: w, m: m}, Applied: func() uint64 { return 0 }, Daemon: simNode{w: w, m: m},
		Apart: func(context.Context, ledger.Picture) ([]string, error) {
			if w.once(recordsDiverge) {
				return []string{"the members' records differ"}, nil
			}
			return nil, nil
		},
		Busy: func(time.Duration) {}, Now: func() time.Time { return w.now }, Log: slog.New(slog.DiscardHandler)})
}

// simNode is a member's drive.Cluster and drive.Subject.
type simNode struct {
	w *world
	m *simulated
}

func (p simNode) Leading() bool    { return p.w.leader == p.m.id }
func (p simNode) Voters() []string { return p.w.voters }

// Propose fails the test if a command based on a fresh picture is refused.
func (p simNode) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	var body any = c.Body
	if c.Op == fsm.OpUpgradeMove {
		var move fsm.UpgradeMove
		if err := json.Unmarshal(c.Body, &move); err != nil {
			p.w.fail("read %s: %v", c.Op, err)
		}
		body = move
	}
	if p.w.stale {
		return fsm.Answer{}, p.w.apply(c.Op, body)
	}
	p.w.must(c.Op, body)
	return fsm.Answer{}, nil
}

func (p simNode) HandOver(_ context.Context, to string) error {
	p.w.lead(to)
	return nil
}

func (p simNode) Ping(_ context.Context, member string) error {
	if !p.w.members[member].up {
		return errors.New("connection refused")
	}
	return nil
}

// Call answers a health check. It is safe for concurrent use.
func (p simNode) Call(_ context.Context, member, _ string, _, out any) error {
	if to := p.w.members[member]; to.up && member != p.w.unheard {
		*out.(*peer.Health) = peer.Health{Boot: to.boot, Image: to.image}
		return nil
	}
	p.w.silent.Store(true)
	return errors.New("no answer")
}

func (p simNode) Survey(ctx context.Context, on ledger.Picture) (drive.Survey, error) {
	return drive.SurveyMembers(ctx, p, p.m.id, on), nil
}

func (p simNode) Prepared(*model.Upgrade) int { return p.m.armed }

func (p simNode) Do(_ context.Context, on ledger.Picture, a rollout.Action) error {
	w, m, up := p.w, p.m, on.Upgrade
	switch a.Do {
	case rollout.Check:
		var found []string
		if w.once(trialFails) {
			found = []string{"a finding"}
		}
		w.must(fsm.OpUpgradeChecked, fsm.UpgradeChecked{ID: up.ID, Run: up.Runs, Member: m.id, Findings: found})
	case rollout.BackUp:
		w.must(fsm.OpUpgradeBackup, fsm.UpgradeBackup{ID: up.ID, Run: up.Runs, Backup: "b"})
	case rollout.Arm:
		w.arm(m, up)
	case rollout.Drain:
		w.must(fsm.OpTurnStep, fsm.TurnStep{ID: up.ID, Member: m.id, Attempt: up.Turn.Attempt,
			From: model.StepDraining, To: model.StepLeaving, Boot: m.boot, Note: m.id + ": restarting (timeout 1h)"})
	case rollout.Swap:
		w.swap(m)
	case rollout.Prove:
		w.prove(a.To, up)
	case rollout.Verify:
		w.must(fsm.OpUpgradeVerified, fsm.UpgradeMember{ID: up.ID, Member: m.id})
	case rollout.Complete:
		if w.once(dataLeft) {
			w.must(fsm.OpUpgradeRemigrate, fsm.UpgradeRemigrate{ID: up.ID, Names: []string{up.Migrated[0]}})
			break
		}
		done := rollout.Completion(up, m.driver.See(w.picture))
		w.must(done.Op, done.Body)
	default:
		return drive.ErrNoEffect
	}
	return nil
}

func (w *world) arm(m *simulated, up *model.Upgrade) {
	if up.Turn.Back && w.once(previousBinaryLost) {
		w.must(fsm.OpTurnStep, fsm.TurnStep{ID: up.ID, Member: m.id, Attempt: up.Turn.Attempt, From: up.Member(m.id).Step, To: model.StepFailed,
			Boot: m.boot, Reason: "the way back is not there", Note: m.id + ": failed: the way back is not there"})
		return
	}
	m.armed, m.deaths, m.left = up.Turn.Attempt, 0, m.image
	w.changes++
}

func (w *world) swap(m *simulated) {
	w.checkSwap(m)
	p := w.picture
	p.Upgrade = p.Record()
	m.path, m.up, m.swapping = rollout.Look(p.Upgrade, m.driver.See(p)).Aim(m.id), false, true
	w.changes++
}

func (w *world) prove(to string, up *model.Upgrade) {
	if !w.members[to].up {
		w.now = w.now.Add(peer.Limit)
		return
	}
	proof := model.Proof{Run: up.Runs, Member: to}
	if w.once(canaryFails) {
		proof.Findings, proof.Unfit = []string{"it does not work"}, w.roll("unfit", 2) == 0
	}
	w.must(fsm.OpUpgradeProof, fsm.UpgradeProof{ID: up.ID, Proof: proof})
}

// startMember starts a member on the binary at its path, which may crash. After the third crash in an
// attempt, the previous image is restored.
func (w *world) startMember(m *simulated) {
	w.changes++
	if w.crashes(m) {
		if m.deaths++; m.deaths >= rollout.Attempts {
			w.logf("%s is reverted by its watcher", m.id)
			m.path, m.verdict = m.left, &model.Verdict{Upgrade: "u", Attempt: m.armed, Reason: "died three times"}
		}
		return
	}
	m.up, m.swapping, m.boot, m.image = true, false, w.nextBoot(), m.path
	m.driver, m.asked, m.before = w.driverOf(m), "", ledger.Picture{}
	w.logf("%s starts on %s as %s", m.id, m.image, m.boot)
	if w.leader == m.id && len(w.voters) > 1 {
		w.leader = ""
	}
}

func (w *world) crashes(m *simulated) bool {
	switch {
	case m.path == m.left || m.armed == 0:
		return false
	case m.path == sample.NewImage:
		return w.build == dying || w.build == flaky && m.deaths < rollout.Attempts-1
	}
	return w.mishaps[previousCrashes]
}

func (w *world) kill(m *simulated) {
	w.logf("%s is killed", m.id)
	m.up = false
	w.changes++
}

// restoreDisk kills a member and gives it a disk from before the upgrade.
func (w *world) restoreDisk(m *simulated) {
	w.kill(m)
	m.path, m.left, m.armed = sample.OldImage, "", 0
	w.logf("%s has its old image back", m.id)
}

// fault injects one random fault.
func (w *world) fault() {
	m := w.members[w.likely()]
	switch w.roll("fault", 5) {
	case 0:
		w.restoreDisk(m)
	case 1:
		if u := w.upgrade(); u != nil {
			w.now = w.now.Add(rollout.Limit(u) + time.Second)
			w.logf("the clock jumps past the limit")
		}
	default:
		w.kill(m)
	}
}

// operate makes a random operator request, which may be invalid.
func (w *world) operate() {
	u := w.upgrade()
	if u == nil {
		return
	}
	ref := fsm.UpgradeRef{ID: u.ID}
	var err error
	switch act := w.roll("act", 8); {
	case act == 0:
		if u.Phase.Status() == "working" {
			err = w.apply(fsm.OpUpgradeStop, ref)
		} else {
			err = w.apply(fsm.OpUpgradeClear, ref)
		}
		w.logf("the operator unstages: %v", err)
	case act == 1:
		w.start()
	case act < 4:
		err = w.apply(fsm.OpUpgradePause, fsm.UpgradePause{ID: u.ID, By: "admin"})
		w.logf("the operator pauses: %v", err)
	case act < 6:
		err = w.apply(fsm.OpUpgradeResume, ref)
		w.logf("the operator resumes: %v", err)
	default:
		err = w.apply(fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: u.ID, By: "admin"})
		w.logf("the operator requests a rollback: %v", err)
	}
}

// start tries to start the staged upgrade, or to retry a failed one.
func (w *world) start() bool {
	u := w.upgrade()
	o := w.options
	o.Force = w.picture.Cluster.FailedBefore(u.Archive) != ""
	o.Exclude = w.left
	var before *model.Upgrade
	if u.Runs > 0 {
		before = u
	}
	err := w.apply(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: u.ID, Options: o, Members: start.Rows(w.picture, before, w.left), Note: start.Note(w.picture, o, "admin")})
	w.logf("the operator starts: %v", err)
	if err == nil {
		w.runs++
		for _, id := range w.left { // excluded members are usually down
			w.kill(w.members[id])
		}
	}
	return err == nil
}

// likely returns a random member, preferring the leader, the holder of the turn, and members that are down.
func (w *world) likely() string {
	switch u := w.upgrade(); w.roll("kind", 8) {
	case 0, 1, 2:
		if w.leader != "" {
			return w.leader
		}
	case 3, 4, 5:
		if u != nil && u.Turn != nil {
			return u.Turn.Member
		}
	case 6:
		if down := w.down(); len(down) > 0 {
			return down[w.roll("down", len(down))]
		}
	}
	return w.ids[w.roll("who", len(w.ids))]
}

func (w *world) down() (ids []string) {
	for _, id := range w.ids {
		if !w.members[id].up {
			ids = append(ids, id)
		}
	}
	return ids
}

// elect makes a random voter the leader, if it is up.
func (w *world) elect() {
	if id := w.voters[w.roll("elected", len(w.voters))]; w.members[id].up {
		w.lead(id)
	}
}

// runWithFaults makes a number of moves, with faults and operator requests.
func (w *world) runWithFaults(moves int) {
	for range moves {
		if w.over() {
			return
		}
		switch event := w.roll("turn of events", 16); {
		case event == 0 && w.faults > 0:
			w.faults--
			w.fault()
		case event == 1 && w.elections > 0 && w.quorum():
			w.elections--
			w.elect()
		case w.acts > 0 && w.quorum() && (event == 2 || event < 6 && w.turnUnclaimed()):
			w.acts--
			w.operate()
		default:
			w.move(w.likely())
		}
	}
}

// turnUnclaimed reports whether a turn is granted but not claimed.
func (w *world) turnUnclaimed() bool { return w.upgrade().Turn != nil && !w.upgrade().Turn.Claimed }

// over reports whether the upgrade has no work left.
func (w *world) over() bool {
	u := w.upgrade()
	return u == nil || u.Completed && len(rollout.Unfinished(u, model.Contract, model.Task)) == 0
}

// settle runs all members without faults until nothing changes, even as time passes.
func (w *world) settle() {
	w.calm = true
	defer func() { w.calm = false }()
	bound := 200 + 60*(w.runs+1)*len(w.ids) + 60*len(w.migrations)
	for round, quiet := 0, 0; quiet < 9; round++ {
		if round > bound {
			w.fail("still changing after %d rounds without a fault", round)
		}
		before := w.changes
		for _, id := range w.busy(quiet) {
			w.move(id)
		}
		switch quiet++; {
		case w.changes != before:
			quiet = 0
		case quiet == 3:
			w.now = w.now.Add(w.options.Probation + time.Second)
		case quiet == 6 && w.upgrade() != nil:
			w.now = w.now.Add(rollout.Limit(w.upgrade()) + time.Second)
		}
	}
	w.logf("idle")
}

// busy returns the members that may have work, or all members after several quiet rounds.
func (w *world) busy(quiet int) []string {
	u := w.upgrade()
	if quiet > 4 || u == nil || u.Phase == model.PhaseChecking || u.Phase == model.PhaseVerifying || len(w.ids) < 20 {
		return w.ids
	}
	ids := w.down()
	if w.leader != "" && !slices.Contains(ids, w.leader) {
		ids = append(ids, w.leader)
	}
	if u.Turn != nil && !slices.Contains(ids, u.Turn.Member) {
		ids = append(ids, u.Turn.Member)
	}
	return ids
}
