package simulation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"reflect"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/rig"
	"github.com/theseusd/theseus/upgrader/agent/wiring"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/self"
	servicejob "github.com/theseusd/theseus/upgrader/service"
)

// process is one theseusd, from its start to its exit.
type process struct {
	nodetest.NoCluster
	nodetest.NoRecords
	w    *world
	m    *member
	self model.Member
	ctx  context.Context
	exit context.CancelFunc

	node      *node.Node
	driver    *drive.Driver
	agent     *wiring.Agent
	restarter *self.Restarter
	migrator  *servicejob.Migrator
	keeper    *servicejob.Keeper
	rig.Handlers

	// Used only by the main loop.
	effect  rollout.Effect // the agent's last effect
	attempt *attempt
	stressedLoop
	passed time.Time // the last pass
	seen   uint64    // world.applied at that time

	// Guarded by world.mu.
	woken   bool
	busy    bool            // the loop is in a turn of a rolling restart
	drained bool            // it has drained for that turn
	noted   map[string]bool // the effects in the trace since its last command
}

func (w *world) boot(m *member) {
	w.restoreBinary(m)
	if m.boots++; m.boots > 1 {
		w.note(m.id, "starts", versionOf(m.image))
	}
	p := &process{w: w, m: m, Handlers: rig.Handlers{}, noted: map[string]bool{}, self: model.Member{ID: m.id, Name: m.id,
		Version: versionOf(m.image), Image: m.image, Platform: platform, Boot: fmt.Sprint(m.id, "-", m.boots), Observer: !w.votes(m), Verdict: m.verdict}}
	p.ctx, p.exit = context.WithCancel(context.Background())
	m.process, m.planned = p, false

	p.node = &node.Node{Self: p.self, Records: p, Cluster: p, Loop: nodetest.WakeLoop(p.wake), DataDir: m.dir, Log: slog.New(slog.DiscardHandler)}
	p.Handle(peer.PathHealth, p.health)
	var system host.System = fakeSystem{fakeHost{p}}
	if w.archive != nil {
		system = versionedSystem{fakeSystem{fakeHost{p}}}
	}
	p.agent = wiring.New(&local.Config{Node: p.node,
		Host: fakeHost{p}, System: system, Quorum: func(ctx context.Context, _ ledger.Picture) error { return restartable{p}.Spared(ctx) },
		PackageSources: p.packageSources, PackageStamp: p.packageStamp, Package: func(context.Context, model.Archive) (io.ReaderAt, error) { return nil, nil }})
	p.migrator = servicejob.NewMigrator(p.agent.Services, fakeHost{p})
	p.keeper = servicejob.NewKeeper(p.agent.Executor, fakeHost{p})
	p.restarter = self.NewRestarter(p.node, restartable{p})
	p.driver = drive.New(drive.Config{Node: p.node, Daemon: daemon{p}, Services: services{p},
		Apart: daemon{p}.apart, Now: time.Now})

	shift := time.Duration(1+(m.index+w.firstLoop)%len(w.members)) * offset
	if w.stress != nil { // any number of loops must fit into a tick
		shift = shift / offset * tick / time.Duration(len(w.members)+1)
	}
	go func() {
		for sleep(p.ctx, untilTick(shift)) {
			if !p.naps() {
				p.pass()
			}
		}
	}()
	go func() { // runs at a different instant from the loop: a task that waits for the monitor's mutex would stop the clock
		if w.stress == nil && sleep(p.ctx, shift+tick/2) {
			_ = p.agent.Run(p.ctx) // the error is that of ctx
		}
	}()
	go func() {
		if w.runs[0].kind.ofHosts() && sleep(p.ctx, shift+tick/4) {
			_ = p.agent.WatchHost(p.ctx) // likewise
		}
	}()
	if w.databases != nil || w.pipelines != nil {
		time.AfterFunc(shift+tick/8, func() { _ = p.migrator.Run(p.ctx) }) // likewise
	}
	if w.archive != nil {
		time.AfterFunc(shift+tick/8, p.runSchedule)
	}
}

func (p *process) wake() { p.set(&p.woken, true) }

// naps reports whether the loop skips a tick. In a year it sleeps for a second as the real one does, unless it has news.
func (p *process) naps() bool {
	defer p.w.lock()()
	news := p.woken || p.seen != p.w.applied
	if p.w.archive != nil && !news && time.Since(p.passed) < time.Second {
		return true
	}
	p.woken = false
	p.seen = p.w.applied
	p.passed = time.Now()
	return false
}

