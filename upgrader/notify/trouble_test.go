package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/testrecords"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

const grace = 2 * time.Minute

// fixture is a leader with a simulated clock. Its members are named n0, n1, and so on.
type fixture struct {
	nodetest.NoCluster
	*testrecords.Records
	t       *testing.T
	watcher *TroubleWatcher
	size    int
	calls   []model.OperatorCall
	down    map[string]bool
	seen    int // messages that expect has checked
}

func newFixture(t *testing.T, level, size int) *fixture {
	f := &fixture{Records: testrecords.New(t, level), t: t, size: size, down: map[string]bool{}}
	for i := range size {
		f.report(fmt.Sprint("n", i))
	}
	f.newLeader()
	return f
}

func (f *fixture) newLeader() {
	f.watcher = &TroubleWatcher{Node: &node.Node{Records: f, Cluster: f, Log: slog.New(slog.DiscardHandler)}, Grace: grace}
	f.watcher.Patching = func(time.Time) (model.Patching, error) { return model.Patching{Calls: f.calls}, nil }
}

func (f *fixture) report(name string, services ...model.Instance) {
	f.Do(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: name, Name: name, Services: services}})
}

func (f *fixture) Leading() bool { return true }

func (f *fixture) Peers(context.Context) (all []model.Peer, err error) {
	for i := range f.size {
		id := fmt.Sprint("n", i)
		all = append(all, model.Peer{ConsensusID: id, Offline: f.down[id]})
	}
	return all, nil
}

func (f *fixture) pass(d time.Duration) {
	f.t.Helper()
	for end := f.Now.Add(d); f.Now.Before(end); f.Now = f.Now.Add(f.watcher.poll()) {
		if err := f.watcher.pass(f.t.Context(), f.Now); err != nil && !errors.Is(err, f.Refuse) {
			f.t.Fatal(err)
		}
	}
}

func (f *fixture) notices() []model.Notice {
	return testrecords.Read(f.Records, func(v *fsm.View) (fsm.OutboxRecord, error) { return fsm.Past{View: v}.Outbox() }).Notices
}

// expect advances the clock, and checks the type and first line of each new message.
func (f *fixture) expect(d time.Duration, want ...string) {
	f.t.Helper()
	f.pass(d)
	var got []string
	for _, n := range f.notices()[f.seen:] {
		line, _, _ := strings.Cut(n.Text, "\n")
		got = append(got, n.Type+" "+line)
		f.seen++
	}
	if diff := cmp.Diff(want, got); diff != "" {
		f.t.Fatal(diff)
	}
}

const n1Down = "member.down theseusd is down on n1: it does not answer the leader"

func TestWatcher_NotifiesOnceAcrossLeaders(t *testing.T) {
	f := newFixture(t, fsm.Level, 3)
	f.Do(fsm.OpReceiverPut, fsm.ReceiverPut{Receiver: model.Receiver{Name: "all"}})
	f.Do(fsm.OpReceiverPut, fsm.ReceiverPut{Receiver: model.Receiver{Name: "down", Events: []string{model.NoticeMemberDown}}})
	f.Do(fsm.OpReceiverPut, fsm.ReceiverPut{Receiver: model.Receiver{Name: "upgrades", Events: []string{model.NoticeFailed}}})
	f.down["n1"] = true
	f.expect(grace)
	f.Refuse = errors.New("no quorum")
	f.expect(grace)
	f.Refuse = nil
	f.expect(time.Second, n1Down)
	f.newLeader()
	f.expect(5 * grace)
	f.down["n1"] = false
	f.expect(grace)
	f.newLeader()
	f.expect(5*grace, "member.up theseusd is up again on n1")

	down, up := f.notices()[0], f.notices()[1]
	if down.Resolves() != "" || up.Resolves() != down.ID || up.About.Member != "n1" || len(down.Deliveries) != 2 || len(up.Deliveries) != 1 {
		t.Errorf("the messages are\n%+v\n%+v", down, up)
	}
	index := f.Applied()
	if f.expect(grace); f.Applied() != index {
		t.Error("a healthy cluster writes to its log")
	}
}

