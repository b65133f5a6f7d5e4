//go:build !race || sweep

// The race detector makes it ten times as slow, and it is one goroutine.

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

// world is a cluster without network or processes: one copy of the records that
// all members read, members that act on it in any order, faults and an operator
// in between. Each member has the driver that real ones have; what its commands do
// comes from the store, and time from the world.
type world struct {
	setting
	t       judge
	roll    func(what string, n int) int // one of 0..n-1
	records *fsm.Rehearsal
	picture ledger.Picture // as of the last command
	now     time.Time
	boots   int
	ended   time.Time // when it last finished
	changes int       // of the record, of who leads, of processes
	runs    int
	members map[string]*simulated
	ids     []string
	voters  []string
	left    []string // out of the run, by the operator
	leader  string
	calm    bool // no faults, and nobody acts on an old picture
	told    []string
	percent int             // of the rollback under way
	moved   map[string]bool // migrations that have touched data which they can move back
	stale   bool            // whoever acts goes by an old picture
	unheard string          // the member whose answer gets lost
	silent  atomic.Bool     // somebody was asked, and has not answered
}

// setting is what a world is given.
type setting struct {
	voters, observers, left int

	build     build
	options   model.Options
	misfits   map[misfit]bool // what goes wrong once
	faults    int             // kills, restores, leaps
	elections int             // of any member that is up
	acts      int             // of the operator
	mute      int             // one in so many surveys misses a member; 0: none

	migrations []model.Migration // that the package brings
	failures   int               // attempts at them that fail
	hangs      int               // times that one that holds the writes of others makes no progress
}

// build is how the new version behaves.
type build int

const (
	good  build = iota
	frail       // dies twice at each swap, and works
	dying       // dies until it is replaced
)

// misfit is something that a member finds or meets, once in a world.
type misfit int

const (
	trialFinds misfit = iota
	proofFinds
	recordsApart
	wayBackGone
	oldDies // in a rollback, the kept binary does not come up
	dataLeft
	misfitKinds
)

type simulated struct {
	id       string
	up       bool
	swapping bool   // down by our own doing
	path     string // the image at its path
	image    string // the one that runs, or ran last
	left     string // the image that its attempt left
	boot     string
	armed    int
	deaths   int // in this attempt
	verdict  *model.Verdict
	before   ledger.Picture // that it saw when it last moved

	driver *drive.Driver
	asked  string // the wait in which it asked the others last
}

func (m *simulated) version() string {
	if m.image == sample.NewImage {
		return "1.1.0"
	}
	return "1.0.0"
}

