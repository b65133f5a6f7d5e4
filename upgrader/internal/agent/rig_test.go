package agent

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/replay"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// A rig runs single steps of n1's agent on stubs, which is much cheaper than a whole run in a world. n1 has its
// turn in an upgrade of db, which n2 runs too.
type rig struct {
	*Agent
	t        *testing.T
	ctx      context.Context
	records  *fsm.Rehearsal
	up       *model.Upgrade
	members  map[string]model.Member
	turn     *turn
	hostTurn *hostTurn
	// The stubs' answers.
	services          []host.Service
	probes            map[string]host.Probe // by service; healthy unless it has a Reason
	peer              model.Instance        // db on n2
	needs             host.Needs
	inspection        host.Inspection
	found             []model.Finding
	errs              map[string]error // by call; a failure becomes the call's Result
	voters            []string
	leading, disabled bool

	stubs    sync.Mutex // guards the answers and the fields below
	calls    []string
	wakes    int
	proposed []fsm.Command
	later    []func() // each probe runs these first
}

type edit func(*rig)

func all(edits ...edit) edit {
	return func(r *rig) {
		for _, e := range edits {
			e(r)
		}
	}
}

// cases holds, by name, a change to a rig and the expected result.
type cases map[string]struct {
	edit edit
	want string
}

func checkCases(t *testing.T, base edit, step func(*rig) string, each cases) {
	db, err := replay.New(filepath.Join(t.TempDir(), "records.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for name, c := range each {
		err := db.Rehearse(func(records *fsm.Rehearsal) error {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := newRig(t, records)
					all(base, c.edit)(r)
					if got := step(r); got != c.want {
						t.Errorf("\n got %q\nwant %q", got, c.want)
					}
				})
			})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func newRig(t *testing.T, records *fsm.Rehearsal) *rig {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	t.Cleanup(cancel)
	r := &rig{t: t, ctx: ctx, records: records, members: map[string]model.Member{}, probes: map[string]host.Probe{}, errs: map[string]error{}, voters: []string{"n1", "n2"},
		services: []host.Service{{Name: "db", Version: "1.0.0", Image: "old", Installed: []string{"old", "new"}, Timeout: 5 * time.Second}},
		peer:     model.Instance{Service: "db", Image: "old", Healthy: true},
		needs:    host.Needs{Boot: model.Boot{ID: "first"}, Reboot: model.NeedNo, Services: []string{"db"}}}
	build := model.ServiceBuild{Name: "db", Version: "1.0.1", Image: "new", Timeout: 5 * time.Second}
	r.up = &model.Upgrade{ID: "u", Phase: model.PhaseRolling, Runs: 1, Pass: "db", Turn: &model.Turn{Member: "n1", Attempt: 1},
		Archive: model.Archive{Service: "db", Services: []model.ServiceBuild{build}}, Options: model.Options{Deadline: 8 * time.Second, Probation: 3 * time.Second}}
	r.apply(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}})
	for _, id := range r.voters {
		r.members[id] = model.Member{ID: id, Name: id, Raft: "127.42.0." + id[1:] + ":1", Version: "1.0.0", Services: []model.Instance{r.peer}}
		r.apply(fsm.OpMemberReport, fsm.MemberReport{Member: r.members[id]})
		r.up.Members = append(r.up.Members, model.Progress{ID: id, Service: "db", Step: model.StepDone, From: "1.0.0", Image: "old"})
	}
	r.up.Members[0].Step = model.StepLeaving
	r.Agent = New(Config{Self: r.members["n1"], Host: stubHost{r: r}, System: stubSystem{r: r}, Cluster: stubCluster{r}, Raft: stubCluster{r}, Records: stubCluster{r},
		DataDir: t.TempDir(), Log: slog.New(slog.DiscardHandler),
		Wake:    func() { defer r.lock()(); r.wakes++ },
		Quorum:  func(context.Context, ledger.Picture) error { return resultError(r.call("quorum")) },
		Package: func(context.Context, model.Archive) (io.ReaderAt, error) { return nil, resultError(r.call("package")) }})
	w := worker{r.Agent, &task{Picture: ledger.Picture{Upgrade: r.up, Members: r.members}}}
	r.turn = newTurn(w)
	r.hostTurn = newHostTurn(&outage{worker: w, options: r.up.Options}, model.HostRun{Patch: true, Reboot: model.RebootIfNeeded})
	return r
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) apply(op fsm.Op, body any) { r.must(r.records.Apply(fsm.New(op, body))) }

