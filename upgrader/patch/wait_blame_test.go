package patch

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func (s *scene) leftDown(id, run string) {
	s.LeftDown = append(s.LeftDown, model.LeftDown{Member: id, Service: "db", Run: run, Since: s.since, OfHosts: true})
}

func TestBlame_LaterTurnHidesGoodPatch(t *testing.T) {
	s := newScene(t)
	s.ill("2", "good")
	s.received["2"][0].At = model.Stamp(monday.Add(-time.Hour))
	work := &model.HostWork{Packages: updatesOf("a"), After: model.Boot{ID: "b"}, Undo: &model.HostUndo{Reverted: []string{"a"}}}
	s.recent = []model.Upgrade{{ID: "bad", Archive: model.Archive{Hosts: &anyPatch},
		Members: []model.Progress{{ID: "2", Step: model.StepFailed, Claimed: model.Stamp(monday.Add(-time.Minute)), Host: work}}}}
	calls := s.patching().Calls
	if len(calls) != 1 || calls[0].Undo != "" || calls[0].Run != "" || !strings.Contains(calls[0].Text, "no run is known") {
		t.Errorf("the calls are %+v", calls)
	}

	s.leftDown("2", "bad")
	if calls := s.patching().Calls; len(calls) != 1 || calls[0].Undo != "" || calls[0].Run != "bad" {
		t.Errorf("with a record of the failure, the calls are %+v", calls)
	}
}

func TestLeftDown_NeedsNoSchedule(t *testing.T) {
	s := newScene(t)
	s.schedules = nil
	s.hosts = []coveredHost{{id: "1", name: "n1"}, {id: "2", name: "n2"}}
	s.leftDown("2", "bad")
	if calls := s.patching().Calls; len(calls) != 1 || calls[0].Run != "bad" {
		t.Errorf("the calls are %+v", calls)
	}
}

func TestFailedUndo_CallsAtOnce(t *testing.T) {
	s := newScene(t)
	s.failed("1", "").Host.Undo.Result = model.UndoFailed
	s.run().Ended = model.Stamp(s.now)
	if calls := s.patching().Calls; len(calls) != 1 || calls[0].Run != "r" {
		t.Errorf("the calls are %+v", calls)
	}
}
