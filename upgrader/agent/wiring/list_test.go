package wiring_test

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func TestList_ReportsEveryHostsInstance(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.leaders, w.host("n1").image, w.host("n2").sick = []string{"n1"}, "new", true
		w.wait(4 * time.Second)
		w.host("n3").silent = true
		got, err := w.host("n1").current.agent.Services.List(w.t.Context())
		want := []model.Service{{Name: "db", Version: "1.0.0", Members: []model.ServiceMember{
			{Name: "n1", Version: "1.0.1", Image: "new", Healthy: true, Leader: true},
			{Name: "n2", Version: "1.0.0", Image: "old", Reason: "refused"},
			{Name: "n3", Version: "1.0.0", Image: "old", Offline: true, Reason: "its member does not answer"},
		}}}
		if err != nil || !reflect.DeepEqual(got, want) {
			w.t.Errorf("got %+v, %v\nwant %+v", got, err, want)
		}
	})
}

func TestInspect_ReportsDriftAndSilentMembers(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.host("n1").drift, w.host("n2").silent = []string{"a changed"}, true
		got, silent := w.host("n1").current.agent.Services.Inspect(w.t.Context(), w.picture.Members, "db")
		if len(got) != 1 || !reflect.DeepEqual(got["n1"].Issues, []string{"a changed"}) || silent["n2"] == nil {
			w.t.Errorf("got %+v, silent %v", got, silent)
		}
	})
}

func TestInstances_KeptAfterRestartUntilProbed(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.host("n1").hangs = true
		w.host("n1").crash(0)
		w.wait(3 * time.Second)
		expect(w, "boot", w.picture.Members["n1"].Boot, "2")
		expect(w, "instances", len(w.picture.Members["n1"].Services), 1)
	})
}

func TestHazards_OnlyHardUnitFindings(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.host("n2").inspection.Findings = []model.Finding{
			{Name: "unit", Severity: model.Hard, What: "masked"}, {Name: "unit", Severity: model.Soft, What: "slow"}, {Name: "env", Severity: model.Hard, What: "unset"}}
		expect(w, "hazards", fmt.Sprint(w.host("n1").current.agent.Services.Hazards(w.t.Context(), w.picture.Members, "db")), "[n2: db: masked]")
	})
}
