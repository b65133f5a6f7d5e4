package api

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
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

// dialog is a write that a person confirms.
type dialog struct {
	method, path, body string
	kind               confirm.Kind
	name               string
	before, meanwhile  []fsm.Command // the dialog opens between them
}

func dialogs() map[string]dialog {
	do := func(op fsm.Op, body any) []fsm.Command { return []fsm.Command{fsm.New(op, body)} }
	enter := func(id string) fsm.Command {
		return fsm.New(fsm.OpMaintenanceEnter, fsm.MaintenanceEnter{Maintenance: model.Maintenance{ID: id, Member: "m1"}})
	}
	leave := fsm.New(fsm.OpMaintenanceStep,
		fsm.MaintenanceStep{ID: "first", Member: "m1", From: model.MaintenanceEntering})
	withhold := func(reason string) []fsm.Command {
		version := model.PackageVersion{Package: "jq", Version: "2"}
		return do(fsm.OpWithhold, model.Withheld{PackageVersion: version, Reason: reason, By: "bob"})
	}
	keep := func(n int) []fsm.Command {
		return do(fsm.OpBackupSchedule, fsm.BackupSchedule{Schedule: model.BackupSchedule{Every: "1d", Keep: n}})
	}
	patch := model.Upgrade{ID: "u", Phase: model.PhaseStaged, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}},
		Members: []model.Progress{{ID: "m1", Step: model.StepWaiting}}}
	inTurn := []fsm.Command{
		fsm.New(fsm.OpHostsStart, fsm.HostsStart{Upgrade: patch}),
		fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: model.PhaseChecking, To: model.PhaseRolling}),
		fsm.New(fsm.OpTurnGrant, fsm.TurnRef{ID: "u", Member: "m1", Attempt: 1}),
	}
	return map[string]dialog{
		"give up a turn": {"POST", "hosts/n1/give-up", "", confirm.Host, "n1",
			inTurn, do(fsm.OpTurnClaim, fsm.TurnClaim{ID: "u", Member: "m1", Attempt: 1})},
		"give up a maintenance": {"POST", "hosts/n1/give-up", "", confirm.Host, "n1",
			[]fsm.Command{enter("first")}, []fsm.Command{leave}},
		"end a maintenance": {"DELETE", "hosts/n1/maintenance", "", confirm.Host, "n1",
			[]fsm.Command{enter("first")}, []fsm.Command{leave, enter("second")}},
		"allow": {"DELETE", "hosts/withheld?package=jq&version=2", "", confirm.Withheld, "jq=2",
			withhold("it is slow"), withhold("it loses data")},
		"add a receiver": {"PUT", "notifications/ops", `{"url":"https://mine.invalid"}`, confirm.Receiver, "ops",
			nil, do(fsm.OpReceiverPut, fsm.ReceiverPut{Receiver: model.Receiver{Name: "ops", URL: "https://theirs.invalid"}})},
		"set the backups":    {"PUT", "backups/schedule", `{"every":"6h"}`, confirm.BackupSchedule, "", nil, keep(7)},
		"change the backups": {"PUT", "backups/schedule", `{"every":"6h"}`, confirm.BackupSchedule, "", keep(7), keep(30)},
		"end the backups":    {"DELETE", "backups/schedule", "", confirm.BackupSchedule, "", keep(7), keep(30)},
	}
}

func TestConfirm_OutdatedState(t *testing.T) {
	for name, d := range dialogs() {
		t.Run(name, func(t *testing.T) {
			m := memberAtLevel(t, fsm.Level)
			must(t, m.cluster, fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "m1", Name: "n1"}})
			stateAfter := func(commands []fsm.Command) string {
				for _, c := range commands {
					must(t, m.cluster, c.Op, c.Body)
				}
				s, err := fsm.Read(m.cluster.store, func(v *fsm.View) (confirm.State, error) { return v.State(d.kind, d.name) })
				if err != nil {
					t.Fatal(err)
				}
				return s.String()
			}
			shown := stateAfter(d.before)
			present := stateAfter(d.meanwhile)
			index := m.cluster.store.Applied()

			w := m.do(d.method, "/api/v3/"+d.path, d.body, confirm.Header, shown)
			if w.Code != http.StatusConflict || !strings.Contains(w.Body.String(), "nothing was done") {
				t.Errorf("with the outdated state: %d %s", w.Code, w.Body)
			}
			if asked := m.hosts.take(); asked != "" || m.cluster.store.Applied() != index {
				t.Errorf("the refused request has had an effect: %q", asked)
			}
			if w := m.do(d.method, "/api/v3/"+d.path, d.body, confirm.Header, present); w.Code >= 300 {
				t.Errorf("with the present state: %d %s", w.Code, w.Body)
			}
		})
	}
}
