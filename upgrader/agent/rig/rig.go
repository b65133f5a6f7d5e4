// Package rig runs single steps of the agent's parts on stubs. Only tests import it.
package rig

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Rig runs single steps of n1's agent on stubs, which is much cheaper than a whole run in a world. n1 has its
// turn in an upgrade of db, which n2 runs too.
type Rig struct {
	*local.Config
	t       *testing.T
	Ctx     context.Context
	records *fsm.Rehearsal
	Up      *model.Upgrade
	Members map[string]model.Member

	// The first edit of a test builds the part under test, and sets those of these fields that the part has.
	Part    any // of a type that this package cannot import
	Probe   func(service string) error
	Build   *model.ServiceBuild
	Options *model.Options
	Outcome *rollout.Action

	// The stubs' answers.
	Services          []host.Service
	Probes            map[string]host.Probe // by service; healthy unless it has a Reason
	Peer              model.Instance        // db on n2
	Needs             host.Needs
	Inspection        host.Inspection
	Found             []model.Finding
	Errs              map[string]error // by call; a failure becomes the call's Result
	Voters            []string
	Leading, Disabled bool
	Strands           bool // the recipe of db knows an instance that can follow no successor
	RootNote          []byte

	stubs    sync.Mutex // guards the answers and the fields below
	Calls    []string
	Wakes    int
	Proposed []fsm.Command
	later    []func() // each probe runs these first
}

// Edit changes a rig before the step.
type Edit func(*Rig)

// All joins edits.
func All(edits ...Edit) Edit {
	return func(r *Rig) {
		for _, e := range edits {
			e(r)
		}
	}
}

// Cases holds, by name, a change to a rig and the expected result.
type Cases map[string]struct {
	Edit Edit
	Want string
}

// CheckCases runs step for each case, on a new rig with base and the case's edit.
func CheckCases(t *testing.T, base Edit, step func(*Rig) string, each Cases) {
	var tests []func(*fsm.Rehearsal)
	for name, c := range each {
		tests = append(tests, func(records *fsm.Rehearsal) {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := newRig(t, records)
					All(base, c.Edit)(r)
					if got := step(r); got != c.Want {
						t.Errorf("\n got %q\nwant %q", got, c.Want)
					}
				})
			})
		})
	}
	Rehearse(t, tests...)
}

func newRig(t *testing.T, records *fsm.Rehearsal) *Rig {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	t.Cleanup(cancel)
	r := &Rig{t: t, Ctx: ctx, records: records, Members: map[string]model.Member{},
		Probes: map[string]host.Probe{}, Errs: map[string]error{}, Voters: []string{"n1", "n2"},
		Services: []host.Service{{Name: "db", Version: "1.0.0", Image: "old", Installed: []string{"old", "new"}, Timeout: 5 * time.Second}},
		Peer:     model.Instance{Service: "db", Image: "old", Healthy: true},
		Needs:    host.Needs{Boot: model.Boot{ID: "first"}, Reboot: model.NeedNo, Services: []string{"db"}}}
	build := model.ServiceBuild{Name: "db", Version: "1.0.1", Image: "new", Timeout: 5 * time.Second}
	r.Up = &model.Upgrade{ID: "u", Phase: model.PhaseRolling, Runs: 1, Pass: "db", Turn: &model.Turn{Member: "n1", Attempt: 1},
		Archive: model.Archive{Service: "db", Services: []model.ServiceBuild{build}},
		Options: model.Options{Deadline: 8 * time.Second, Probation: 3 * time.Second}}
	r.Apply(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level},
		Admin: model.User{Name: "admin"}})
	for _, id := range r.Voters {
		r.Members[id] = model.Member{ID: id, Name: id, Raft: "127.42.0." + id[1:] + ":1", Version: "1.0.0", Services: []model.Instance{r.Peer}}
		r.Apply(fsm.OpMemberReport, fsm.MemberReport{Member: r.Members[id]})
		r.Up.Members = append(r.Up.Members, model.Progress{ID: id, Service: "db", Step: model.StepDone, From: "1.0.0", Image: "old"})
	}
	r.Up.Members[0].Step = model.StepLeaving
	n := &node.Node{Self: r.Members["n1"], Cluster: stubCluster{r: r}, Records: stubCluster{r: r}, Loop: stubCluster{r: r},
		DataDir: t.TempDir(), Log: slog.New(slog.DiscardHandler)}
	r.Config = &local.Config{Node: n, Host: stubHost{r: r}, System: stubSystem{r: r}, Poll: time.Second,
		Quorum: func(context.Context, ledger.Picture) error { return step.ResultError(r.Call("quorum")) },
		Package: func(context.Context, model.Archive) (io.ReaderAt, error) {
			return nil, step.ResultError(r.Call("package"))
		}}
	r.Build, r.Options, r.Outcome = &build, &r.Up.Options, &rollout.Action{}
	return r
}

// Picture returns the records as a task of the turn sees them.
func (r *Rig) Picture() ledger.Picture {
	return ledger.Picture{Runs: []*model.Upgrade{r.Up}, Members: r.Members}
}

// Must fails the test at an error.
func (r *Rig) Must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// Apply applies a command to the records.
func (r *Rig) Apply(op fsm.Op, body any) { r.Must(r.records.Apply(fsm.New(op, body))) }

