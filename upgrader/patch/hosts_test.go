package patch

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/rig"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

// cluster has real records with the members n1 to n3, whose IDs are 1 to 3. Its hosts do nothing.
type cluster struct {
	nodetest.NoCluster
	nodetest.NoRecords
	*Service
	t         *testing.T
	records   *fsm.Rehearsal
	found     []model.Finding // by the hosts' checks
	tests     map[string]turn.Tests
	meanwhile func() // runs once, during the next checks
}

func inCluster(t *testing.T, level int, test func(*cluster)) {
	rig.Rehearse(t, func(records *fsm.Rehearsal) {
		c := &cluster{t: t, records: records}
		c.Service = &Service{Node: &node.Node{Records: c, Cluster: c}, Checker: c, Agents: c}
		c.PrometheusReach = func(context.Context, model.AlertServer, string) (none QueryReach) { return none }
		c.PrometheusBacking = func(context.Context, model.AlertServer, string) (none Backing, _ error) { return none, nil }
		c.must(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: level}, Admin: model.User{Name: "admin"}})
		for _, id := range []string{"1", "2", "3"} {
			c.must(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: id, Name: "n" + id}})
		}
		test(c)
	})
}

func (c *cluster) View(read func(*fsm.View) error) error { return read(c.records.View()) }
func (c *cluster) ReadIndex(context.Context) error       { return nil }
func (c *cluster) Voters() []string                      { return nil }
func (c *cluster) Leading() bool                         { return true }

func (c *cluster) Propose(_ context.Context, command fsm.Command) (fsm.Answer, error) {
	return fsm.Answer{}, c.records.Apply(command)
}

func (c *cluster) Obstacles(_ context.Context, p ledger.Picture, up *model.Upgrade, r control.StartRequest, _ control.Extent) (model.Options, []model.Finding, error) {
	if other := c.meanwhile; other != nil {
		c.meanwhile = nil
		other()
	}
	options, found := control.CheckAgainstRecords(p, up, []string{"1", "2", "3"}, r)
	return options, append(append(found, control.IneffectiveOptions(p, up, options)...), c.found...), nil
}

// Statuses returns the hosts' states, except that n3 does not answer.
func (c *cluster) Statuses(context.Context, map[string]model.Member) map[string]turn.InventoryStatus {
	known := turn.InventoryStatus{HostStatus: model.HostStatus{NeedsReboot: model.NeedNo}}
	return map[string]turn.InventoryStatus{"1": known, "2": {HostStatus: known.HostStatus, Unhealthy: []string{"db"}}}
}

func (c *cluster) Tests(context.Context, map[string]model.Member) map[string]turn.Tests {
	return c.tests
}

func (c *cluster) CollectReports(context.Context, map[string]model.Member) {}

func (c *cluster) QuickStatuses(context.Context, map[string]model.Member) map[string]turn.InventoryStatus {
	return nil
}

func (c *cluster) Mentions(context.Context, string, string, []string) ([]system.Mention, error) {
	return nil, nil
}

func (c *cluster) PlanHosts(context.Context, ledger.Picture, *model.Upgrade) model.HostPlan {
	return model.HostPlan{Hosts: []model.PlannedHost{{Name: "n1"}}}
}

func (c *cluster) PresentSuspects(context.Context, ledger.Picture, *model.Upgrade) []model.PackageChange {
	return nil
}

func (c *cluster) must(op fsm.Op, body any) {
	c.t.Helper()
	c.ok(c.records.Apply(fsm.New(op, body)))
}

func (c *cluster) ok(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) refused(err error, kind model.Kind, part string) {
	c.t.Helper()
	if err == nil || model.KindOf(err) != kind || !strings.Contains(err.Error(), part) {
		c.t.Errorf("got %v (%v), want %q (%v)", err, model.KindOf(err), part, kind)
	}
}

func (c *cluster) picture() ledger.Picture {
	c.t.Helper()
	p, err := c.Look()
	c.ok(err)
	return p
}

// move takes the run on record to another phase.
func (c *cluster) move(to model.Phase) {
	c.t.Helper()
	up := c.picture().Default()
	c.must(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: up.ID, From: up.Phase, To: to})
}

// claim gives n1 the first turn of the run on record.
func (c *cluster) claim() {
	c.t.Helper()
	c.move(model.PhaseRolling)
	id := c.picture().Default().ID
	c.must(fsm.OpTurnGrant, fsm.TurnRef{ID: id, Member: "1", Attempt: 1})
	c.must(fsm.OpTurnClaim, fsm.TurnClaim{ID: id, Member: "1", Attempt: 1})
}

