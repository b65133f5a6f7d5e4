package api

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// says sends a request, and checks the response's status and that its body contains the given text.
func (m *member) says(t *testing.T, method, path, body string, status int, part string) {
	t.Helper()
	if got := m.want(t, method, path, body, status, "").Body.String(); !strings.Contains(got, part) {
		t.Errorf("%s %s: the response lacks %s: %s", method, path, part, got)
	}
}

func memberAtLevel(t *testing.T, level int) *member {
	m := newMemberOf(t, model.Cluster{ID: "c1", Version: "1.0.0", Level: level})
	m.SetReady(m.deps())
	return m
}

func TestBackupSchedule(t *testing.T) {
	const path = "/api/v3/backups/schedule"
	m := memberAtLevel(t, fsm.Level)
	m.says(t, "PUT", path, `{"every":"soon"}`, 400, "such as 6h")
	m.says(t, "PUT", path, `{"every":"1d","keep":0}`, 400, "keep 0")
	m.says(t, "PUT", path, `{"evry":"1d"}`, 400, "evry")
	m.says(t, "GET", path, "", 404, "theseus backup schedule set")
	m.says(t, "PUT", path, `{"at":"2:30"}`, 200, `{"at":"02:30 UTC","keep":7,"by":"admin"`)

	must(t, m.cluster, fsm.OpBackupAttempt, fsm.BackupAttempt{Backup: &model.Backup{Made: "2001-09-09T01:46:40Z", Alone: "n2: refused"}})
	m.says(t, "GET", "/api/v3/info", "", 200, "no second copy (n2: refused)")
	must(t, m.cluster, fsm.OpBackupAttempt, fsm.BackupAttempt{After: 1, Member: "n1", Error: "disk full"})
	m.says(t, "GET", path, "", 200, `"attempts":1,"member":"n1","error":"disk full"`)
	m.says(t, "GET", "/api/v3/info", "", 200, "disk full")
	for _, series := range []string{"last_success_timestamp_seconds 1e+09\n", "due_timestamp_seconds 1.0000026e+09\n", "failed_attempts 1\n"} {
		m.says(t, "GET", "/metrics", "", 200, "\ntheseus_backup_"+series)
	}

	m.want(t, "DELETE", path, "", 200, "")
	m.says(t, "DELETE", path, "", 404, "no backups are scheduled")
	m.says(t, "GET", "/api/v3/info", "", 200, `"errors":[]`)
	if acts := m.acts(t, ""); len(acts) != 2 || acts[0].What != "removed the backup schedule" || acts[1].What != "scheduled backups at 02:30 UTC, keeping 7" {
		t.Errorf("the audit trail is %+v", acts)
	}
}

func TestTroubles_ListsOpenTroubles(t *testing.T) {
	m := memberAtLevel(t, fsm.Level)
	m.want(t, "GET", "/api/v3/troubles", "", 200, "[]")
	must(t, m.cluster, fsm.OpTroublesPut, fsm.TroublesPut{Open: []model.Trouble{{ID: "msg_1", Type: model.NoticeMemberDown, Hosts: []model.TroubledHost{{ID: "m2", Name: "n2"}}}}})
	m.says(t, "GET", "/api/v3/troubles", "", 200, `"name":"n2"`)
	m.says(t, "GET", "/metrics", "", 200, `theseus_troubles{type="member.down"} 1`)
	m.want(t, "PUT", "/api/v3/notifications/ops", `{"url":"https://hooks.example.com","events":["member.down","member.up"]}`, 200, "")
}