func TestWatcher_Flapping(t *testing.T) {
	f := newFixture(t, fsm.Level, 2)
	cycle := func(down, up time.Duration) {
		for range 10 {
			f.down["n1"] = true
			f.pass(down)
			f.down["n1"] = false
			f.pass(up)
		}
	}
	cycle(grace/2, grace)
	f.expect(0)
	cycle(grace/2, grace/12) // a crash loop
	f.expect(0, n1Down)
	cycle(grace/12, grace/2)
	f.expect(0)
	f.Do(fsm.OpMemberRemove, fsm.MemberRemove{ID: "n1"})
	f.expect(time.Second, "member.up removed from the cluster: n1")
}

func TestWatcher_Services(t *testing.T) {
	f := newFixture(t, fsm.Level, 2)
	f.report("n1", model.Instance{Service: "kv", Healthy: true, Issues: []string{"another version"}})
	f.expect(2*grace, "service.drift kv has drifted from its package on n1: another version")
	f.report("n1", model.Instance{Service: "kv", Reason: "refused"})
	f.expect(2*grace, "service.unhealthy kv is unhealthy on n1: refused")
	f.report("n1", model.Instance{Service: "kv", Healthy: true})
	f.down["n1"] = true // its last report is now stale
	f.expect(2*grace, n1Down)
	f.down["n1"] = false
	f.expect(2*grace, "service.drift-over kv matches its package again on n1", "service.healthy kv is healthy again on n1", "member.up theseusd is up again on n1")
	f.report("n1", model.Instance{Service: "kv"})
	f.expect(2*grace, "service.unhealthy kv is unhealthy on n1")
	f.report("n1")
	f.expect(time.Second, "service.healthy kv was released on n1")
}

func TestWatcher_Backups(t *testing.T) {
	f := newFixture(t, fsm.Level, 1)
	const failed = "backup.failed the scheduled backup failed on n0: disk full"
	f.Do(fsm.OpBackupSchedule, fsm.BackupSchedule{Schedule: model.BackupSchedule{Every: "1d", Keep: 1}})
	f.Do(fsm.OpBackupAttempt, fsm.BackupAttempt{Member: "n0", Error: "disk full"})
	f.expect(2*grace, failed)
	f.Do(fsm.OpBackupAttempt, fsm.BackupAttempt{After: 1, Member: "n0", Error: "still full"})
	f.expect(2 * grace)
	f.Do(fsm.OpBackupAttempt, fsm.BackupAttempt{After: 2, Backup: &model.Backup{Name: "good"}})
	f.expect(2*grace, "backup.recovered scheduled backups succeed again")
	f.Do(fsm.OpBackupAttempt, fsm.BackupAttempt{After: 3, Member: "n0", Error: "disk full"})
	f.expect(2*grace, failed)
	f.Do(fsm.OpBackupUnschedule, fsm.BackupUnschedule{})
	f.expect(time.Second, "backup.recovered the failing backup schedule was removed")
}

// 120 hosts fail and recover one after another, each over ten minutes.
func TestWatcher_ManyHosts(t *testing.T) {
	f := newFixture(t, fsm.Level, 120)
	for _, down := range []bool{true, false} {
		for i := 0; i < f.size; i += 2 {
			f.down[fmt.Sprint("n", i)], f.down[fmt.Sprint("n", i+1)] = down, down
			f.pass(time.Second)
		}
		f.pass(2 * grace)
	}
	named := map[string][]string{}
	for _, n := range f.notices() {
		named[n.Type] = append(named[n.Type], n.About.Members...)
	}
	for _, kind := range []string{model.NoticeMemberDown, model.NoticeMemberUp} {
		if all := named[kind]; len(all) != f.size || len(slices.Compact(slices.Sorted(slices.Values(all)))) != f.size {
			t.Errorf("%s names %q, want each host once", kind, all)
		}
	}
	if n := len(f.notices()); n > 12 {
		t.Errorf("%d messages", n)
	}
}

