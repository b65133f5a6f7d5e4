package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

func rebootNeed(need model.Need) edit {
	return func(r *rig) { r.needs.Reboot, r.needs.RebootReason = need, "kernel" }
}
func rebootsAlways(r *rig) { r.hostTurn.order.Reboot = model.RebootAlways }
func powerCut(r *rig)      { r.hostTurn.work.Before.ID = "earlier" }

// work lists the notes that a step has recorded, and the reboot in its last record.
func (r *rig) work() (text string) {
	var last model.HostWork
	for _, w := range proposals[fsm.HostWork](r, fsm.OpHostWork) {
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
	finds := func(s model.Severity) edit {
		return func(r *rig) { r.found = []model.Finding{{Name: "disk", Severity: s}} }
	}
	const passed, failed = "n1: passed its checks; rank, download, ok; n1: plan: nothing to do", "n1: failed its checks, 1 finding; ok"
	checkCases(t, all(patches, has("rank")), func(r *rig) string {
		result := r.result(r.checkHost(r.ctx, r.turn.task))
		return r.turn.outcome.Body.(fsm.UpgradeChecked).Note + "; " + result + r.work()
	}, cases{
		"advice":                 {finds(model.Advice), passed},
		"soft":                   {finds(model.Soft), failed},
		"soft, ignored":          {all(finds(model.Soft), ignores("disk")), passed},
		"hard, ignored":          {all(finds(model.Hard), ignores("disk")), failed},
		"an unknown need":        {rebootNeed(model.NeedUnknown), passed + "; may need a reboot (kernel)"},
		"the debs were unstaged": {all(has(), func(r *rig) { r.hostTurn.order.Offline = true }), failed},
	})
}

func TestHostDrain_RepeatsGate(t *testing.T) {
	cleared := func(ago time.Duration) edit { return func(r *rig) { r.cleared = time.Now().Add(-ago) } }
	checkCases(t, patches, func(r *rig) string { return r.result(r.hostTurn.step(r.ctx, rollout.Drain)) }, cases{
		"a fresh survey":            {all(peerSick, cleared(answerAge-1)), "[leaving]"},
		"an old survey":             {all(peerSick, cleared(answerAge)), "[waiting]"},
		"unhealthy":                 {sick("db"), "[waiting]"},
		"unhealthy after its drain": {all(sick("db"), func(r *rig) { r.hostTurn.journal = hostJournal{Boot: "first", Drained: []string{"db"}} }), "[leaving]"},
	})
}

func TestHostLeave_AfterInstallation(t *testing.T) {
	planned := func(r *rig) { r.hostTurn.work.Reboot = true }
	restart := func(r *rig) { r.needs.Restart = []string{"db"} }
	checkCases(t, patches, func(r *rig) string { return r.result(r.hostTurn.carryOut(r.ctx)) + r.work() }, cases{
		"nothing to stop":                       {has("after-start"), "[probation]"},
		"a restart":                             {restart, "stop db, start db, [probation]; n1: restarts db"},
		"no stop without a quorum":              {all(restart, breaks("propose")), "retry; n1: restarts db"},
		"no stop after a slow failed hand-over": {all(restart, has("hand-over"), leads, after(6*time.Second, all(probes(host.Probe{}), peerLeads))), "hand-over 1/1, failure; n1: restarts db"},
		"a planned reboot is needless":          {planned, "[probation]"},
		"a planned reboot may be needed":        {all(planned, rebootNeed(model.NeedUnknown)), "quorum, stop db, reboot, start db, [probation]; n1: prepares to reboot; reboot"},
		"an unplanned one may be needed":        {rebootNeed(model.NeedUnknown), "[probation]; may need a reboot (kernel)"},
		"a power cut is the ordered reboot":     {all(powerCut, rebootsAlways), "[probation]; reboot"},
		"but not the reboot of a patch":         {all(powerCut, has("after-start")), "after-start, [probation]"},
	})
}

func TestHostLook_SavesOwedAfterStart(t *testing.T) {
	checkCases(t, all(patches, has("after-start")), func(r *rig) string {
		r.must(r.hostTurn.look(r.ctx))
		j, err := r.readHostJournal()
		r.must(err)
		return strings.Join(j.Started, " ")
	}, cases{"the same boot": {asIs, ""}, "a new boot": {powerCut, "db"}})
}

func TestHostWatch_Verdicts(t *testing.T) {
	const passed = "done"
	checkCases(t, patches, func(r *rig) string { return fmt.Sprint(r.hostTurn.watch(r.ctx)) }, cases{
		"never healthy":                   {sick("db"), "after 5s, db is not healthy: refused; its log"},
		"never healthy, in a new process": {all(sick("db"), func(r *rig) { r.hostTurn.row.Boot = "earlier" }), "after 5s, db is not healthy: refused; its log"},
		"becomes unhealthy":               {after(time.Second, sick("db")), "during its probation, db is not healthy: refused; its log"},
		"restarted":                       {process("1", "2"), "db was restarted during its probation"},
		"its process becomes unknown":     {process("1", ""), passed},
		"its process becomes known":       {process("", "1"), passed},
	})
}

func TestHostFail_NamesFailedStart(t *testing.T) {
	checkCases(t, patches, func(r *rig) string {
		return r.hostTurn.undo(r.ctx, failure("cause")).Error()
	}, cases{
		"the start fails":         {all(stoppedDB, fails("start db")), "failed: cause; then start db failed; its log; no package was changed"},
		"after-start fails again": {all(has("after-start"), fails("after-start"), func(r *rig) { r.hostTurn.journal.Started = []string{"db"} }), "failed: cause; no package was changed"},
	})
}

func TestWatchHost_RefreshesEnabledHost(t *testing.T) {
	disabled := func(r *rig) { defer r.lock()(); r.disabled = true }
	checkCases(t, asIs, func(r *rig) string {
		ctx, cancel := context.WithTimeout(r.ctx, 65*time.Second)
		defer cancel()
		if err := r.WatchHost(ctx); !errors.Is(err, context.DeadlineExceeded) {
			return fmt.Sprint(err)
		}
		return fmt.Sprint(len(r.calls), " calls, status=", r.HostStatus() != nil)
	}, cases{
		"enabled":        {asIs, "2 calls, status=true"},
		"disabled":       {disabled, "0 calls, status=false"},
		"disabled later": {func(r *rig) { time.AfterFunc(10*time.Second, func() { disabled(r) }) }, "2 calls, status=false"},
	})
}

func TestHostInstall_RepeatsGateWhileLocked(t *testing.T) {
	locked := func(r *rig) { r.needs.Locked, r.needs.Restart = "held by process 7", []string{"db"} }
	checkCases(t, all(patches, locked), func(r *rig) string { return r.result(cmp.Or(r.hostTurn.look(r.ctx), r.hostTurn.install(r.ctx))) }, cases{
		"the lock is released": {after(time.Second, func(r *rig) { r.needs.Locked = "" }), "stop db, ok"},
		"another host fails":   {after(time.Second, peerSick), "stop db, start db, failure"},
	})
}

func TestSuspects_MatchByNameAndVersion(t *testing.T) {
	libc, ssl := model.PackageChange{Name: "libc6", To: "2"}, model.PackageChange{Name: "libssl3", To: "2"}
	p := ledger.Picture{Upgrade: &model.Upgrade{}, Members: map[string]model.Member{"n1": {Services: []model.Instance{{Healthy: false}}}}}
	for name, c := range map[string]struct {
		changes []model.PackageChange
		want    int
	}{
		"another package of that version": {[]model.PackageChange{ssl}, 0},
		"another package is no cure":      {[]model.PackageChange{libc, {Name: "libssl3", To: "3"}}, 1},
	} {
		if got := (suspects{"n1": {{PackageChange: libc}}}).findings(p, "n1", model.HostWork{Packages: c.changes}); len(got) != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestTakeOut_FrontedServiceHandsOver(t *testing.T) {
	fronts := func(r *rig) { r.services[1].Fronts = []string{"absent", "db"} }
	moves := after(time.Second, all(probes(host.Probe{}), peerLeads))
	sickFront := func(r *rig) {
		n2 := r.members["n2"]
		n2.Services = append(n2.Services, model.Instance{Service: "web"})
		r.members["n2"] = n2
	}
	checkCases(t, all(patches, withWeb, has("hand-over"), moves), func(r *rig) string {
		return r.result(r.hostTurn.takeOut(r.ctx, scope{services: []string{"web"}}))
	}, cases{
		"unrelated":                     {leads, "ok"},
		"on a replica":                  {fronts, "ok"},
		"on the leader":                 {all(fronts, leads), "hand-over 1/1, ok"},
		"the successor's front is down": {all(fronts, leads, sickFront), "hand-over 0/0, ok"},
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
