package api

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/patch/hostreport"
)

const hostsPath = "/api/v3/hosts"

// The samples set every field, so that the contract's validation covers all of them.
const sampleTime = "2026-12-01T08:00:00Z"

var (
	samplePackages = []model.PackageChange{{Name: "libssl3", From: "3.0.1", To: "3.0.2", Security: true}, {Name: "redis", From: "7", To: "8", LeftOut: "held"}}
	sampleWork     = model.HostWork{Packages: samplePackages[:1], LeftOut: []string{"redis"}, Restart: []string{"kv"}, Reboot: true, NeedsReboot: "kernel 6.2",
		Stage: model.HostRebooting, Since: sampleTime, Before: model.Boot{ID: "b1", Kernel: "6.1"}, After: model.Boot{ID: "b2", Kernel: "6.2"}}
	sampleMaintenance = model.Maintenance{ID: "x", Member: "m1", By: "admin", Reason: "new disk", Since: sampleTime, Step: model.MaintenanceEntering,
		Why: "kv is not healthy on n2", Stop: true, Exclude: []string{"m3"}, IgnoreQuorum: true}
)

// fakeHosts responds with sample data, and records the requests that would change something.
type fakeHosts struct {
	mu    sync.Mutex // guards the fields below
	asked []string
	err   error    // returned by every method
	lost  []string // by every write
}

func (h *fakeHosts) ask(format string, args ...any) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.asked = append(h.asked, fmt.Sprintf(format, args...))
	return h.err
}

// take returns the requests since its last call.
func (h *fakeHosts) take() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	asked := strings.Join(h.asked, "; ")
	h.asked = nil
	return asked
}

func (h *fakeHosts) ListOn(context.Context, string, bool) ([]model.Host, error) {
	return []model.Host{
		{Name: "n1", Leads: []string{"kv"}, Maintenance: &sampleMaintenance, State: "enters maintenance", HostStatus: model.HostStatus{
			Enabled: true, Updates: 1, SecurityUpdates: 1, Packages: samplePackages, SecuritySince: sampleTime, NeedsReboot: model.NeedYes, RebootReason: "kernel 6.2",
			NeedsRestart: []string{"kv"}, Replaced: map[string]string{"kv": "libssl3"}, Kernel: "6.1", BootID: "b1",
			Distribution: "debian 12", Installed: map[string]string{"libssl3:amd64": "3.0.1"}, Warnings: []string{"needrestart restarts services"}}},
		{Name: "n2", Labels: model.Labels{"env": "a"},
			Leads: []string{}, Offline: true, HostStatus: model.HostStatus{Unknown: "its member does not answer", NeedsReboot: model.NeedUnknown, NeedsRestart: []string{}}},
	}, h.err
}

func (h *fakeHosts) Plan(_ context.Context, order model.HostRun, options []byte) (model.HostPlan, error) {
	return model.HostPlan{OK: true, Findings: []model.Finding{}, Hosts: []model.PlannedHost{{Name: "n1", HostWork: sampleWork, Leads: []string{"kv"}}}},
		h.ask("plan %s with %q", describeRun(order), options)
}

func (h *fakeHosts) StartRun(_ context.Context, order model.HostRun, options []byte, by string) (string, error) {
	return "u1", h.ask("start %s with %q by %s", describeRun(order), options, by)
}

func describeRun(r model.HostRun) string {
	noun := r.Noun()
	if r.Packages != nil {
		noun += fmt.Sprintf(" %q", r.Packages)
	}
	if r.Offline {
		noun = "offline " + noun
	}
	return fmt.Sprintf("%s of %q, security %t, reboot %s", noun, r.Only, r.Security, r.Reboot)
}

func (h *fakeHosts) GiveUp(_ context.Context, name, by string) error {
	return h.ask("give up %s by %s", name, by)
}

func (h *fakeHosts) Maintenance(string) (model.Maintenance, error) { return sampleMaintenance, h.err }

func (h *fakeHosts) Enter(_ context.Context, name string, q model.MaintenanceRequest, by string) error {
	if q.Reason == "" {
		return model.Problemf(model.Malformed, "there is no reason")
	}
	return h.ask("enter %s %+v by %s", name, q, by)
}

