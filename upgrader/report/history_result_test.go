package report_test

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/testrecords"
	"github.com/theseusd/theseus/upgrader/node"
	patchjob "github.com/theseusd/theseus/upgrader/patch"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// patches plays runs of hosts on the records of two members, n1 and n2, which both run the service db.
type patches struct {
	*testrecords.Records
	t *testing.T
}

func newPatches(t *testing.T, level int) patches {
	p := patches{testrecords.New(t, level), t}
	p.reports("n1", true)
	p.reports("n2", true)
	return p
}

func (p patches) do(op fsm.Op, body any) {
	p.t.Helper()
	p.Now = p.Now.Add(time.Second)
	p.Do(op, body)
}

func (p patches) reports(id string, healthy bool) {
	m := model.Member{ID: id, Name: id, Services: []model.Instance{{Service: "db", Healthy: healthy}}}
	p.do(fsm.OpMemberReport, fsm.MemberReport{Member: m})
}

// row returns the row of a host whose turn has just changed some packages from one version to another.
func (p patches) row(id string, step model.Step, from, to string, packages ...string) model.Progress {
	work := &model.HostWork{After: model.Boot{ID: "b"}}
	for _, name := range packages {
		work.Packages = append(work.Packages, model.PackageChange{Name: name, From: from, To: to})
	}
	now := model.Stamp(p.Now)
	return model.Progress{ID: id, Step: step, Attempt: 1, Claimed: now, Since: now, Host: work}
}

func (p patches) start(id string, order model.HostRun, rows ...model.Progress) {
	p.t.Helper()
	up := model.Upgrade{ID: id, By: "eve", Phase: model.PhaseStaged, Archive: model.Archive{Hosts: &order}, Members: rows}
	p.do(fsm.OpHostsStart, fsm.HostsStart{Upgrade: up})
}

func (p patches) fail(id string) {
	p.t.Helper()
	p.do(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: id, From: model.PhaseChecking, To: model.PhaseFailed, Final: "db has failed"})
}

func (p patches) complete(id string) {
	p.t.Helper()
	p.do(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: id, From: model.PhaseChecking, To: model.PhaseFinished})
	p.do(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: id})
}

func (p patches) past(id string) report.PastUpgrade {
	p.t.Helper()
	item, err := report.ReadHistoryItem(p.Records, (&patchjob.Service{Node: &node.Node{Records: p.Records}}).Calls, id)
	if err != nil {
		p.t.Fatal(err)
	}
	return item
}

func wantText(t *testing.T, s view.Summary, words ...string) {
	t.Helper()
	for _, want := range words {
		if !strings.Contains(s.Text(), want) {
			t.Errorf("want %q in:\n%s", want, s.Text())
		}
	}
}

var (
	patch = model.HostRun{Patch: true}
	undo  = model.HostRun{Patch: true, Undo: true}
)

func TestHistory_LeftOutKeepsItsReason(t *testing.T) {
	for _, level := range []int{fsm.DataLevel, fsm.Level} {
		p := newPatches(t, level)
		withhold := func(version, reason string) {
			p.do(fsm.OpWithhold, model.Withheld{PackageVersion: model.PackageVersion{Package: "jq", Version: version},
				By: "eve", Reason: reason})
		}
		withhold("2", "it is slow")
		row := p.row("n1", model.StepDone, "1", "2", "bash")
		row.Host.LeftOut = []string{"jq"}
		row.Host.Withheld = []string{"jq"}
		p.start("first", patch, row)
		p.complete("first")
		withhold("3", "it has crashed")
		wantText(t, p.past("first").Summary, "jq on n1 (withheld by eve: it is slow)")
		if level == fsm.Level { // only then is the reason on record
			withhold("2", "it leaks")
			wantText(t, p.past("first").Summary, "it is slow")
		}
	}
}

func TestHistory_RepeatedPatch(t *testing.T) {
	p := newPatches(t, fsm.Level)
	failed := p.row("n1", model.StepFailed, "1", "2", "bash", "jq", "vim")
	failed.Reason = "db has failed"
	p.start("p", patch, failed, model.Progress{ID: "n2", Step: model.StepWaiting})
	p.fail("p")
	p.do(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "p", By: "bob",
		Members: []model.Progress{p.row("n1", model.StepSkipped, "", ""), p.row("n2", model.StepDone, "1", "2", "bash", "jq")}})
	p.complete("p")

	first, second := p.past("p"), p.past("p-2")
	wantText(t, first.Summary, "The patch failed on n1.", "Cause: db has failed")
	wantText(t, second.Summary, "Patched 2 hosts: 3 updates installed.", "n1: done: 3 updates installed",
		"this was start 2 of the run")
	if second.OrderedBy != "bob (staged by eve)" {
		t.Errorf("ordered by %s", second.OrderedBy)
	}
	if first.StartedBy != "eve" || second.By != "eve" || second.StartedBy != "bob" {
		t.Errorf("started by %s; then staged by %s, and started by %s", first.StartedBy, second.By, second.StartedBy)
	}
}

func TestHistory_MarksTakenBack(t *testing.T) {
	p := newPatches(t, fsm.DataLevel) // the mark needs no record of its own
	p.start("other", patch, p.row("n1", model.StepDone, "1", "2", "vim"))
	p.complete("other")
	p.start("p", patch, p.row("n1", model.StepDone, "1", "2", "jq"), p.row("n2", model.StepDone, "1", "2", "jq"))
	p.complete("p")
	for _, host := range []string{"n1", "n2"} {
		p.start("undo"+host, undo, p.row(host, model.StepDone, "2", "1", "jq"))
		p.complete("undo" + host)
		if mark := p.past("p").TakenBack; mark == nil || mark.Whole != (host == "n2") || mark.Run != "undo"+host {
			t.Errorf("after the undo on %s, the mark is %+v", host, mark)
		}
	}
	wantText(t, p.past("p").Summary, "Patched 2 hosts: 1 update installed.\nLater: taken back on n1 and n2 at ", "by eve")
	if mark := p.past("other").TakenBack; mark != nil {
		t.Errorf("another patch has the mark %+v", mark)
	}
}

func TestLeftDown_LastsUntilRepair(t *testing.T) {
	p := newPatches(t, fsm.Level)
	p.start("p", patch, p.row("n1", model.StepFailed, "1", "2", "jq"))
	p.fail("p")
	p.reports("n1", false)
	p.reports("n2", false) // it has had no turn
	p.do(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "p"})
	down := testrecords.Read(p.Records, (*fsm.View).LeftDown)
	if len(down) != 1 || down[0].Member != "n1" || down[0].Run != "p" {
		t.Errorf("left down: %+v", down)
	}
	wantText(t, p.past("p").Summary, "Needs you: yes")
	p.reports("n1", true)
	p.reports("n1", false)
	if down := testrecords.Read(p.Records, (*fsm.View).LeftDown); len(down) > 0 {
		t.Errorf("a later fault is blamed on the run: %+v", down)
	}
}