// stage is records with nothing in them, for any number of worlds.
func stage(t *testing.T) *replay.Copy {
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

// inWorld makes a world in which an upgrade has just been started.
func inWorld(t judge, c *replay.Copy, s setting, roll func(string, int) int, f func(*world)) {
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
		if observer := !w.votes(id); id != w.leader && (observer || len(w.voters) > 2) { // the rest must be a quorum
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

// apply is a command that becomes part of the record, if the protocol level lets
// it; the error is its answer.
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
		if op != fsm.OpUpgradeElapsed && op != fsm.OpUpgradeWait { // that goes on for as long as one waits
			w.changes++
		}
		w.look(body)
	}
	return err
}

// must is apply for what cannot be refused: whoever proposes it has just looked.
func (w *world) must(op fsm.Op, body any) {
	if err := w.apply(op, body); err != nil {
		w.fail("%s was proposed by one who had just looked, and refused: %v, %+v", op, err, body)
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

func (w *world) tell(format string, args ...any) {
	if len(w.told) > 200 {
		w.told = slices.Delete(w.told, 0, 100)
	}
	w.told = append(w.told, w.now.Sub(time.Unix(0, 0)).String()+" "+fmt.Sprintf(format, args...))
}

func (w *world) fail(format string, args ...any) {
	story := strings.Join(w.told[max(0, len(w.told)-60):], "\n")
	record := ""
	if u := w.upgrade(); u != nil {
		record = fmt.Sprintf("phase %s, stop %v, paused %v, roll-back %q, turn %+v, final %q, floor %q", u.Phase, u.Stop, u.Paused, u.Rollback, u.Turn, u.Final, w.picture.Cluster.Floor)
		for _, p := range u.Members[:min(len(u.Members), 12)] {
			record += fmt.Sprintf("\n  %s %s attempt %d (%d before) runs %s, up %v: %s", p.ID, p.Step, p.Attempt, p.Before, w.members[p.ID].image, w.members[p.ID].up, p.Reason)
		}
	}
	w.t.Fatalf("%s\n%+v, left out %v, leader %s\n%s\n%s", fmt.Sprintf(format, args...), w.setting, w.left, w.leader, record, story)
}

// once reports whether a misfit is due, and that it has been.
func (w *world) once(m misfit) bool {
	due := w.misfits[m] && w.roll("misfit", 2) == 0
	if due {
		delete(w.misfits, m)
		w.tell("misfit %d", m)
	}
	return due
}

func (w *world) reported(m *simulated) model.Member {
	return model.Member{ID: m.id, Name: m.id, Version: m.version(), Image: m.image, Platform: "linux/amd64", Boot: m.boot, Verdict: m.verdict, Observer: w.voters != nil && !w.votes(m.id)}
}

func (w *world) report(m *simulated) {
	w.must(fsm.OpMemberReport, fsm.MemberReport{Member: w.reported(m)})
}

// quorum: nothing is written without one.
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
	w.tell("%s leads", id)
	w.leader = id
	w.changes++
}

// move lets one member do one thing: come back if it is down, or what Next says.
func (w *world) move(id string) {
	m := w.members[id]
	w.now = w.now.Add(50 * time.Millisecond)
	switch {
	case !m.up:
		w.come(m)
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
	if fresh && w.strange(m) {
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

// sameRun: a picture may be acted on still. A proposal is given up long before a
// run can end and another begin.
func (w *world) sameRun(p ledger.Picture) bool {
	return p.Members != nil && (p.Upgrade == nil || w.upgrade() == nil || p.Upgrade.Runs == w.upgrade().Runs)
}

// strange: what is on record of it is not what it is.
func (w *world) strange(m *simulated) bool {
	on := w.picture.Members[m.id]
	return on.Boot != m.boot || on.Image != m.image || m.verdict != nil && on.Verdict == nil || m.verdict != nil && *on.Verdict != *m.verdict
}

// act has a member do what its driver does, once that is held against what must be. On an
// old picture it only proposes: an effect looks at the record again before anything is lost.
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
		w.tell("%s: %s%s %s%+v", m.id, a.Op, a.Do, a.To, a.Body)
	}
	if _, err := m.driver.Drive(context.Background(), p); errors.Is(err, drive.ErrNoEffect) {
		w.fail("%s: %v", m.id, err)
	} else if err != nil {
		w.tell("%s: %v", m.id, err)
	}
	w.unheard = ""
	if w.silent.Swap(false) {
		w.now = w.now.Add(peer.Limit)
	}
}

// work is the leader doing the next bit of the job at work, of four; it reports whether
// there was one.
func (w *world) work(m *simulated) bool {
	const bits = 4
	j := w.picture.Job
	if w.hangs > 0 && rollout.HoldsWrites(w.picture.Record(), j) { // it does until it is paused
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
	w.tell("%s works on %s: %+v", m.id, j.ID, w.picture.Job)
	w.checkAlways()
	return true
}

// driverOf is a driver as a member makes it when it begins.
func (w *world) driverOf(m *simulated) *drive.Driver {
	self := w.reported(m)
	return drive.New(drive.Config{Self: self, Cluster: place{w: w, m: m}, Applied: func() uint64 { return 0 }, Daemon: place{w: w, m: m},
		Apart: func(context.Context, ledger.Picture) ([]string, error) {
			if w.once(recordsApart) {
				return []string{"the members' records differ"}, nil
			}
			return nil, nil
		},
		Busy: func(time.Duration) {}, Now: func() time.Time { return w.now }, Log: slog.New(slog.DiscardHandler)})
}

// place is a member's drive.Cluster and drive.Subject.
type place struct {
	w *world
	m *simulated
}

func (p place) Leading() bool    { return p.w.leader == p.m.id }
func (p place) Voters() []string { return p.w.voters }

// Propose fails the world when a member is refused that has just looked.
func (p place) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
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

func (p place) HandOver(_ context.Context, to string) error {
	p.w.lead(to)
	return nil
}

func (p place) Ping(_ context.Context, member string) error {
	if !p.w.members[member].up {
		return errors.New("connection refused")
	}
	return nil
}

// Call asks a member whether it is well. Many may be asked at once.
func (p place) Call(_ context.Context, member, _ string, _, out any) error {
	if to := p.w.members[member]; to.up && member != p.w.unheard {
		*out.(*peer.Health) = peer.Health{Boot: to.boot, Image: to.image}
		return nil
	}
	p.w.silent.Store(true)
	return errors.New("no answer")
}

func (p place) Survey(ctx context.Context, on ledger.Picture) (drive.Survey, error) {
	return drive.SurveyMembers(ctx, p, p.m.id, on), nil
}

func (p place) Prepared(*model.Upgrade) int { return p.m.armed }

func (p place) Do(_ context.Context, on ledger.Picture, a rollout.Action) error {
	w, m, up := p.w, p.m, on.Upgrade
	switch a.Do {
	case rollout.Check:
		var found []string
		if w.once(trialFinds) {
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
	if up.Turn.Back && w.once(wayBackGone) {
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
	if w.once(proofFinds) {
		proof.Findings, proof.Unfit = []string{"it does not work"}, w.roll("unfit", 2) == 0
	}
	w.must(fsm.OpUpgradeProof, fsm.UpgradeProof{ID: up.ID, Proof: proof})
}

// come is a member coming up on whatever binary is at its path, or dying of it.
// At the third death of an attempt the image that it left is restored.
func (w *world) come(m *simulated) {
	w.changes++
	if w.deadly(m) {
		if m.deaths++; m.deaths >= rollout.Attempts {
			w.tell("%s is put back", m.id)
			m.path, m.verdict = m.left, &model.Verdict{Upgrade: "u", Attempt: m.armed, Reason: "died three times"}
		}
		return
	}
	m.up, m.swapping, m.boot, m.image = true, false, w.nextBoot(), m.path
	m.driver, m.asked, m.before = w.driverOf(m), "", ledger.Picture{}
	w.tell("%s comes on %s as %s", m.id, m.image, m.boot)
	if w.leader == m.id && len(w.voters) > 1 {
		w.leader = ""
	}
}

func (w *world) deadly(m *simulated) bool {
	switch {
	case m.path == m.left || m.armed == 0:
		return false
	case m.path == sample.NewImage:
		return w.build == dying || w.build == frail && m.deaths < rollout.Attempts-1
	}
	return w.misfits[oldDies]
}

func (w *world) kill(m *simulated) {
	w.tell("%s is killed", m.id)
	m.up = false
	w.changes++
}

// fault harms the cluster in one way.
func (w *world) fault() {
	m := w.members[w.likely()]
	switch w.roll("fault", 5) {
	case 0:
		w.kill(m)
		m.path, m.left, m.armed = sample.OldImage, "", 0 // somebody restored its disk
		w.tell("%s has its old image back", m.id)
	case 1:
		if u := w.upgrade(); u != nil {
			w.now = w.now.Add(rollout.Limit(u) + time.Second)
			w.tell("time flies")
		}
	default:
		w.kill(m)
	}
}

// operate is an operator doing something, sensible or not.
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
		w.tell("the operator clears away: %v", err)
	case act == 1:
		w.start()
	case act < 4:
		err = w.apply(fsm.OpUpgradePause, fsm.UpgradePause{ID: u.ID, By: "admin"})
		w.tell("the operator pauses: %v", err)
	case act < 6:
		err = w.apply(fsm.OpUpgradeResume, ref)
		w.tell("the operator resumes: %v", err)
	default:
		err = w.apply(fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: u.ID, By: "admin"})
		w.tell("the operator asks to go back: %v", err)
	}
}

// start starts what is staged, or again what failed, if that may be.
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
	w.tell("the operator starts: %v", err)
	if err == nil {
		w.runs++
		for _, id := range w.left { // as they are down, most often
			w.kill(w.members[id])
		}
	}
	return err == nil
}

// likely is a member that matters now, most of the time.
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

// elect makes any voter the leader that is up.
func (w *world) elect() {
	if id := w.voters[w.roll("elected", len(w.voters))]; w.members[id].up {
		w.lead(id)
	}
}

// live is a time of faults.
func (w *world) live(moves int) {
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
		case w.acts > 0 && w.quorum() && (event == 2 || event < 6 && w.tense()):
			w.acts--
			w.operate()
		default:
			w.move(w.likely())
		}
	}
}

// tense: a turn is given and not taken yet.
func (w *world) tense() bool { return w.upgrade().Turn != nil && !w.upgrade().Turn.Claimed }

// over: nothing is left to come of it.
func (w *world) over() bool {
	u := w.upgrade()
	return u == nil || u.Completed && len(rollout.Unfinished(u, model.Contract, model.Task)) == 0
}

// settle is a time without faults, in which everybody gets its turn. It ends when
// nothing happens any more, however long one waits.
func (w *world) settle() {
	w.calm = true
	defer func() { w.calm = false }()
	bound := 200 + 60*(w.runs+1)*len(w.ids) + 60*len(w.migrations)
	for round, quiet := 0, 0; quiet < 9; round++ {
		if round > bound {
			w.fail("no end in sight after %d rounds without a fault", round)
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
	w.tell("nothing happens any more")
}

// busy are the members that have something to do. When they do nothing for long,
// all are asked.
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
