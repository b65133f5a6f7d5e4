package wiring_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/rig"
	"github.com/theseusd/theseus/upgrader/agent/wiring"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/patch/turn"
	"github.com/theseusd/theseus/upgrader/peer"
)

// member is a host with its theseusd.
type member struct {
	*world
	machine
	system      operatingSystem
	name, dir   string
	silent      bool       // no call reaches it or leaves it
	unreported  bool       // its recorded report is not updated
	watchesHost bool       // its processes run WatchHost
	kind        agent.Kind // if set, its processes carry out runs of hosts with it
	boots       int
	current     *process
	reboot      time.Time // when it restarts after a crash
}

// process is one run of a member's theseusd, and its access to the cluster.
type process struct {
	nodetest.NoCluster
	*member
	life   context.Context
	kill   context.CancelFunc
	self   model.Member
	agent  *wiring.Agent
	driver *drive.Driver
	rig.Handlers
}

// boot starts a process, wired as in package upgrader.
func (m *member) boot() {
	m.boots++
	p := &process{member: m, self: model.Member{ID: m.name, Name: m.name, Raft: "127.42.0." + m.name[1:] + ":1", Version: "1.0.0", Boot: fmt.Sprint(m.boots)},
		Handlers: rig.Handlers{}}
	p.life, p.kill = context.WithCancel(m.t.Context())
	log := slog.New(slog.DiscardHandler)
	p.agent = wiring.New(&local.Config{Node: &node.Node{Self: p.self, Records: m.world, Cluster: follower{p}, DataDir: m.dir, Loop: nodetest.WakeLoop(m.wake), Log: log},
		Host: fakeHost{p}, PackageSources: func(context.Context) map[string]string { return nil }, System: fakeSystem{fakeHost{p}},
		Offline: fakeSystem{fakeHost{p}}, Quorum: p.quorum, Package: func(context.Context, model.Archive) (io.ReaderAt, error) { return strings.NewReader(""), nil }})
	if m.kind != nil {
		p.agent.Executor = agent.NewExecutor(p.agent.Executor.Config, p.agent.Monitor, map[string]agent.Kind{patch.Kind.ID: m.kind})
	}
	p.Handle(peer.PathHealth, func(context.Context, json.RawMessage) (any, error) { return peer.Health{}, nil })
	node.Handle(p, turn.PathHeldAddresses, p.heldAddresses)
	p.driver = drive.New(drive.Config{Node: &node.Node{Self: p.self, Cluster: p, Loop: nodetest.NoLoop{}, Log: log},
		Services: p.agent.Executor, Now: time.Now})
	defer m.lock()()
	m.current = p
	go p.agent.Run(p.life)
	if m.watchesHost {
		go p.agent.WatchHost(p.life)
	}
}

// crash kills the member's process. The next one starts after a pause.
func (m *member) crash(pause time.Duration) {
	m.current.kill()
	m.reboot = time.Now().Add(pause)
}

func (m *member) reachable() bool { return !m.silent && m.current.life.Err() == nil }

// pass runs one iteration of the main loop.
func (p *process) pass(now ledger.Picture) (acted bool, err error) {
	p.agent.Executor.Tend(now)
	self, recorded := p.self, now.Members[p.name]
	self.Services = p.agent.Monitor.Reported(recorded.Services)
	if self.Boot != recorded.Boot || !p.unreported && !reflect.DeepEqual(self.Services, recorded.Services) {
		return true, p.agent.Executor.Propose(p.life, fsm.OpMemberReport, fsm.MemberReport{Member: self})
	}
	if acted, err := p.agent.Maintenance.Maintain(p.life, now); acted {
		return true, err
	}
	if acted, err := p.agent.Executor.RunOnce(p.life, now, p.Leading()); acted {
		return true, err
	}
	return p.driver.Drive(p.life, now)
}

// note records an event and runs the event's hook, which may kill the process. The caller holds the lock.
func (p *process) note(what string) error {
	p.story = append(p.story, event{p.name, what, time.Now()})
	p.hook(p.name + " " + what)
	return p.life.Err()
}

// Propose records each step and the point of no return as an event in brackets. The hook "before [step]" runs
// while the proposal can still be lost.
func (p *process) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	defer p.lock()()
	var what string
	switch c.Op {
	case fsm.OpTurnClaim:
		what = "[claimed]"
	case fsm.OpMaintenanceStep:
		p.hook(p.name + " before maintenance step")
	case fsm.OpUpgradePoint:
		what = "[point]"
	case fsm.OpUpgradeComplete:
		p.hook(p.name + " before completion")
	case fsm.OpTurnStep:
		var step fsm.TurnStep
		if err := json.Unmarshal(c.Body, &step); err != nil {
			return fsm.Answer{}, err
		}
		if step.Member == p.name {
			what = "[" + string(step.To) + "]"
		}
	}
	p.hook(p.name + " before " + what)
	err := errors.Join(ctx.Err(), p.connected())
	if err == nil {
		err = p.apply(c)
	}
	if err == nil && what != "" {
		err = p.note(what)
	}
	return fsm.Answer{}, err
}

func (p *process) connected() error {
	if p.silent || p.noQuorum {
		return errors.New("no quorum")
	}
	return p.life.Err()
}

func (p *process) ReadIndex(context.Context) error {
	defer p.lock()()
	return p.connected()
}

// reach fails at once if the member is dead, and hangs if the member is unreachable.
func (p *process) reach(ctx context.Context, name string) (*process, error) {
	unlock := p.lock()
	to := p.host(name).current
	silent := to != p && (p.silent || to.silent)
	unlock()
	if silent {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if to.life.Err() != nil {
		return nil, errors.New("connection refused")
	}
	return to, nil
}

func (p *process) Call(ctx context.Context, name, path string, in, out any) error {
	to, err := p.reach(ctx, name)
	if err != nil {
		return err
	}
	raw, err := to.Answer(ctx, path, in)
	if err != nil {
		return err
	}
	return json.Unmarshal(raw, out)
}

// Leading is true for the first reachable member.
func (p *process) Leading() bool {
	defer p.lock()()
	i := slices.IndexFunc(p.members, (*member).reachable)
	return i >= 0 && p.members[i] == p.member
}

func (p *process) Voters() (names []string) {
	for _, m := range p.members {
		names = append(names, m.name)
	}
	return names
}

func (p *process) HandOver(context.Context, string) error {
	p.t.Error("an upgrade of a service has moved the leadership of theseusd")
	return nil
}

func (p *process) Ping(ctx context.Context, name string) error {
	_, err := p.reach(ctx, name)
	return err
}