func (h *fakeHosts) Exit(_ context.Context, name string) error { return h.ask("exit %s", name) }

func (h *fakeHosts) Withdraw(_ context.Context, name, id string) error {
	return h.ask("withdraw %q of %s", id, name)
}

func (h *fakeHosts) NamedSchedule(string) (model.PatchScheduleStatus, error) {
	return model.PatchScheduleStatus{PatchSchedule: model.PatchSchedule{Window: "Sun 02:00-05:00", Security: true}, By: "admin", Since: sampleTime, Next: sampleTime,
		Last: &model.PatchAttempt{At: sampleTime, Closes: sampleTime, Upgrade: "u1", Refusal: "n2 is not enabled"}}, h.err
}

func (h *fakeHosts) SetSchedule(_ context.Context, s model.PatchSchedule, by string) error {
	if s.Window == "" {
		return model.Problemf(model.Malformed, "there is no window")
	}
	return h.ask("schedule %+v by %s", s, by)
}

func (h *fakeHosts) RemoveSchedule(_ context.Context, by string) error {
	return h.ask("remove the schedule by %s", by)
}

func (*fakeHosts) Report(_ context.Context, q hostreport.Query) (model.HostReport, error) {
	return hostreport.Begin(q, time.Now())
}

func (*fakeHosts) Retention() (none model.RetentionStatus, _ error)    { return none, nil }
func (*fakeHosts) SetRetention(context.Context, model.Retention) error { return nil }

func (h *fakeHosts) Schedules() ([]model.PatchScheduleStatus, error) { return nil, h.err }

func (h *fakeHosts) Label(_ context.Context, names []string, set model.Labels, remove []string) error {
	if len(set) == 0 {
		return model.Problemf(model.Malformed, "there is no label")
	}
	return h.ask("label %v with %v without %v", names, set, remove)
}

func (h *fakeHosts) RemoveNamedSchedule(_ context.Context, name, by string) error {
	return h.ask("remove the schedule %s by %s", name, by)
}

func (*fakeHosts) CollectReports(context.Context) {}

func (h *fakeHosts) Patching(time.Time) (model.Patching, error) {
	call := model.OperatorCall{Key: "source", Cause: "a key has expired", Command: "theseus", Run: "u", On: "n1", Text: "all of it"}
	return model.Patching{Behind: []string{"n1"}, SecuritySince: sampleTime, NextAt: sampleTime, Calls: []model.OperatorCall{call}}, h.err
}

func (h *fakeHosts) Withheld() ([]model.Withheld, error) {
	return []model.Withheld{{PackageVersion: model.PackageVersion{Package: "kv"}, At: sampleTime}}, h.err
}

func (h *fakeHosts) Updates(name string, _ time.Time) (model.HostUpdates, error) {
	u := model.PendingUpdate{Hosts: []string{"n2"}, FirstSeen: "2027-01-01T00:00:00Z"}
	u.JudgedUpdate = model.JudgedUpdate{Source: "kv", Packages: []string{"kv"}, State: model.UpdateBaking}
	return model.HostUpdates{Updates: []model.PendingUpdate{u}}, h.ask("updates of %s", name)
}

func (h *fakeHosts) Withhold(_ context.Context, q model.WithholdRequest, by string) (r model.WithholdResult, _ error) {
	if q.Package == "" {
		return r, model.Problemf(model.Malformed, "there is no package")
	}
	r.At, r.Warning = sampleTime, "not pending"
	return r, h.ask("withhold %v by %s", q, by)
}

func (h *fakeHosts) AllowRun(_ context.Context, id string) error { return h.ask("allow run %s", id) }

func (h *fakeHosts) Allow(_ context.Context, one model.PackageVersion) error {
	return h.ask("allow %s", one)
}