func (r *rig) lock() (unlock func()) {
	r.stubs.Lock()
	return r.stubs.Unlock
}

// result lists the calls of a step without immediate repeats, and then how the step ended.
func (r *rig) result(err error) string {
	defer r.lock()()
	end := "ok"
	switch step, moved := r.turn.outcome.Body.(fsm.TurnStep); {
	case errors.As(err, new(ending)):
		end = "[" + string(err.(ending).to) + "]"
	case isFailure(err):
		end = "failure"
	case err != nil:
		end = "retry"
	case moved:
		end = "[" + string(step.To) + "]"
	}
	return strings.Join(append(slices.Compact(r.calls), end), ", ")
}

func asIs(*rig)          {}
func goesBack(r *rig)    { r.up.Turn.Back = true }
func restarts(r *rig)    { r.up.Archive.Restart = true }
func peerSick(r *rig)    { r.peer.Healthy = false }
func peerLeads(r *rig)   { r.peer.Leader = true }
func peerLacksDB(r *rig) { r.members["n2"] = model.Member{ID: "n2", Raft: r.members["n2"].Raft} }
func onNewTree(r *rig)   { r.services[0].Image, r.services[0].Version = "new", "1.0.1" }
func switching(r *rig)   { r.services[0].Switching = true }
func withWeb(r *rig)     { r.services = append(r.services, host.Service{Name: "web", Image: "web"}) }
func patches(r *rig)     { r.up.Archive = model.Archive{Hosts: &r.hostTurn.order} }

func inPhase(p model.Phase) edit { return func(r *rig) { r.up.Phase = p } }
func peerAt(s model.Step) edit   { return func(r *rig) { r.up.Members[1].Step = s } }
func fails(call string) edit     { return func(r *rig) { r.errs[call] = failure(call + " failed") } }
func breaks(call string) edit    { return func(r *rig) { r.errs[call] = errors.New("no helper") } }
func refuses(call string) edit {
	return func(r *rig) { r.errs[call] = model.Problemf(model.Refused, "refused") }
}
func probes(p host.Probe) edit { return func(r *rig) { r.probes["db"] = p } }
func sick(service string) edit {
	return func(r *rig) { r.probes[service] = host.Probe{Reason: "refused"} }
}

func has(commands ...string) edit {
	return func(r *rig) { r.services[0].Commands, r.turn.build.Commands = commands, commands }
}

func ignores(name string) edit {
	return func(r *rig) {
		r.up.Options.Ignore = []string{name}
		r.turn.options = r.up.Options
		r.hostTurn.options = r.up.Options
	}
}

// after applies an edit at each probe, once d has passed.
func after(d time.Duration, e edit) edit {
	return func(r *rig) {
		began := time.Now()
		r.later = append(r.later, func() {
			if time.Since(began) >= d {
				e(r)
			}
		})
	}
}

// probed lets the agent probe every service once.
func probed(r *rig) {
	for _, s := range r.services {
		_, err := r.probe(r.ctx, s.Name)
		r.must(err)
	}
}

// crashed makes db an instance that has died, and serves again.
var crashed = all(probed, probes(host.Probe{Restarts: 1}))

func inMaintenance(id string) edit {
	return func(r *rig) {
		r.apply(fsm.OpMaintenanceEnter, fsm.MaintenanceEnter{Maintenance: model.Maintenance{ID: "m", Member: id}})
	}
}

// staged and started put the upgrade into the records, which otherwise have none.
func staged(r *rig) {
	r.apply(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "u", Archive: r.up.Archive}})
	r.apply(fsm.OpStageCommit, fsm.StageCommit{ID: "u", Upgrade: model.Upgrade{ID: "u", Phase: model.PhaseStaged, Archive: r.up.Archive}})
}

func started(r *rig) {
	staged(r)
	r.apply(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u", Options: r.up.Options, Members: r.up.Members})
}

func (e *executor) step(ctx context.Context, effect rollout.Effect) error {
	e.effect = effect
	return e.execute(ctx)
}
