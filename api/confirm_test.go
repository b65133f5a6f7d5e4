package api

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/theseusd/theseus/internal/member/confirm"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestConfirm_RestoreOfProfiles(t *testing.T) {
	m := memberAtLevel(t, fsm.Level)
	m.want(t, "POST", "/api/v3/profiles", `{"Name":"web"}`, 201, "")
	const restore = restoreProfiles + "profile=web"
	backup := m.backupAt(t, "1.0.0")
	dryRun := func() string {
		var plan model.ProfileRestore
		if err := json.Unmarshal(m.do("POST", restore+"&dry-run=true", backup).Body.Bytes(), &plan); err != nil {
			t.Fatal(err)
		}
		return plan.Confirm
	}
	early := dryRun()
	m.want(t, "PUT", "/api/v3/profiles/web", `{"Params":{"new":1}}`, 200, "")

	index := m.cluster.store.Applied()
	for state, want := range map[string]int{early: http.StatusConflict, "web": http.StatusBadRequest} {
		if w := m.do("POST", restore, backup, confirm.Header, state); w.Code != want || m.cluster.store.Applied() != index {
			t.Errorf("with %q: %d %s", state, w.Code, w.Body)
		}
	}
	if w := m.do("POST", restore, backup, confirm.Header, dryRun()); w.Code != http.StatusOK {
		t.Errorf("with the present state: %d %s", w.Code, w.Body)
	}
}