// hostRequests has a valid request for each way to change the hosts.
var hostRequests = []struct {
	method, path, body string
	status             int
	asked, answer      string
}{
	{"POST", "/patch", "", 202, `start patch of [], security false, reboot if-needed with "" by admin`, model.TrackingProfile},
	{"POST", "/patch?security=true&dry-run=false", `{"holdAfter":1}`, 202, `start patch of [], security true, reboot if-needed with "{\"holdAfter\":1}" by admin`, model.TrackingProfile},
	{"POST", "/patch?no-reboot=true&dry-run=true", `{"holdAfter":1}`, 200, `plan patch of [], security false, reboot never with "{\"holdAfter\":1}"`, `"name":"libssl3"`},
	{"POST", "/patch?only=a&only=", "", 202, `start patch ["a" ""] of [], security false, reboot if-needed with "" by admin`,
		model.TrackingProfile},
	{"POST", "/patch?offline=true", "", 202, `start offline patch of [], security false, reboot if-needed with "" by admin`, model.TrackingProfile},
	{"POST", "/reboot", "", 202, `start reboot of [], security false, reboot always with "" by admin`, model.TrackingProfile},
	{"POST", "/reboot?host=n1&host=n2&if-needed=true&dry-run=true", "", 200, `plan reboot of ["n1" "n2"], security false, reboot if-needed with ""`, `"ok":true`},
	{"PUT", "/n1/maintenance", `{"reason":"new disk","stop":true,"exclude":["n3"],"ignore-quorum":true}`, 200, "enter n1 {Reason:new disk Stop:true Exclude:[n3] IgnoreQuorum:true Beside:false} by admin", `"Step":"entering"`},
	{"DELETE", "/n1/maintenance", "", 200, "exit n1", "{}"},
	{"DELETE", "/n1/maintenance?withdraw=x", "", 200, `withdraw "x" of n1`, "{}"},
	{"DELETE", "/n1/maintenance?withdraw=", "", 200, `withdraw "" of n1`, "{}"},
	{"DELETE", "/schedule/maintenance", "", 200, "exit schedule", "{}"}, // a host may have the name of a route
	{"POST", "/n1/give-up", "", 200, "give up n1 by admin", "{}"},
	{"PUT", "/schedule", `{"window":"Sun 02:00-05:00","security":true}`, 200, "schedule {Window:Sun 02:00-05:00 Security:true Name: NoReboot:false RestartOthers:false Options:<nil>} by admin", `"next":`},
	{"POST", "/labels", `{"hosts":["n1"],"set":{"env":"a"},"remove":["b"]}`, 200, "label [n1] with map[env:a] without [b]", "{}"},
	{"GET", "/status", "", 200, "", "a key has expired"},
	{"GET", "/updates?package=kv", "", 200, "updates of kv", "baking"},
	{"POST", "/withheld", `{"package":"kv","version":"2","reason":"bad"}`, 200, "withhold {kv 2 bad} by admin", "not pending"},
	{"DELETE", "/withheld?package=kv&version=2%2Bb1", "", 200, "allow kv=2+b1", "{}"},
	{"DELETE", "/schedule?name=monthly", "", 200, "remove the schedule monthly by admin", "{}"},
	{"DELETE", "/schedule", "", 200, "remove the schedule by admin", "{}"},
}

func TestHosts_Requests(t *testing.T) {
	m := readyMember(t)
	m.upgrader.profile = &model.Profile{Params: map[string]any{"status": "working"}}
	for _, r := range hostRequests {
		m.says(t, r.method, hostsPath+r.path, r.body, r.status, r.answer)
		if got := m.hosts.take(); got != r.asked {
			t.Errorf("%s %s:\n got %s\nwant %s", r.method, r.path, got, r.asked)
		}
	}
}

func TestHosts_ConflictReturns409(t *testing.T) {
	m := readyMember(t)
	m.hosts.err = model.Problemf(model.Conflict, "n2 is in maintenance")
	for _, r := range hostRequests {
		m.says(t, r.method, hostsPath+r.path, r.body, 409, "n2 is in maintenance")
	}
}

func TestHosts_List(t *testing.T) {
	m := readyMember(t)
	m.says(t, "GET", hostsPath, "", 200, `"NeedsReboot":"unknown","NeedsRestart":[],"Leads":[],"Maintenance":null`)
	for query, want := range map[string]string{"": "n1 n2", "?NeedsReboot=yes": "n1", "?Updates=Lt%281%29": "n2", "?Enabled=false": "n2"} {
		if got := strings.Join(namesIn(t, m.want(t, "GET", hostsPath+query, "", 200, "").Body.Bytes()), " "); got != want {
			t.Errorf("%s: %q, want %q", query, got, want)
		}
	}
}

