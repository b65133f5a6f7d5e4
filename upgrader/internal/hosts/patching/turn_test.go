package patching

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/host/boot"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/agent/executor"
	"github.com/theseusd/theseus/upgrader/internal/agent/journal"
	"github.com/theseusd/theseus/upgrader/internal/agent/monitor"
	. "github.com/theseusd/theseus/upgrader/internal/agent/rig"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
	"github.com/theseusd/theseus/upgrader/internal/hosts/baseline"
	"github.com/theseusd/theseus/upgrader/internal/hosts/inventory"
	"github.com/theseusd/theseus/upgrader/rollout"
)

func checkCases(t *testing.T, base Edit, do func(*Rig) string, each Cases) {
	CheckCases(t, All(setUp, base), do, each)
}

func setUp(r *Rig) {
	mon := monitor.New(r.Config)
	o := &executor.Outage{Task: executor.NewExecutor(r.Config, mon, nil).NewTask(r.Picture()), Options: r.Up.Options}
	agent := New(r.Config, mon, baseline.NewBaselineKeeper(r.Config), inventory.NewInventory(r.Config, mon, nil))
	t := agent.newTurn(o, model.HostRun{Patch: true, Reboot: model.RebootIfNeeded})
	r.Part, r.Options, r.Outcome = t, &t.Options, &t.Outcome
}

func turnOf(r *Rig) *turn { return r.Part.(*turn) }

func (t *turn) step(ctx context.Context, effect rollout.Effect) error {
	t.Effect = effect
	return t.Execute(ctx)
}

type noUndo struct{ *turn }

func (noUndo) Undo(_ context.Context, cause error) error { return cause }

// bareStep returns the failure or the ending of a step, without the undo.
func (t *turn) bareStep(ctx context.Context, effect rollout.Effect) error {
	row := t.Row
	t.Turn = executor.NewTurn(t.Outage, noUndo{t})
	t.Row = row
	if err := t.step(ctx, effect); err != nil {
		return err
	}
	move := t.Outcome.Body.(fsm.TurnStep)
	return step.Ending{To: move.To, Reason: move.Reason}
}

func stoppedDB(r *Rig) { turnOf(r).Journal = journal.Host{Key: "k", Stopped: []string{"db"}} }

func rebootNeed(need model.Need) Edit {
	return func(r *Rig) { r.Needs.Reboot, r.Needs.RebootReason = need, "kernel" }
}
func rebootsAlways(r *Rig) { turnOf(r).order.Reboot = model.RebootAlways }
func powerCut(r *Rig)      { turnOf(r).work.Before.ID = "earlier" }

