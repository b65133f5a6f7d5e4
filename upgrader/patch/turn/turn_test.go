package turn

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/rig"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/rollout"
)

func checkCases(t *testing.T, base rig.Edit, do func(*rig.Rig) string, each rig.Cases) {
	rig.CheckCases(t, rig.All(setUp, base), do, each)
}

func setUp(r *rig.Rig) {
	mon := agent.New(r.Config)
	o := &agent.Outage{Task: agent.NewExecutor(r.Config, mon, nil).NewTask(r.Picture(), r.Up), Options: r.Up.Options}
	agent := New(r.Config, mon, NewBaselineKeeper(r.Config), NewInventory(r.Config, mon, nil))
	t := agent.newTurn(o, model.HostRun{Patch: true, Reboot: model.RebootIfNeeded})
	r.Part, r.Options, r.Outcome = t, &t.Options, &t.Outcome
}

func turnOf(r *rig.Rig) *turn { return r.Part.(*turn) }

func (t *turn) step(ctx context.Context, effect rollout.Effect) error {
	t.Effect = effect
	return t.Execute(ctx)
}

type noUndo struct{ *turn }

func (noUndo) Undo(_ context.Context, cause error) error { return cause }

// bareStep returns the failure or the ending of a step, without the undo.
func (t *turn) bareStep(ctx context.Context, effect rollout.Effect) error {
	row := t.Row
	t.Turn = agent.NewTurn(t.Outage, noUndo{t})
	t.Row = row
	if err := t.step(ctx, effect); err != nil {
		return err
	}
	move := t.Outcome.Body.(fsm.TurnStep)
	return step.Ending{To: move.To, Reason: move.Reason}
}

func stoppedDB(r *rig.Rig) { turnOf(r).Journal = journal.Host{Key: "k", Stopped: []string{"db"}} }

func rebootNeed(need model.Need) rig.Edit {
	return func(r *rig.Rig) { r.Needs.Reboot, r.Needs.RebootReason = need, "kernel" }
}
func rebootsAlways(r *rig.Rig) { turnOf(r).order.Reboot = model.RebootAlways }
func powerCut(r *rig.Rig)      { turnOf(r).work.Before.ID = "earlier" }

// work lists the notes that a step has recorded, and the reboot in its last record.
func work(r *rig.Rig) (text string) {
	var last model.HostWork
	for _, w := range rig.Proposals[fsm.HostWork](r, fsm.OpHostWork) {
		if last = w.Work; w.Note != "" {
			text += "; " + w.Note
		}
	}
	if last.Reboot {
		text += "; reboot"
	}
	return strings.TrimSuffix(text+"; "+last.NeedsReboot, "; ")
}

func TestCheckHost_FindingsPreventDownload(t *testing.T) {
	finds := func(s model.Severity) rig.Edit {
		return func(r *rig.Rig) { r.Found = []model.Finding{{Name: "disk", Severity: s}} }
	}
	const passed, failed = "n1: passed its checks; rank, download, ok; n1: plan: nothing to do", "n1: failed its checks, 1 finding; ok"
	checkCases(t, rig.All(patches, rig.Has("rank")), func(r *rig.Rig) string {
		result := r.Result(turnOf(r).agent.checkHost(r.Ctx, turnOf(r).Task))
		return turnOf(r).Outcome.Body.(fsm.UpgradeChecked).Note + "; " + result + work(r)
	}, rig.Cases{
		"advice":                 {finds(model.Advice), passed},
		"soft":                   {finds(model.Soft), failed},
		"soft, ignored":          {rig.All(finds(model.Soft), rig.Ignores("disk")), passed},
		"hard, ignored":          {rig.All(finds(model.Hard), rig.Ignores("disk")), failed},
		"an unknown need":        {rebootNeed(model.NeedUnknown), passed + "; may need a reboot (kernel)"},
		"the debs were unstaged": {rig.All(rig.Has(), func(r *rig.Rig) { turnOf(r).order.Offline = true }), failed},
	})
}