// Lock locks the stubs.
func (r *Rig) Lock() (unlock func()) {
	r.stubs.Lock()
	return r.stubs.Unlock
}

// Result lists the calls of a step without immediate repeats, and then how the step ended.
func (r *Rig) Result(err error) string {
	defer r.Lock()()
	end := "ok"
	switch move, moved := r.Outcome.Body.(fsm.TurnStep); {
	case errors.As(err, new(step.Ending)):
		end = "[" + string(err.(step.Ending).To) + "]"
	case step.IsFailure(err):
		end = "failure"
	case err != nil:
		end = "retry"
	case moved:
		end = "[" + string(move.To) + "]"
	}
	return strings.Join(append(slices.Compact(r.Calls), end), ", ")
}

// AsIs changes nothing.
func AsIs(*Rig) {}

// GoesBack makes the turn a revert.
func GoesBack(r *Rig) { r.Up.Turn.Back = true }

// Restarts makes the run a restart.
func Restarts(r *Rig) { r.Up.Archive.Restart = true }

// PeerSick makes db unhealthy on n2.
func PeerSick(r *Rig) { r.Peer.Healthy = false }

// PeerLeads makes db lead on n2.
func PeerLeads(r *Rig) { r.Peer.Leader = true }

// PeerLacksDB takes db from n2.
func PeerLacksDB(r *Rig) { r.Members["n2"] = model.Member{ID: "n2", Raft: r.Members["n2"].Raft} }

// OnNewTree moves db to the package's tree.
func OnNewTree(r *Rig) { r.Services[0].Image, r.Services[0].Version = "new", "1.0.1" }

// Switching leaves a switch of db unfinished.
func Switching(r *Rig) { r.Services[0].Switching = true }

// WithWeb adds a second service.
func WithWeb(r *Rig) { r.Services = append(r.Services, host.Service{Name: "web", Image: "web"}) }

// InPhase sets the run's phase.
func InPhase(p model.Phase) Edit { return func(r *Rig) { r.Up.Phase = p } }

// PeerAt sets the step of n2.
func PeerAt(s model.Step) Edit { return func(r *Rig) { r.Up.Members[1].Step = s } }

// Fails makes a call end in a failure.
func Fails(call string) Edit { return func(r *Rig) { r.Errs[call] = step.Failure(call + " failed") } }

// Breaks keeps a call from reaching the helper.
func Breaks(call string) Edit { return func(r *Rig) { r.Errs[call] = errors.New("no helper") } }

// Refuses makes the helper refuse a call.
func Refuses(call string) Edit {
	return func(r *Rig) { r.Errs[call] = model.Problemf(model.Refused, "refused") }
}

// Probes sets the probe of db.
func Probes(p host.Probe) Edit { return func(r *Rig) { r.Probes["db"] = p } }

// Sick makes a service unhealthy.
func Sick(service string) Edit {
	return func(r *Rig) { r.Probes[service] = host.Probe{Reason: "refused"} }
}

// Has sets the commands of db.
func Has(commands ...string) Edit {
	return func(r *Rig) { r.Services[0].Commands, r.Build.Commands = commands, commands }
}

// Ignores makes the run accept a finding.
func Ignores(name string) Edit {
	return func(r *Rig) {
		r.Up.Options.Ignore = []string{name}
		*r.Options = r.Up.Options
	}
}

// After applies an edit at each probe, once d has passed.
func After(d time.Duration, e Edit) Edit {
	return func(r *Rig) {
		began := time.Now()
		r.later = append(r.later, func() {
			if time.Since(began) >= d {
				e(r)
			}
		})
	}
}

// Probed lets the agent probe every service once.
func Probed(r *Rig) {
	for _, s := range r.Services {
		r.Must(r.Probe(s.Name))
	}
}

// Crashed makes db an instance that has died, and serves again.
var Crashed = All(Probed, Probes(host.Probe{Restarts: 1}))

// InMaintenance records the maintenance of a member.
func InMaintenance(id string) Edit {
	return func(r *Rig) {
		r.Apply(fsm.OpMaintenanceEnter, fsm.MaintenanceEnter{Maintenance: model.Maintenance{ID: "m", Member: id}})
	}
}

// Staged puts the upgrade into the records, which otherwise have none.
func Staged(r *Rig) {
	r.Apply(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "u", Archive: r.Up.Archive}})
	r.Apply(fsm.OpStageCommit, fsm.StageCommit{ID: "u", Upgrade: model.Upgrade{ID: "u", Phase: model.PhaseStaged, Archive: r.Up.Archive}})
}

// Started is Staged, and starts the upgrade.
func Started(r *Rig) {
	Staged(r)
	r.Apply(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u", Options: r.Up.Options, Members: r.Up.Members})
}

// Leads makes db lead.
var Leads = Probes(host.Probe{Leader: true})

// Killed makes the stops of db unclean.
func Killed(r *Rig) { r.Services[0].Killed = "SIGKILL" }

// Process changes the process of db during a probation.
func Process(from, to string) Edit {
	return All(Probes(host.Probe{Process: from}), After(time.Second, Probes(host.Probe{Process: to})))
}