// work lists the notes that a step has recorded, and the reboot in its last record.
func work(r *Rig) (text string) {
	var last model.HostWork
	for _, w := range Proposals[fsm.HostWork](r, fsm.OpHostWork) {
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
	finds := func(s model.Severity) Edit {
		return func(r *Rig) { r.Found = []model.Finding{{Name: "disk", Severity: s}} }
	}
	const passed, failed = "n1: passed its checks; rank, download, ok; n1: plan: nothing to do", "n1: failed its checks, 1 finding; ok"
	checkCases(t, All(patches, Has("rank")), func(r *Rig) string {
		result := r.Result(turnOf(r).agent.checkHost(r.Ctx, turnOf(r).Task))
		return turnOf(r).Outcome.Body.(fsm.UpgradeChecked).Note + "; " + result + work(r)
	}, Cases{
		"advice":                 {finds(model.Advice), passed},
		"soft":                   {finds(model.Soft), failed},
		"soft, ignored":          {All(finds(model.Soft), Ignores("disk")), passed},
		"hard, ignored":          {All(finds(model.Hard), Ignores("disk")), failed},
		"an unknown need":        {rebootNeed(model.NeedUnknown), passed + "; may need a reboot (kernel)"},
		"the debs were unstaged": {All(Has(), func(r *Rig) { turnOf(r).order.Offline = true }), failed},
	})
}

func TestHostDrain_RepeatsGate(t *testing.T) {
	cleared := func(ago time.Duration) Edit {
		return func(r *Rig) { r.Must(turnOf(r).NoteGate(executor.Scope{}, time.Now().Add(-ago), nil)) }
	}
	checkCases(t, patches, func(r *Rig) string { return r.Result(turnOf(r).step(r.Ctx, rollout.Drain)) }, Cases{
		"a fresh survey":            {All(PeerSick, cleared(monitor.AnswerAge-1)), "[leaving]"},
		"an old survey":             {All(PeerSick, cleared(monitor.AnswerAge)), "[waiting]"},
		"unhealthy":                 {Sick("db"), "[waiting]"},
		"unhealthy after its drain": {All(Sick("db"), func(r *Rig) { turnOf(r).Journal = journal.Host{Boot: "first", Drained: []string{"db"}} }), "[leaving]"},
	})
}

func TestHostLeave_AfterInstallation(t *testing.T) {
	planned := func(r *Rig) { turnOf(r).work.Reboot = true }
	restart := func(r *Rig) { r.Needs.Restart = []string{"db"} }
	checkCases(t, patches, func(r *Rig) string { return r.Result(turnOf(r).bareStep(r.Ctx, rollout.Swap)) + work(r) }, Cases{
		"nothing to stop":                       {Has("after-start"), "[probation]"},
		"a restart":                             {restart, "stop db, start db, [probation]; n1: restarts db"},
		"no stop without a quorum":              {All(restart, Breaks("propose")), "retry; n1: restarts db"},
		"no stop after a slow failed hand-over": {All(restart, Has("hand-over"), Leads, After(6*time.Second, All(Probes(host.Probe{}), PeerLeads))), "hand-over 1/1, failure; n1: restarts db"},
		"a planned reboot is needless":          {planned, "[probation]"},
		"a planned reboot may be needed":        {All(planned, rebootNeed(model.NeedUnknown)), "quorum, stop db, reboot, start db, [probation]; n1: prepares to reboot; reboot"},
		"an unplanned one may be needed":        {rebootNeed(model.NeedUnknown), "[probation]; may need a reboot (kernel)"},
		"a power cut is the ordered reboot":     {All(powerCut, rebootsAlways), "[probation]; reboot"},
		"but not the reboot of a patch":         {All(powerCut, Has("after-start")), "after-start, [probation]"},
	})
}

func TestHostLook_SavesOwedAfterStart(t *testing.T) {
	checkCases(t, All(patches, Has("after-start")), func(r *Rig) string {
		r.Must(turnOf(r).look(r.Ctx))
		j, err := r.Journals().ReadHost()
		r.Must(err)
		return strings.Join(j.Started, " ")
	}, Cases{"the same boot": {AsIs, ""}, "a new boot": {powerCut, "db"}})
}

func TestHostWatch_Verdicts(t *testing.T) {
	const passed = "done"
	checkCases(t, patches, func(r *Rig) string { return fmt.Sprint(turnOf(r).bareStep(r.Ctx, rollout.Watch)) }, Cases{
		"never healthy":                   {Sick("db"), "after 5s, db is not healthy: refused; the log of db ends with \"x\""},
		"never healthy, in a new process": {All(Sick("db"), func(r *Rig) { turnOf(r).Row.Boot = "earlier" }), "after 5s, db is not healthy: refused; the log of db ends with \"x\""},
		"becomes unhealthy":               {After(time.Second, Sick("db")), "during its probation, db is not healthy: refused; the log of db ends with \"x\""},
		"restarted":                       {Process("1", "2"), "db was restarted during its probation"},
		"its process becomes unknown":     {Process("1", ""), passed},
		"its process becomes known":       {Process("", "1"), passed},
	})
}

func TestHostFail_NamesFailedStart(t *testing.T) {
	checkCases(t, patches, func(r *Rig) string {
		return turnOf(r).Undo(r.Ctx, step.Failure("cause")).Error()
	}, Cases{
		"the start fails":         {All(stoppedDB, Fails("start db")), "failed: cause; then start db failed; the log of db ends with \"x\"; no package was changed"},
		"after-start fails again": {All(Has("after-start"), Fails("after-start"), func(r *Rig) { turnOf(r).Journal.Started = []string{"db"} }), "failed: cause; no package was changed"},
	})
}

func TestHostInstall_RepeatsGateWhileLocked(t *testing.T) {
	locked := func(r *Rig) { r.Needs.Locked, r.Needs.Restart = "held by process 7", []string{"db"} }
	checkCases(t, All(patches, locked), func(r *Rig) string { return r.Result(cmp.Or(turnOf(r).look(r.Ctx), turnOf(r).install(r.Ctx))) }, Cases{
		"the lock is released": {After(time.Second, func(r *Rig) { r.Needs.Locked = "" }), "stop db, ok"},
		"another host fails":   {After(time.Second, PeerSick), "stop db, start db, failure"},
	})
}

func TestTakeOut_FrontedServiceHandsOver(t *testing.T) {
	fronts := func(r *Rig) { r.Services[1].Fronts = []string{"absent", "db"} }
	moves := After(time.Second, All(Probes(host.Probe{}), PeerLeads))
	sickWeb := func(fronts ...string) Edit {
		return func(r *Rig) {
			n2 := r.Members["n2"]
			n2.Services = append(n2.Services, model.Instance{Service: "web", Fronts: fronts})
			r.Members["n2"] = n2
		}
	}
	checkCases(t, All(patches, WithWeb, Has("hand-over"), moves), func(r *Rig) string {
		return r.Result(turnOf(r).TakeOut(r.Ctx, executor.Scope{Services: []string{"web"}}))
	}, Cases{
		"unrelated":                     {Leads, "ok"},
		"on a replica":                  {fronts, "ok"},
		"on the leader":                 {All(fronts, Leads), "hand-over 1/1, ok"},
		"the successor's front is down": {All(fronts, Leads, sickWeb("db")), "ok"},
		"another service is down there": {All(fronts, Leads, sickWeb()), "hand-over 0/0, ok"},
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
func patches(r *Rig) { r.Up.Archive = model.Archive{Hosts: &turnOf(r).order} }

func TestVerdict_KernelOfEarlierRun(t *testing.T) {
	failedTrial := func(r *Rig) {
		turnOf(r).Journal.Trial = &journal.Trial{Kernel: "6.2"}
		turnOf(r).needs.Trial.Stage = boot.Failed
	}
	planned := func(r *Rig) {
		turnOf(r).Upgrade.Archive.Hosts = &turnOf(r).order
		turnOf(r).Upgrade.Members[1].Host = &model.HostWork{Packages: []model.PackageChange{{Name: "curl"}, {Name: "linux-image-amd64"}}}
	}
	blamed := func(r *Rig) string {
		return fmt.Sprint(system.NamesOf(turnOf(r).verdict(context.Background()).Blame.Packages))
	}
	checkCases(t, planned, blamed, Cases{
		"a failed trial": {failedTrial, "[linux-image-amd64]"},
		"no trial":       {All(), "[]"},
	})
}