// A mistyped dry run or host must never start a run on all hosts.
func TestHosts_BadInput(t *testing.T) {
	m := readyMember(t)
	for _, r := range []struct{ method, path, body, says string }{
		{"DELETE", "/schedule?name=", "", "empty"},
		{"GET", "?on=", "", "empty"},
		{"POST", "/patch?dryrun=true", "", "dryrun"},
		{"POST", "/patch?dry-run=perhaps", "", "dry-run"},
		{"POST", "/patch?dry-run=false&dry-run=true", "", "dry-run"},
		{"POST", "/patch?security=perhaps", "", "security"},
		{"POST", "/patch?no-reboot=perhaps", "", "no-reboot"},
		{"POST", "/patch?restart-others=perhaps", "", "restart-others"},
		{"POST", "/reboot?restart-others=true", "", "restart-others"},
		{"POST", "/patch?offline=perhaps", "", "offline"},
		{"POST", "/reboot?offline=true", "", "offline"},
		{"POST", "/patch?host=n1", "", "host"},
		{"POST", "/patch?if-needed=true", "", "if-needed"},
		{"POST", "/reboot?hosts=n1", "", "hosts"},
		{"POST", "/reboot?host=n1;host=n2", "", "query"},
		{"POST", "/reboot?if-needed=perhaps", "", "if-needed"},
		{"POST", "/reboot?security=true", "", "security"},
		{"PUT", "/n1/maintenance", `{"reason":"disk","stopp":true}`, "stopp"},
		{"PUT", "/n1/maintenance", `{"reason":7}`, "reason"},
		{"PUT", "/n1/maintenance?dry-run=true", `{"reason":"disk"}`, "dry-run"},
		{"DELETE", "/n1/maintenance", `{"reason":"disk"}`, "body"},
		{"POST", "/n1/give-up?dry-run=true", "", "dry-run"},
		{"PUT", "/schedule", `{"windows":"Sun 02:00-05:00"}`, "windows"},
		{"PUT", "/schedule", `{"window":"Sun 02:00-05:00","security":"yes"}`, "security"},
	} {
		m.says(t, r.method, hostsPath+r.path, r.body, 400, r.says)
		if asked := m.hosts.take(); asked != "" {
			t.Errorf("%s %s was refused, but led to: %s", r.method, r.path, asked)
		}
	}
}

// An unset variable in a script gives an empty name, which must be looked up and refused like any unknown one.
func TestHostReboot_EmptyNameDoesNotSelectAllHosts(t *testing.T) {
	m := readyMember(t)
	m.hosts.err = model.Problemf(model.NotFound, "there is no such host")
	m.want(t, "POST", hostsPath+"/reboot?host=", "", 404, "")
	if asked := m.hosts.take(); !strings.Contains(asked, `reboot of [""]`) {
		t.Errorf("the request became: %s", asked)
	}
}

func TestHistory_Patch(t *testing.T) {
	m := memberAtLevel(t, fsm.Level)
	must(t, m.cluster, fsm.OpHostsStart, fsm.HostsStart{Upgrade: model.Upgrade{ID: "u1", Phase: model.PhaseStaged, Staged: sampleTime,
		Members: []model.Progress{{ID: "m1", Step: model.StepWaiting, Host: &sampleWork}},
		Archive: model.Archive{Digest: "ab", Hosts: &model.HostRun{Patch: true, Security: true, Reboot: model.RebootIfNeeded, Only: []string{"m1"}}}}})
	must(t, m.cluster, fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u1", From: model.PhaseChecking, To: model.PhaseFailed})
	m.says(t, "GET", "/api/v3/system/upgrade/history", "", 200, `"hosts":{"patch":true,"security":true,"reboot":"if-needed"`)
	m.says(t, "GET", "/api/v3/system/upgrade/history/u1", "", 200, `"host":{"packages":[{"name":"libssl3"`)
}