func TestWatcher_ManyServices(t *testing.T) {
	f := newFixture(t, fsm.Level, 1)
	var services []model.Instance
	for i := range 3 * maxPerPass {
		services = append(services, model.Instance{Service: fmt.Sprint("s", i)})
	}
	f.report("n0", services...)
	f.pass(grace)
	for want := maxPerPass; want <= len(services); want += maxPerPass {
		if f.pass(time.Second); len(f.notices()) != want {
			t.Fatalf("%d messages, want %d", len(f.notices()), want)
		}
	}
}

func TestSurvey_TroublesDuringTurns(t *testing.T) {
	for _, c := range []struct {
		name                    string
		phase                   model.Phase
		row                     model.Progress
		offline                 bool
		wantMember, wantService state
	}{
		{"theseusd restarts", model.PhaseRolling, model.Progress{Step: model.StepLeaving}, true, unknown, unknown},
		{"theseusd is rolled back", model.PhaseReverting, model.Progress{Step: model.StepLeaving}, true, unknown, unknown},
		{"reverted after a failure", model.PhaseFailed, model.Progress{Step: model.StepLeaving}, true, unknown, unknown},
		{"down before its turn", model.PhaseRolling, model.Progress{Step: model.StepWaiting}, true, bad, unknown},
		{"member did not return", model.PhaseFailed, model.Progress{Step: model.StepFailed}, true, bad, unknown},
		{"the service restarts", model.PhaseRolling, model.Progress{Service: "kv", Step: model.StepProbation}, false, good, unknown},
		{"another service restarts", model.PhaseRolling, model.Progress{Service: "web", Step: model.StepLeaving}, false, good, bad},
		{"the member dies in a service's turn", model.PhaseRolling, model.Progress{Service: "kv", Step: model.StepDraining}, true, bad, unknown},
		{"unhealthy after its turn", model.PhaseRolling, model.Progress{Service: "kv", Step: model.StepDone}, false, good, bad},
	} {
		c.row.ID = "n1"
		p := ledger.Picture{Members: map[string]model.Member{"n1": {Services: []model.Instance{{Service: "kv"}}}},
			Runs: []*model.Upgrade{{Phase: c.phase, Turn: &model.Turn{Member: "n1"}, Members: []model.Progress{c.row}}}}
		seen := survey(p, []model.Peer{{ConsensusID: "n1", Offline: c.offline}}, false, nil)
		member := seen[troubleSubject{kind: model.NoticeMemberDown, member: "n1"}].state
		service := seen[troubleSubject{kind: model.NoticeServiceUnhealthy, service: "kv", member: "n1"}].state
		if member != c.wantMember || service != c.wantService {
			t.Errorf("%s: the member is %d and the service %d, want %d and %d", c.name, member, service, c.wantMember, c.wantService)
		}
	}
}

func TestWatcher_Calls(t *testing.T) {
	f := newFixture(t, fsm.Level, 1)
	f.calls = []model.OperatorCall{{Key: "a", Text: "one day"}}
	f.expect(grace/2, "patch.needs-operator one day")
	f.calls = nil
	f.expect(grace / 2)
	f.newLeader()
	f.calls = []model.OperatorCall{{Key: "b", Text: "another cause"}, {Key: "a", Text: "two days"}}
	f.expect(2*grace, "patch.needs-operator another cause")
	f.calls = f.calls[:1]
	f.expect(2*grace, "patch.resolved this no longer needs an operator")
}

func TestWatcher_CallBeyondLimit(t *testing.T) {
	f := newFixture(t, fsm.Level, 1)
	for i := range callLimit {
		f.calls = append(f.calls, model.OperatorCall{Key: fmt.Sprint(i), Text: "urgent"})
		f.expect(grace, "patch.needs-operator urgent")
	}
	f.calls = append(f.calls, model.OperatorCall{Key: "source"})
	f.expect(grace, "patch.needs-operator patching also needs you for source. Run `theseus status`")
}

func TestWatcher_ApprovalIsNoTrouble(t *testing.T) {
	calls := []model.OperatorCall{{Key: "a", Text: "approve", Wait: &model.PatchWait{Cause: model.WaitApproval}}, {Key: "b", Text: "repair"}}
	f := newFixture(t, fsm.Level, 1)
	f.calls = calls
	f.expect(2*grace, "patch.needs-operator repair")
}
