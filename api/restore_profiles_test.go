package api

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/store/fsm"
)

const restoreProfiles = "/api/v3/backups/restore/profiles?"

// backupAt returns a backup of m's records, labelled with the given version.
func (m *member) backupAt(t *testing.T, version string) string {
	t.Helper()
	var file strings.Builder
	err := m.cluster.store.View(func(v *fsm.View) error {
		_, err := v.WriteBackup(&file, model.BackupHeader{Format: export.BackupFormat, Version: version, Level: fsm.Level, Made: "2026-03-02T12:00:00Z"})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return file.String()
}

func TestRestoreProfiles(t *testing.T) {
	m := memberAtLevel(t, fsm.Level)
	for _, p := range []string{`{"Name":"db"}`, `{"Name":"other"}`, `{"Name":"same"}`, `{"Name":"web","Params":{"big":9007199254740993,"kept":1,"lost":"secret"}}`} {
		m.want(t, "POST", "/api/v3/profiles", p, 201, "")
	}
	backup, old := m.backupAt(t, "1.0.0"), m.backupAt(t, "0.9.0")
	m.want(t, "DELETE", "/api/v3/profiles/db", "", 200, "")
	m.want(t, "DELETE", "/api/v3/profiles/other", "", 200, "")
	m.want(t, "PUT", "/api/v3/profiles/web", `{"Description":"new","Params":{"big":9007199254740992,"kept":1,"new":2}}`, 200, "")

	const three = restoreProfiles + "profile=web&profile=db&profile=same&profile=web"
	const plan = `"profiles":[{"name":"db","action":"create"},{"name":"same","action":"unchanged"},` +
		`{"name":"web","action":"replace","added":["lost"],"changed":["big"],"removed":["new"],"fields":["Description"]}],"restored":`
	index := m.cluster.store.Applied()
	m.says(t, "POST", three+"&dry-run=true", backup, 200, plan+"false")
	m.says(t, "POST", three+"&dry-run=true", old, 200, `"mismatch":"the backup is from version 0.9.0`)
	m.says(t, "POST", three, old, 409, "force the restore")
	m.says(t, "POST", three+"&profile=nosuch", backup, 404, "nosuch")
	m.says(t, "POST", restoreProfiles+"profile=web%20", backup, 404, "has no profile")
	m.says(t, "POST", restoreProfiles+"profile="+model.TrackingProfile, backup, 422, "tracks the upgrade")
	m.says(t, "POST", three, backup[:len(backup)-5], 422, "truncated")
	m.says(t, "POST", three, strings.Replace(backup, "12:00:00Z", "12:00:01Z", 1), 422, "damaged")
	m.says(t, "POST", three, "", 400, "either")
	m.says(t, "POST", three+"&backup=manual-1.backup", backup, 400, "either")
	m.says(t, "POST", restoreProfiles, backup, 400, "at least one profile")
	if m.cluster.store.Applied() != index {
		t.Fatal("a dry run or a refusal has changed the records")
	}

	m.says(t, "POST", three+"&force=true", old, 200, `"restored":true`)
	m.want(t, "GET", "/api/v3/profiles/web/params", "", 200, `{"big":9007199254740993,"kept":1,"lost":"secret"}`)
	m.want(t, "GET", "/api/v3/profiles/db", "", 200, "")
	m.want(t, "GET", "/api/v3/profiles/other", "", 404, "")
	if act := m.acts(t, "")[0]; act.By != "admin" || !strings.HasSuffix(act.What, "forced despite another migration state: db, same, web") {
		t.Errorf("the audit line is %+v", act)
	}
}

func TestRestoreProfiles_TotalSizeLimit(t *testing.T) {
	m := memberAtLevel(t, fsm.Level)
	for _, name := range []string{"one", "two"} {
		must(t, m.cluster, fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: name, Params: map[string]any{"k": strings.Repeat("x", model.ProfileLimit*2/3)}}})
	}
	backup := m.backupAt(t, "1.0.0")
	m.says(t, "POST", restoreProfiles+"profile=one&profile=two", backup, 413, "fewer at a time")
	m.says(t, "POST", restoreProfiles+"profile=two", backup, 200, `"action":"unchanged"`)
}
