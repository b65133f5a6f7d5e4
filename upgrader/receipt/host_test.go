package receipt

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestReceipt_Patch(t *testing.T) {
	m, l := startedUpgrade(t)
	order := model.HostRun{Patch: true, Reboot: model.RebootIfNeeded}
	work := model.HostWork{Packages: []model.PackageChange{{Name: "libc6", From: "1", To: "2"}}, Reboot: true,
		Before: model.Boot{ID: "a", Kernel: "6.1"}, After: model.Boot{ID: "b", Kernel: "6.2"}}
	patch := model.Upgrade{ID: "p", Phase: model.PhaseStaged, Archive: model.Archive{Digest: "cd", Hosts: &order},
		Members: []model.Progress{{ID: "1", Step: model.StepDone, Host: &work}}}
	l.must(move(model.PhaseChecking, model.PhaseFailed), fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u"}),
		fsm.New(fsm.OpHostsStart, fsm.HostsStart{Upgrade: patch}).GivenBy(model.Actor{By: "eve"}, fsm.Level),
		fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "p", From: model.PhaseChecking, To: model.PhaseFinished}),
		fsm.New(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: "p"}))
	l.settle(m)
	l.settle(m)
	r := l.receipts("p")[0]
	if r.Outcome != model.OutcomeCompleted || r.Final != "n1: patched, rebooted" || r.Archive+r.From+r.To != "" || r.Approved.By != "eve" {
		t.Errorf("got %+v", r)
	}
	if diff := cmp.Diff(&order, r.Hosts) + cmp.Diff(&work, r.Members[0].Host); diff != "" {
		t.Error(diff)
	}
}

func TestReceipt_NamesOverrides(t *testing.T) {
	m, l := startedUpgrade(t)
	patch := model.Upgrade{ID: "p", Phase: model.PhaseStaged, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}}}
	l.must(move(model.PhaseChecking, model.PhaseFailed), fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u"}),
		fsm.New(fsm.OpHostsStart, fsm.HostsStart{Upgrade: patch}))
	for _, name := range []string{model.IgnoreUnapproved, model.IgnoreNetwork, model.IgnoreBlackout, model.IgnoreAlerts} {
		l.must(fsm.New(fsm.OpUpgradeResume, fsm.UpgradeResume{ID: "p", Ignore: name, Alerts: "shop: {a, b}\ndb: c"}))
	}
	l.must(fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "p", From: model.PhaseChecking, To: model.PhaseFailed}))
	l.settle(m)
	l.settle(m)
	r := l.receipts("p")[0]
	want := [][]string{{"alerts", "blackout", "unapproved"}, {"shop: {a, b}", "db: c"}}
	if diff := cmp.Diff(want, [][]string{r.Ignored, r.Alerts}); diff != "" {
		t.Error(diff)
	}
}

func TestReceipt_ScheduledPatch(t *testing.T) {
	m, l := startedUpgrade(t)
	set := fsm.New(fsm.OpPatchSchedule, fsm.PatchSchedule{Schedule: &model.PatchSchedule{Window: "02:00-05:00"}, By: "eve"})
	begin := fsm.New(fsm.OpHostsStart, fsm.HostsStart{Closes: "monday",
		Upgrade: model.Upgrade{ID: "p", By: "the schedule of eve", Phase: model.PhaseStaged,
			Archive: model.Archive{Hosts: &model.HostRun{Patch: true}}}})
	set = set.GivenBy(model.Actor{By: "eve"}, fsm.Level)
	set.At, begin.At = "2001-01-01T12:00:00Z", "2001-01-02T02:00:00Z"
	l.must(move(model.PhaseChecking, model.PhaseFailed), fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u"}), set, begin,
		fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "p", From: model.PhaseChecking, To: model.PhaseFailed}))
	l.settle(m)
	l.settle(m)
	if got := l.receipts("p")[0].Approved; got.By != "eve" || got.At != set.At {
		t.Errorf("approved by %+v", got)
	}

	retry := model.Upgrade{ID: "q", Phase: model.PhaseStaged, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}}}
	l.must(fsm.New(fsm.OpHostsStart, fsm.HostsStart{Closes: "monday", Upgrade: retry}),
		fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "q", From: model.PhaseChecking, To: model.PhaseFailed}))
	if _, due, _, err := m.look(time.Now()); due != nil || err != nil {
		t.Errorf("a repeated failure is due for a receipt: %+v, %v", due, err)
	}
}

func TestReceipt_ScheduleChangedSince(t *testing.T) {
	m, l := startedUpgrade(t)
	set := func(name, at string) fsm.Command {
		c := fsm.New(fsm.OpPatchSchedule, fsm.PatchSchedule{Schedule: &model.PatchSchedule{Name: name, Window: "02:00-05:00"}, By: "eve"})
		c = c.GivenBy(model.Actor{By: "eve"}, fsm.Level)
		c.At = at
		return c
	}
	patch := model.Upgrade{ID: "p", By: "the schedule weekly of eve", Phase: model.PhaseStaged}
	patch.Archive.Hosts = &model.HostRun{Patch: true}
	begin := fsm.New(fsm.OpHostsStart, fsm.HostsStart{Schedule: "weekly", Closes: "monday", Upgrade: patch})
	begin.At = "2001-01-03T02:00:00Z"
	const approved = "2001-01-01T12:00:00Z"
	l.must(move(model.PhaseChecking, model.PhaseFailed), fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u"}),
		set("weekly", approved), set("", "2001-01-02T12:00:00Z"), begin, set("weekly", "2001-01-04T12:00:00Z"),
		fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "p", From: model.PhaseChecking, To: model.PhaseFailed}))
	l.settle(m)
	l.settle(m)
	if got := l.receipts("p")[0].Approved; got.By != "eve" || got.At != approved {
		t.Errorf("approved by %+v", got)
	}
}