var (
	hostsPatch = model.HostRun{Patch: true, Reboot: model.RebootIfNeeded}
	newDisk    = model.MaintenanceRequest{Reason: "a new disk"}
)

func TestRestartOthers_IsRecorded(t *testing.T) {
	order := hostsPatch
	order.RestartOthers = true
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.tryStart(t.Context(), order, nil, "eve"))
		if !c.picture().Default().Archive.Hosts.RestartOthers {
			t.Error("the option is not on record")
		}
	})
}

func TestStart_BadInput(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		tomorrow := time.Now().AddDate(0, 0, 1).Format(time.RFC3339)
		for options, want := range map[string]string{
			`{`:                              "",
			`{"at":"` + tomorrow + `"}`:      "use --window",
			`{"exclude":["n9"]}`:             "n9",
			`{"onFailure":"rollback"}`:       "cannot be undone",
			`{"soak":"1h"}`:                  "--hold-after 1",
			`{"hold":true}`:                  "--hold-after 1",
			`{"maxUnavailable":"2"}`:         "has --parallel",
			`{"ignore":["no-such-finding"]}`: "no-such-finding",
		} {
			if err := c.tryStart(t.Context(), hostsPatch, []byte(options), "eve"); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", options, err, want)
			}
		}
		for _, name := range []string{"n9", ""} {
			c.refused(c.tryStart(t.Context(), model.HostRun{Reboot: model.RebootAlways, Only: []string{"n1", name}}, nil, "eve"), model.NotFound, "there is no host")
		}
		if up := c.picture().Default(); up != nil {
			t.Errorf("a run has started: %+v", up)
		}
	})
}

func TestStart_NamedHosts(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.tryStart(t.Context(), model.HostRun{Reboot: model.RebootAlways, Only: []string{"n2", "2"}}, nil, "eve"))
		up := c.picture().Default()
		if len(up.Members) != 1 || up.Members[0].ID != "2" || !strings.Contains(up.Transcript[0], ", only n2") {
			t.Errorf("got %+v", up)
		}
		c.refused(c.tryStart(t.Context(), hostsPatch, nil, "eve"), model.Conflict, "the reboot of the hosts is on record")
	})
}

func TestPlan_RecordsNothing(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		if plan, err := c.Plan(t.Context(), hostsPatch, nil); err != nil || !plan.OK || len(plan.Hosts) != 1 || c.picture().Default() != nil {
			t.Errorf("got %+v, %v", plan, err)
		}
		c.found = []model.Finding{{Name: "enabled", Severity: model.Hard}}
		if plan, err := c.Plan(t.Context(), hostsPatch, nil); err != nil || plan.OK || len(plan.Hosts) != 0 {
			t.Errorf("with a hard finding: %+v, %v", plan, err)
		}
	})
}

func TestEnter_BadInput(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		for _, reason := range []string{"", " ", "two\nlines", "\x1b[2J", strings.Repeat("x", reasonLimit+1)} {
			c.refused(c.Enter(t.Context(), "n1", model.MaintenanceRequest{Reason: reason}, "eve"), model.Malformed, "reason")
		}
		c.refused(c.Enter(t.Context(), "n9", newDisk, "eve"), model.NotFound, "n9")
		c.refused(c.Enter(t.Context(), "n1", model.MaintenanceRequest{Reason: "x", Exclude: []string{"n9"}}, "eve"), model.NotFound, "n9")
		_, err := c.Maintenance("n1")
		c.refused(err, model.NotFound, "n1 is not in maintenance")
		c.refused(c.GiveUp(t.Context(), "n1", "eve"), model.Conflict, "n1 is not in maintenance, and has no turn")
	})
}

func TestEnter_Repeated(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		ctx := t.Context()
		c.ok(c.Enter(ctx, "n1", newDisk, "eve"))
		c.ok(c.Enter(ctx, "n1", newDisk, "eve"))
		c.ok(c.Exit(ctx, "n2"))
		if m, err := c.Maintenance("n1"); err != nil || m.By != "eve" {
			t.Errorf("got %+v, %v", m, err)
		}
		c.refused(c.Enter(ctx, "n1", model.MaintenanceRequest{Reason: newDisk.Reason, Stop: true}, "eve"), model.Refused, "does not stop the services")
		c.refused(c.Enter(ctx, "n1", model.MaintenanceRequest{Reason: newDisk.Reason, Exclude: []string{"n3"}}, "eve"), model.Refused, "other values of --exclude, --ignore or --beside")
		c.refused(c.Enter(ctx, "n2", newDisk, "eve"), model.Conflict, "`theseus host maintenance exit n1` ends it")
		c.refused(c.tryStart(ctx, hostsPatch, nil, "eve"), model.Conflict, "n1 is in maintenance by eve")
		c.ok(c.Exit(ctx, "n1"))
		c.ok(c.Exit(ctx, "n1"))
		c.ok(c.Enter(ctx, "n2", newDisk, "eve"))
	})
}