func TestHostDrain_RepeatsGate(t *testing.T) {
	cleared := func(ago time.Duration) rig.Edit {
		return func(r *rig.Rig) { r.Must(turnOf(r).NoteGate(agent.Scope{}, time.Now().Add(-ago), nil)) }
	}
	checkCases(t, patches, func(r *rig.Rig) string { return r.Result(turnOf(r).step(r.Ctx, rollout.Drain)) }, rig.Cases{
		"a fresh survey":            {rig.All(rig.PeerSick, cleared(agent.AnswerAge-1)), "[leaving]"},
		"an old survey":             {rig.All(rig.PeerSick, cleared(agent.AnswerAge)), "[waiting]"},
		"unhealthy":                 {rig.Sick("db"), "[waiting]"},
		"unhealthy after its drain": {rig.All(rig.Sick("db"), func(r *rig.Rig) { turnOf(r).Journal = journal.Host{Boot: "first", Drained: []string{"db"}} }), "[leaving]"},
	})
}

func TestHostLeave_AfterInstallation(t *testing.T) {
	planned := func(r *rig.Rig) { turnOf(r).work.Reboot = true }
	restart := func(r *rig.Rig) { r.Needs.Restart = []string{"db"} }
	checkCases(t, patches, func(r *rig.Rig) string { return r.Result(turnOf(r).bareStep(r.Ctx, rollout.Swap)) + work(r) }, rig.Cases{
		"nothing to stop":                       {rig.Has("after-start"), "[probation]"},
		"a restart":                             {restart, "stop db, start db, [probation]; n1: restarts db"},
		"no stop without a quorum":              {rig.All(restart, rig.Breaks("propose")), "retry; n1: restarts db"},
		"no stop after a slow failed hand-over": {rig.All(restart, rig.Has("hand-over"), rig.Leads, rig.After(6*time.Second, rig.All(rig.Probes(host.Probe{}), rig.PeerLeads))), "hand-over 1/1, failure; n1: restarts db"},
		"a planned reboot is needless":          {planned, "[probation]"},
		"a planned reboot may be needed":        {rig.All(planned, rebootNeed(model.NeedUnknown)), "quorum, stop db, reboot, start db, [probation]; n1: prepares to reboot; reboot"},
		"an unplanned one may be needed":        {rebootNeed(model.NeedUnknown), "[probation]; may need a reboot (kernel)"},
		"a power cut is the ordered reboot":     {rig.All(powerCut, rebootsAlways), "[probation]; reboot"},
		"but not the reboot of a patch":         {rig.All(powerCut, rig.Has("after-start")), "after-start, [probation]"},
	})
}

func TestHostLook_SavesOwedAfterStart(t *testing.T) {
	checkCases(t, rig.All(patches, rig.Has("after-start")), func(r *rig.Rig) string {
		r.Must(turnOf(r).look(r.Ctx))
		j, err := r.Journals().ReadHost()
		r.Must(err)
		return strings.Join(j.Started, " ")
	}, rig.Cases{"the same boot": {rig.AsIs, ""}, "a new boot": {powerCut, "db"}})
}

func TestHostWatch_Verdicts(t *testing.T) {
	const passed = "done"
	checkCases(t, patches, func(r *rig.Rig) string { return fmt.Sprint(turnOf(r).bareStep(r.Ctx, rollout.Watch)) }, rig.Cases{
		"never healthy":                   {rig.Sick("db"), "after 5s, db is not healthy: refused; the log of db ends with \"x\""},
		"never healthy, in a new process": {rig.All(rig.Sick("db"), func(r *rig.Rig) { turnOf(r).Row.Boot = "earlier" }), "after 5s, db is not healthy: refused; the log of db ends with \"x\""},
		"becomes unhealthy":               {rig.After(time.Second, rig.Sick("db")), "during its probation, db is not healthy: refused; the log of db ends with \"x\""},
		"restarted":                       {rig.Process("1", "2"), "db was restarted during its probation"},
		"its process becomes unknown":     {rig.Process("1", ""), passed},
		"its process becomes known":       {rig.Process("", "1"), passed},
	})
}