// pass performs at most one duty, in the order of Upgrader.duties.
func (p *process) pass() {
	if p.w.stress != nil {
		p.passStressed()
		return
	}
	p.runJobs()
	picture, _ := p.Look()
	p.tend(picture)
	p.migrator.Heed(picture)
	for _, duty := range []func(context.Context, ledger.Picture) (bool, error){p.report, p.takeTurn, p.maintain, p.keeper.Follow, p.runOnce, p.driver.Drive} {
		acted, err := duty(p.ctx, picture)
		if errors.Is(err, drive.ErrNoEffect) {
			defer p.w.lock()()
			p.w.fail("%s: %v", p.m.id, err)
		}
		if acted || err != nil {
			p.wake()
			return
		}
	}
}

func (p *process) report(_ context.Context, picture ledger.Picture) (bool, error) {
	self, recorded := p.self, picture.Members[p.m.id]
	self.Services = p.agent.Monitor.Reported(recorded.Services)
	if reflect.DeepEqual(self, recorded) {
		return false, nil
	}
	return true, p.propose(fsm.OpMemberReport, fsm.MemberReport{Member: self})
}

func (p *process) takeTurn(ctx context.Context, picture ledger.Picture) (bool, error) {
	defer p.set(&p.busy, false)
	p.set(&p.busy, true)
	return p.restarter.TakeTurn(ctx, picture)
}

func (p *process) runOnce(ctx context.Context, picture ledger.Picture) (bool, error) {
	return p.agent.Executor.RunOnce(ctx, picture, p.Leading())
}

// maintain calls Agent.Maintain twice, for the reason given at tend.
func (p *process) maintain(ctx context.Context, picture ledger.Picture) (bool, error) {
	if acted, err := p.agent.Maintenance.Maintain(ctx, picture); acted || picture.OldestMaintenance() == nil {
		return acted, err
	}
	p.w.clock.pause(p.m.index, laneLoop)
	return p.agent.Maintenance.Maintain(ctx, picture)
}

func (p *process) set(flag *bool, to bool) {
	defer p.w.lock()()
	*flag = to
}

// tend calls Executor.Tend twice, because a canceled task may not have ended by the time the first call checks
// it.
func (p *process) tend(picture ledger.Picture) {
	p.agent.Executor.Tend(picture)
	p.w.clock.pause(p.m.index, laneLoop)
	p.agent.Executor.Tend(picture)
}

// services wraps the agent and traces its effects.
type services struct{ *process }

func (s services) Prepared(up *model.Upgrade) int { return s.agent.Executor.Prepared(up) }

func (s services) Survey(ctx context.Context, p ledger.Picture, up *model.Upgrade) (drive.Survey, error) {
	s.begin(rollout.Survey)
	return s.agent.Executor.Survey(ctx, p, up)
}

func (s services) Do(ctx context.Context, p ledger.Picture, up *model.Upgrade, a rollout.Action) error {
	s.begin(a.Do)
	err := s.agent.Executor.Do(ctx, p, up, a)
	if errors.Is(err, drive.ErrPending) && s.endsAtOnce(up, a.Do) {
		s.w.clock.pause(s.m.index, laneLoop)
		return s.agent.Executor.Do(ctx, p, up, a)
	}
	return err
}

// endsAtOnce reports whether the task of an effect makes no call into the world: the check of a host that has
// finished in an earlier run. Goroutine order decides whether the call that starts such a task also sees its end.
func (s services) endsAtOnce(up *model.Upgrade, e rollout.Effect) bool {
	return e == rollout.Check && up.Archive.Hosts != nil && rollout.Finished(*up.Member(s.m.id))
}

// begin ends any task that belongs to a different effect. The agent would do that too, but with the race
// described at tend.
func (s services) begin(e rollout.Effect) {
	if s.effect != e && s.w.budget == 0 { // in an estate, the tasks of several runs go side by side
		s.effect = e
		s.tend(ledger.Picture{})
	}
	s.noteEffect(effectNames[e])
}

func (p *process) runSchedule() {
	s := checkedHosts(p)
	s.Log = slog.New(slog.DiscardHandler)
	time.AfterFunc(tick/16, func() { _ = s.WatchAlerts(p.ctx, p.self.Boot) })
	_ = s.RunSchedule(p.ctx) // the error is that of ctx
}