func TestEnter_OtherOwnerOrReason(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		ctx := t.Context()
		wantWait := func() {
			t.Helper()
			c.refused(c.Enter(ctx, "n1", newDisk, "bob"), model.Conflict, "n1 is in maintenance by eve")
			c.refused(c.Enter(ctx, "n1", model.MaintenanceRequest{Reason: "a fan"}, "eve"), model.Conflict, newDisk.Reason)
		}
		c.ok(c.Enter(ctx, "n1", newDisk, "eve"))
		wantWait()
		c.must(fsm.OpMaintenanceStep, fsm.MaintenanceStep{ID: c.picture().OldestMaintenance().ID, Member: "1", From: model.MaintenanceEntering, To: model.MaintenanceEntered})
		wantWait()
		c.ok(c.Exit(ctx, "n1"))
		wantWait()
		c.ok(c.Enter(ctx, "n1", newDisk, "eve"))
	})
}

func TestWithdraw_OnlyOwnRequest(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		ctx := t.Context()
		c.ok(c.Enter(ctx, "n1", newDisk, "eve"))
		eves := c.picture().OldestMaintenance().ID
		c.refused(c.Withdraw(ctx, "n1", ""), model.Malformed, "ID")
		c.ok(c.Withdraw(ctx, "n1", eves))

		c.ok(c.Enter(ctx, "n1", newDisk, "bob"))
		bobs := c.picture().OldestMaintenance().ID
		c.refused(c.Withdraw(ctx, "n1", eves), model.Conflict, "not entering")
		c.must(fsm.OpMaintenanceStep, fsm.MaintenanceStep{ID: bobs, Member: "1", From: model.MaintenanceEntering, To: model.MaintenanceEntered})
		c.refused(c.Withdraw(ctx, "n1", bobs), model.Conflict, "not entering")
		if m := c.picture().OldestMaintenance(); m.Step != model.MaintenanceEntered {
			t.Errorf("got %+v", m)
		}
	})
}

func TestEnter_DuringOtherWork(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.must(fsm.OpJobMake, fsm.JobMake{ID: "restart", Action: model.RestartAction})
		c.refused(c.Enter(t.Context(), "n1", newDisk, "eve"), model.Conflict, "a rolling restart of the members is in progress")
		c.ok(c.tryStart(t.Context(), hostsPatch, nil, "eve"))
		c.refused(c.Enter(t.Context(), "n1", newDisk, "eve"), model.Conflict, "the patch of the hosts is in progress")
	})
}

func TestList_States(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		want := func(states ...string) {
			t.Helper()
			all, err := c.ListOn(t.Context(), "", false)
			c.ok(err)
			for i, h := range all {
				if !strings.HasPrefix(h.State, states[i]) || states[i] == "" && h.State != "" {
					t.Errorf("%s: got %q, want %q", h.Name, h.State, states[i])
				}
				if silent := h.Name == "n3"; h.Offline != silent || (h.NeedsReboot == model.NeedUnknown) != silent || h.Leads == nil || h.NeedsRestart == nil {
					t.Errorf("got %+v", h)
				}
			}
		}
		want("", "unhealthy: db", "")
		c.ok(c.tryStart(t.Context(), hostsPatch, nil, "eve"))
		c.claim()
		want("has claimed its turn (", "waits: n1 has the turn", "waits: n1 has the turn")
		c.ok(c.GiveUp(t.Context(), "n1", "eve"))
		c.move(model.PhaseFailed)
		c.ok(c.Enter(t.Context(), "n2", newDisk, "eve"))
		want("failed: see", "enters maintenance by eve (a new disk)", "had no turn")
	})
}

