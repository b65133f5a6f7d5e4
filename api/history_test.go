package api

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/report/view"
)

func TestCancel_RemovesSchedule(t *testing.T) {
	m := readyMember(t)
	m.want(t, "DELETE", "/api/v3/system/upgrade/run", "", 200, `{}`)
	if m.upgrader.by != "admin" {
		t.Errorf("cancelled by %q", m.upgrader.by)
	}
	m.upgrader.err = model.Problemf(model.Conflict, "it has started already")
	m.want(t, "DELETE", "/api/v3/system/upgrade/run", "", 409, "")
}

func TestHistory_ListsEndedUpgrades(t *testing.T) {
	m := readyMember(t)
	const path = "/api/v3/system/upgrade/history"
	m.want(t, "GET", path, "", 200, `[]`)
	archive := model.Archive{Digest: "ab", Version: "1.1.0"}
	for _, c := range []fsm.Command{
		fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "u1", Archive: archive}}),
		fsm.New(fsm.OpStageCommit, fsm.StageCommit{ID: "u1", Upgrade: model.Upgrade{ID: "u1", Archive: archive, From: "1.0.0", Phase: model.PhaseStaged, By: "admin", Staged: "2026-12-01T08:00:00Z"}}),
		fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u1", Note: "started", Members: []model.Progress{{ID: "m1", Step: model.StepWaiting}}}),
		fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u1", From: model.PhaseChecking, To: model.PhaseFailed, Final: "m1: no disk"}),
	} {
		if a, err := m.cluster.Propose(t.Context(), c); err != nil || a.Err() != nil {
			t.Fatalf("%s: %v, %v", c.Op, err, a.Err())
		}
	}
	var all []view.Past
	if err := json.Unmarshal(m.want(t, "GET", path, "", 200, "").Body.Bytes(), &all); err != nil {
		t.Fatal(err)
	}
	if len(all) != 1 || all[0].ID != "u1" || all[0].Status != "failed" || all[0].Final != "m1: no disk" || all[0].Took == "" {
		t.Errorf("listed %+v", all)
	}
	var one report.PastUpgrade
	if err := json.Unmarshal(m.want(t, "GET", path+"/u1", "", 200, "").Body.Bytes(), &one); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(one.Past, all[0]) || len(one.Transcript) != 1 || len(one.Members) != 1 || one.Runs != 1 {
		t.Errorf("told %+v", one)
	}
	m.want(t, "GET", path+"/u2", "", 404, "")
	m.want(t, "GET", path+"/u2/transcript", "", 404, "")
}

func TestTranscript_ParsedLines(t *testing.T) {
	m := readyMember(t)
	const now = "/api/v3/system/upgrade/transcript"
	m.want(t, "GET", now, "", 404, "")
	m.staged(t, model.Upgrade{ID: "u1", Phase: model.PhaseStaged, Archive: model.Archive{Digest: "ab", Version: "1.1.0"},
		Transcript: []string{"2026-12-01T08:00:00Z staged 1.1.0 (sha256:ab) by admin: all have it", "2026-12-01T08:00:01Z n2: handed leadership to n1 in 15ms"}})
	const handed = `{"at":"2026-12-01T08:00:01Z","kind":"hand-over","member":"n2","text":"n2: handed leadership to n1 in 15ms","shown":"n2: handed leadership to n1 in 15ms","phase":"staged","leader":"n1","took":"15ms"}`
	m.want(t, "GET", now+"?reverse=true&limit=1", "", 200, "["+handed+"]")
	m.want(t, "GET", now+"?member=n2&kind=step", "", 200, "[]")
	m.failed(t, "u1")
	past := m.want(t, "GET", "/api/v3/system/upgrade/history/u1/transcript", "", 200, "").Body.String()
	if last := `"text":"failed: no disk","shown":"failed","phase":"failed"}]`; past != m.want(t, "GET", now, "", 200, "").Body.String() || !strings.HasSuffix(strings.TrimSpace(past), last) {
		t.Errorf("transcript in the history: %s", past)
	}
}

// failed starts the staged upgrade and records it as failed.
func (m *member) failed(t *testing.T, id string) {
	t.Helper()
	must(t, m.cluster, fsm.OpUpgradeStart, fsm.UpgradeStart{ID: id, Note: "started by admin"})
	must(t, m.cluster, fsm.OpUpgradeMove, fsm.UpgradeMove{ID: id, From: model.PhaseChecking, To: model.PhaseFailed, Final: "no disk", Note: "failed: no disk"})
}