func TestHostFail_NamesFailedStart(t *testing.T) {
	checkCases(t, patches, func(r *rig.Rig) string {
		return turnOf(r).Undo(r.Ctx, step.Failure("cause")).Error()
	}, rig.Cases{
		"the start fails":         {rig.All(stoppedDB, rig.Fails("start db")), "failed: cause; then start db failed; the log of db ends with \"x\"; no package was changed"},
		"after-start fails again": {rig.All(rig.Has("after-start"), rig.Fails("after-start"), func(r *rig.Rig) { turnOf(r).Journal.Started = []string{"db"} }), "failed: cause; no package was changed"},
	})
}

func TestHostInstall_RepeatsGateWhileLocked(t *testing.T) {
	locked := func(r *rig.Rig) { r.Needs.Locked, r.Needs.Restart = "held by process 7", []string{"db"} }
	checkCases(t, rig.All(patches, locked), func(r *rig.Rig) string { return r.Result(cmp.Or(turnOf(r).look(r.Ctx), turnOf(r).install(r.Ctx))) }, rig.Cases{
		"the lock is released": {rig.After(time.Second, func(r *rig.Rig) { r.Needs.Locked = "" }), "stop db, ok"},
		"another host fails":   {rig.After(time.Second, rig.PeerSick), "stop db, start db, failure"},
	})
}

func TestTakeOut_FrontedServiceHandsOver(t *testing.T) {
	fronts := func(r *rig.Rig) { r.Services[1].Fronts = []string{"absent", "db"} }
	moves := rig.After(time.Second, rig.All(rig.Probes(host.Probe{}), rig.PeerLeads))
	sickWeb := func(fronts ...string) rig.Edit {
		return func(r *rig.Rig) {
			n2 := r.Members["n2"]
			n2.Services = append(n2.Services, model.Instance{Service: "web", Fronts: fronts})
			r.Members["n2"] = n2
		}
	}
	checkCases(t, rig.All(patches, rig.WithWeb, rig.Has("hand-over"), moves), func(r *rig.Rig) string {
		return r.Result(turnOf(r).TakeOut(r.Ctx, agent.Scope{Services: []string{"web"}}))
	}, rig.Cases{
		"unrelated":                     {rig.Leads, "ok"},
		"on a replica":                  {fronts, "ok"},
		"on the leader":                 {rig.All(fronts, rig.Leads), "hand-over 1/1, ok"},
		"the successor's front is down": {rig.All(fronts, rig.Leads, sickWeb("db")), "ok"},
		"another service is down there": {rig.All(fronts, rig.Leads, sickWeb()), "hand-over 0/0, ok"},
	})
}

func TestSeriesFindings(t *testing.T) {
	for change, want := range map[model.PackageChange]int{
		{Name: "etcd-server", From: "3.4.23-4", To: "3.5.16-4"}: 1,
		{Name: "etcd-server", From: "3.4.23-4", To: "3.4.30-1"}: 0,
		{Name: "etcd-server", To: "3.4.30-1"}:                   0,
		{Name: "libc6", From: "2.36-9", To: "2.41-1"}:           0,
	} {
		if got := seriesFindings(host.Service{Recipe: "etcd"}, []model.PackageChange{change}); len(got) != want {
			t.Errorf("%+v: got %v", change, got)
		}
	}
}
func patches(r *rig.Rig) { r.Up.Archive = model.Archive{Hosts: &turnOf(r).order} }

func TestVerdict_KernelOfEarlierRun(t *testing.T) {
	failedTrial := func(r *rig.Rig) {
		turnOf(r).Journal.Trial = &journal.Trial{Kernel: "6.2"}
		turnOf(r).needs.Trial.Stage = boot.Failed
	}
	planned := func(r *rig.Rig) {
		turnOf(r).Upgrade.Archive.Hosts = &turnOf(r).order
		turnOf(r).Upgrade.Members[1].Host = &model.HostWork{Packages: []model.PackageChange{{Name: "curl"}, {Name: "linux-image-amd64"}}}
	}
	blamed := func(r *rig.Rig) string {
		return fmt.Sprint(system.NamesOf(turnOf(r).verdict(context.Background()).Blame.Packages))
	}
	checkCases(t, planned, blamed, rig.Cases{
		"a failed trial": {failedTrial, "[linux-image-amd64]"},
		"no trial":       {rig.All(), "[]"},
	})
}