func TestList_StatesWhileApprovalWaits(t *testing.T) {
	s := newScene(t)
	s.stands(model.BakeApproval, "")
	for id, want := range map[string]string{"1": "done", "2": "waits for an approval"} {
		if got := state(s.Picture, id, s.now); got != want {
			t.Errorf("n%s: got %q, want %q", id, got, want)
		}
	}
}

// A blackout keeps a bake from ending when its time has passed.
func TestList_StatesAfterBakeTime(t *testing.T) {
	s := newScene(t)
	s.stands(model.BakeApproval, "")
	up := s.Runs[0]
	up.Options.More = map[string]string{model.OptionBake: "1h"}
	for passed, want := range map[time.Duration][2]string{time.Minute: {"bakes", "bakes"}, time.Hour: {"done", "has hosts left"}} {
		up.Bake = &model.Bake{Passed: passed}
		if got := state(s.Picture, "1", s.now); got != want[0] {
			t.Errorf("after %s the first host is %q, want %q", passed, got, want[0])
		}
		if got := describeEarlier(up); !strings.Contains(got, want[1]) {
			t.Errorf("after %s a schedule says %q, want %q", passed, got, want[1])
		}
	}
}

func TestStart_OfflinePatchNeedsStagedDebs(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		ctx, offline := t.Context(), model.HostRun{Patch: true, Offline: true, Reboot: model.RebootNever}
		c.refused(c.tryStart(ctx, offline, nil, "eve"), model.NotFound, "no package of debs is staged")

		debs := model.Archive{Digest: strings.Repeat("ab", 32), Size: 7, Hosts: &model.HostRun{Patch: true, Offline: true, Reboot: model.RebootIfNeeded}}
		c.must(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "s", Archive: debs}})
		c.must(fsm.OpStageCommit, fsm.StageCommit{ID: "s", Upgrade: model.Upgrade{ID: "s", Archive: debs, Phase: model.PhaseStaged}})
		c.refused(c.tryStart(ctx, model.HostRun{Patch: true, Offline: true, Security: true}, nil, "eve"), model.Malformed, "security")
		c.refused(c.tryStart(ctx, hostsPatch, nil, "eve"), model.Conflict, "is on record (staged)")
		if err := c.tryStart(target.With(ctx, "sha256:"+strings.Repeat("cd", 32)), offline, nil, "eve"); err == nil {
			t.Error("a request for another package has started this one")
		}
		c.ok(c.tryStart(target.With(ctx, "sha256:"+debs.Digest), offline, nil, "eve"))
		if up := c.picture().Default(); up.Phase != model.PhaseChecking || up.Archive.Digest != debs.Digest || up.Archive.Size != 7 || up.Archive.Hosts.Reboot != model.RebootNever {
			t.Errorf("got %+v", up)
		}
	})
}

func TestMaintenance_ServingAgain(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.Enter(t.Context(), "n1", newDisk, "eve"))
		for _, serving := range []bool{true, false} {
			old := c.picture().OldestMaintenance()
			c.must(fsm.OpMaintenanceStep, fsm.MaintenanceStep{ID: old.ID, Member: "1", From: old.Step, To: model.MaintenanceEntered, Serving: serving})
			c.refused(c.Withdraw(t.Context(), "n1", old.ID), model.Conflict, "")
			m, err := c.Maintenance("n1")
			c.ok(err)
			all, err := c.ListOn(t.Context(), "", false)
			c.ok(err)
			if (m.Step == model.MaintenanceEntered) == serving || all[0].Maintenance.Step != m.Step {
				t.Errorf("serving %t: shown as %+v, and listed as %+v", serving, m, all[0].Maintenance)
			}
		}
	})
}

func TestList_RootNote(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.must(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "1", Name: "n1", RootNote: "old"}})
		all, err := c.ListOn(t.Context(), "n1", false)
		c.ok(err)
		if got := strings.Join(all[0].Warnings, "; "); got != "old" {
			t.Errorf("the warnings are %q", got)
		}
	})
}

func TestList_QuickNamesItsShortWait(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		for _, quick := range []bool{true, false} {
			all, err := c.ListOn(t.Context(), "n3", quick)
			c.ok(err)
			if warnings := strings.Join(all[0].Warnings, "\n"); strings.Contains(warnings, "--quick=false") != quick {
				t.Errorf("quick %t: the warnings of a silent host are %q", quick, warnings)
			}
		}
	})
}

// tryStart is StartRun for a test that needs no ID.
func (c *cluster) tryStart(ctx context.Context, order model.HostRun, options []byte, by string) error {
	_, err := c.StartRun(ctx, order, options, by)
	return err
}
