package notify

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/testrecords"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestNeedsOperator_FailedPatch(t *testing.T) {
	for _, purpose := range []model.PatchPurpose{model.PatchRegular, model.PatchSearch} {
		for _, undone := range []bool{false, true} {
			work := &model.HostWork{}
			if undone {
				work.Undo = &model.HostUndo{Result: model.Undone}
			}
			u := &model.Upgrade{ID: "u", Phase: model.PhaseFailed, Runs: 1,
				Archive: model.Archive{Hosts: &model.HostRun{Patch: true, Scheduled: &model.ScheduledPatch{Purpose: purpose}}},
				Members: []model.Progress{{ID: "n1", Step: model.StepFailed, Attempt: 1, Claimed: "then", Host: work}}}
			started(u)
			all := worded(ledger.Picture{Runs: []*model.Upgrade{u}, Members: sample.Members()})
			silent := undone && purpose == model.PatchSearch
			if (len(all) == 0) != silent || !silent && announcesFault(all[0], u) == undone {
				t.Errorf("%s, undone %v: the messages are %+v", purpose, undone, all)
			}
			for _, n := range all {
				called := withCall(n, u, []model.OperatorCall{{Command: "other"}, {Run: "u", Command: "undo"}})
				if delay := debounce(ledger.Picture{Runs: []*model.Upgrade{u}}, n); (delay == 0) != undone || called.About.Choices[0] != "undo" {
					t.Errorf("%s, undone %v: %+v after %s", purpose, undone, called, delay)
				}
			}
		}
	}
}

func TestNeedsOperator_HostIsAway(t *testing.T) {
	for _, kind := range []string{model.NoticeMemberDown, model.NoticePatchRefused, model.NoticeWaiting} {
		if announcesFault(model.Notice{Type: kind, About: model.NoticeData{Choices: []string{"wait"}}}, nil) {
			t.Errorf("%s calls the operator", kind)
		}
	}
}

func TestSearch_ReportsItsResult(t *testing.T) {
	for suspects, want := range map[string]int{"bad": 1, "bad good": 0} {
		work := &model.HostWork{Undo: &model.HostUndo{Result: model.Undone}}
		u := &model.Upgrade{ID: "u", Phase: model.PhaseFailed, Runs: 1,
			Archive: model.Archive{Hosts: &model.HostRun{Patch: true, Scheduled: &model.ScheduledPatch{Purpose: model.PatchSearch}}},
			Members: []model.Progress{{ID: "n1", Step: model.StepFailed, Attempt: 1, Claimed: "then", Host: work}}}
		for name := range strings.FieldsSeq(suspects) {
			work.Packages = append(work.Packages, model.PackageChange{Name: name, From: "1", To: "2"})
			u.Withheld = append(u.Withheld, model.PackageVersion{Package: name, Version: "2", Source: name})
		}
		started(u)
		all := worded(ledger.Picture{Runs: []*model.Upgrade{u}, Members: sample.Members()})
		if len(all) != want {
			t.Fatalf("with the suspects %s, the messages are %+v", suspects, all)
		}
		for _, n := range all {
			if announcesFault(n, u) || !strings.HasPrefix(n.Text, "The update of bad failed on n1, and was undone.\nNeeds you: no\nNext: That is the bad update") {
				t.Errorf("the message is %+v", n)
			}
		}
	}
}

func TestNeedsOperator_AsOnTheScreen(t *testing.T) {
	r := testrecords.New(t, fsm.Level)
	r.Do(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "n1", Name: "n1"}})
	r.Do(fsm.OpHostsStart, fsm.HostsStart{Upgrade: model.Upgrade{ID: "u", Phase: model.PhaseStaged,
		Archive: model.Archive{Hosts: &model.HostRun{Patch: true}}, Members: []model.Progress{{ID: "n1"}}}})
	for run, want := range map[string]bool{"u": true, "other": false} {
		s := New(&node.Node{Records: r}, nil, calling{{Run: run, Command: "theseus host give-up n1"}})
		wait := model.Notice{Type: model.NoticeWaiting, Text: view.NeedsYouLine(!want),
			About: model.NoticeData{Upgrade: "u", Choices: []string{"wait"}}}
		n, err := s.withAnswer(wait)
		if err != nil || n.About.NeedsOperator != want || n.About.Choices[0] != "wait" {
			t.Errorf("a call for the run %s gives %+v, %v", run, n.About, err)
		}
		if !strings.HasPrefix(n.Text, view.NeedsYouLine(want)) {
			t.Errorf("a call for the run %s gives the text %q", run, n.Text)
		}
	}
}

// calling is an estate with some calls.
type calling []model.OperatorCall

func (c calling) Patching(time.Time) (model.Patching, error) { return model.Patching{Calls: c}, nil }
