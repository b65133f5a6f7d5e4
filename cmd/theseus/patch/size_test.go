package patch

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/report/view"
)

const (
	runID   = "01a2ce1f0b7d-ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	shortID = "01a2ce1f0b7d"
	cause   = "cron.service has failed"
)

// serverWork is the patch of a server that is months behind: 90 packages of 45 sources, and a kernel.
func serverWork() model.HostWork {
	w := model.HostWork{Restart: []string{"etcd", "nginx"}, Reboot: true, Sources: map[string]string{},
		Undo: &model.HostUndo{Fallback: "6.1.0-40-cloud-amd64"}}
	for i := range 90 {
		name := fmt.Sprint("libpackage", i)
		w.Packages = append(w.Packages,
			model.PackageChange{Name: name, From: "1:9.18.33-1~deb12u2", To: "1:9.18.41-1~deb12u1", Security: i < 30})
		w.Sources[name] = fmt.Sprint("source", i%45)
		w.Fixes = append(w.Fixes, model.Fixes{Packages: []string{name}, CVEs: []string{fmt.Sprint("CVE-2026-", 1000+i%45)}})
		if i < 20 {
			w.Stale = append(w.Stale, name+".service")
			w.Undo.Stays = append(w.Undo.Stays, model.Staying{Packages: []string{name}, Why: "only a boot would show the effect"})
		}
	}
	return w
}

// failedPatch has the reason that release 1.4 records, which names every package.
func failedPatch() client.Upgrade {
	planned, done := serverWork(), serverWork()
	done.After.ID = "b"
	reason := cause + "; changed packages: " + strings.Repeat("libpackage 1:9.18.33-1~deb12u2 -> 1:9.18.41-1~deb12u1, ", 90) +
		"zlib1g 1 -> 2; the host is healthy again"
	return client.Upgrade{ID: runID, Hosts: &model.HostRun{Patch: true}, Status: "failed", Outcome: model.OutcomeFailed,
		FinalState: "n2: " + reason,
		Issues:     []string{"n2: the patch of the hosts failed there at 2026-01-02T03:04:05Z: " + reason, "n3: its disk is full"},
		Transcript: []string{"03:04:05 n2: failed: " + reason, "03:04:05 failed: n2: " + reason},
		WaitingFor: &client.WaitingFor{What: "the operator", Choices: []string{kind.CommandFor(runID, "start")}},
		Nodes: []client.Node{{Name: "n1", Step: "done", Host: &done}, {Name: "n2", Step: "failed", Reason: reason, Host: &done},
			{Name: "n3", Step: "waiting", Host: &planned}}}
}

type runProfile struct{ run client.Upgrade }

// MarshalJSON adds the parts of a wait for the operator, which a member sends and client.Upgrade lacks.
func (p runProfile) MarshalJSON() ([]byte, error) {
	type params struct {
		client.Upgrade
		WaitingFor *view.WaitingFor `json:"waiting-for"`
	}
	sent := params{Upgrade: p.run}
	if w := p.run.WaitingFor; w != nil {
		sent.WaitingFor = &view.WaitingFor{For: view.Operator}
		for _, command := range w.Choices {
			sent.WaitingFor.Options = append(sent.WaitingFor.Options, spec.Offer(command, ""))
		}
		sent.WaitingFor.Render()
	}
	return json.Marshal(struct{ Params params }{sent})
}

func rendered[V any](t *testing.T, format string, rows table.Rows, answer V) string {
	t.Helper()
	raw, err := json.Marshal(answer)
	var out strings.Builder
	if err == nil {
		err = table.Write(&out, raw, format, math.MaxInt, rows)
	}
	if err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// wantScreen checks that text fits 40 lines of 100 columns, and has each phrase once.
func wantScreen(t *testing.T, text string, phrases ...string) {
	t.Helper()
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	if len(lines) > 40 || slices.ContainsFunc(lines, func(line string) bool { return len(line) > 100 }) {
		t.Errorf("%d lines do not fit the screen:\n%s", len(lines), text)
	}
	if strings.Contains(text, runID) || strings.Contains(text, "upgrade") {
		t.Errorf("it has the whole ID, or calls a patch an upgrade:\n%s", text)
	}
	for _, phrase := range phrases {
		if n := strings.Count(strings.Join(strings.Fields(text), " "), phrase); n != 1 {
			t.Errorf("%q is there %d times:\n%s", phrase, n, text)
		}
	}
}

func TestPlan_ManyPackages(t *testing.T) {
	var plan model.HostPlan
	for _, name := range []string{"n1", "n2", "n3"} {
		plan.Hosts = append(plan.Hosts, model.PlannedHost{Name: name, HostWork: serverWork()})
		plan.Findings = append(plan.Findings, model.Finding{Name: "check", Severity: model.Soft, Member: name, What: "nginx is not ready"})
	}
	plan.Hosts[0].Reboot = false
	plan.Hosts[0].Others = plan.Hosts[0].Stale
	rows := table.Of(hostRun{order: model.HostRun{Patch: true}}.writePlan)
	text := rendered(t, "table", rows, plan)
	wantScreen(t, text, "90 in all, 30 security", "45 ids", "n2, n3: stops etcd, nginx", "fallback to kernel", "nginx is not ready")
	if !strings.HasPrefix(text, "soft") {
		t.Errorf("the refusal does not come first:\n%s", text)
	}
	wide := rendered(t, "wide", rows, plan)
	grouped := regexp.MustCompile(`\nsource44 +libpackage44 .*\n +libpackage89 `)
	if strings.Count(wide, "deb12u2") != 90 || strings.Count(wide, "no undo of") != 20 || !grouped.MatchString(wide) {
		t.Errorf("-o wide lacks something:\n%s", wide)
	}
}

func TestFailedPatch_SaysCauseOnce(t *testing.T) {
	u := failedPatch()
	for _, rows := range []table.Rows{run.WhyTable, run.StatusTable} {
		wantScreen(t, rendered(t, "table", rows, runProfile{u}), cause, "was not undone", "run resume "+shortID, "its disk is full")
	}
	changed, planned, _ := strings.Cut(rendered(t, "wide", run.StatusTable, runProfile{u}), "\nplanned:\n")
	if strings.Count(changed, "  n1, n2\n") != 90 || strings.Count(planned, "  n3\n") != 90 {
		t.Errorf("-o wide lacks packages:\n%s%s", changed, planned)
	}
	var out strings.Builder
	status := " 200 " + rendered(t, "json", nil, runProfile{u})
	api := answering(t, "GET /system/upgrade/status"+status, "GET /system/upgrade/status?consistent=true"+status)
	c := &cobra.Command{}
	c.SetContext(t.Context())
	cli.Report(&out, run.FollowUpgrade(&cli.App{Stdout: &out, Stderr: &out}, c, api, []string{}))
	wantScreen(t, out.String(), cause, "Error: The patch failed on n2", "n1 keeps the new version", "n3 not changed")

	shown := model.Run{ID: runID, Kind: "patch", Title: u.Hosts.Title(), Status: "failed", State: "failed", Open: true,
		Started: "2026-01-02T03:04:05Z", Detail: u.FinalState}
	list := rendered(t, "table", run.ListTable, []model.Run{shown})
	wantScreen(t, list, shortID, cause)
	if strings.Count(list, "\n") != 2 {
		t.Errorf("a run takes more than a line:\n%s", list)
	}
}

func TestUndoingHost_SaysWhy(t *testing.T) {
	work := serverWork()
	work.Stage = model.HostUndoing
	work.Failure = cause
	u := client.Upgrade{ID: runID, Hosts: &model.HostRun{Patch: true}, Status: "working",
		Transcript: []string{"03:04:05 n2: undoes 70 packages, because " + cause},
		Nodes:      []client.Node{{Name: "n2", Step: "leaving", Host: &work}}}
	for _, rows := range []table.Rows{run.WhyTable, run.StatusTable} {
		wantScreen(t, rendered(t, "table", rows, runProfile{u}), cause)
	}
}

func undonePatch() client.Upgrade {
	u := failedPatch()
	work := *u.Nodes[1].Host
	work.Undo = &model.HostUndo{Result: model.Undone}
	u.Nodes[1].Host = &work
	return u
}

func TestUndonePatch_SaysSo(t *testing.T) {
	u := undonePatch()
	var out strings.Builder
	screen := run.OpenScreen(io.Discard, false, func() (int, int) { return 100, 24 })
	u.Status = "working" // an ended run has its summary in place of this table
	screen.See(u, hostsView{u}.Live().Wording, nil, nil)
	screen.Close(&out)
	wantScreen(t, out.String(), "failed and undone")
	list := json.RawMessage(`[{"Status":"failed","State":"failed","Open":true,"Undone":true},{"Status":"failed","State":"failed"}]`)
	wantScreen(t, rendered(t, "table", run.ListTable, list), "failed, undone (open)", "undone")
}

func TestWhy_WaitsOnlyForRepair(t *testing.T) {
	for waits, u := range map[bool]client.Upgrade{true: failedPatch(), false: undonePatch()} {
		text := rendered(t, "table", run.WhyTable, runProfile{u})
		wantScreen(t, text, "run resume "+shortID)
		if strings.Contains(text, "needs no repair") == waits {
			t.Errorf("want a wait for the operator: %t\n%s", waits, text)
		}
	}
}

func TestHostList_FitsPage(t *testing.T) {
	h := model.Host{Name: "n1", Labels: model.Labels{"env": "production", "role": "db"}, Leads: []string{"etcd", "theseus"},
		State: "had no turn"}
	h.Updates = 90
	h.SecurityUpdates = 30
	h.NeedsReboot = model.NeedYes
	h.RebootReason = "kernel 6.1.0-40-cloud-amd64"
	h.Undo = &model.UndoStatus{Packages: serverWork().Packages, Patched: "2026-01-02T03:04:05Z"}
	h.Stale = map[string]string{"cron.service": "libc6"}
	text := rendered(t, "table", table.Of(hostListTable), []model.Host{h})
	wantScreen(t, text, "role=db", "6.1.0-40-cloud-amd64", "2026-01-02", "--restart-others")
}

func TestDryRun_AdvisesNoPatchPastStaging(t *testing.T) {
	for finding, want := range map[string]bool{"packages": true, "options": false} {
		plan := model.HostPlan{OK: true, Hosts: []model.PlannedHost{{Name: "n1", HostWork: serverWork()}},
			Findings: []model.Finding{{Name: finding, Severity: model.Advice}}}
		text := rendered(t, "table", table.Of(hostRun{order: model.HostRun{Patch: true}}.dryRunTable), plan)
		if strings.Contains(text, "without --dry-run") != want {
			t.Errorf("with advice on %s:\n%s", finding, text)
		}
	}
}

func TestHostRows_RebootNoLongerPlanned(t *testing.T) {
	for rule, want := range map[model.RebootRule]bool{model.RebootIfNeeded: true, model.RebootNever: false} {
		write := func(w io.Writer, work model.HostWork) {
			hostRows(w, model.HostRun{Patch: true, Reboot: rule}, []hostRow{{name: "n1", step: "waiting", work: &work}}, false, "")
		}
		text := rendered(t, "table", table.Of(write), model.HostWork{Packages: serverWork().Packages, Reboot: true})
		if strings.Contains(text, "reboot") != want {
			t.Errorf("with the rule %s:\n%s", rule, text)
		}
	}
}

func TestHostRows_NotAdmitted(t *testing.T) {
	work := model.HostWork{NotAdmitted: []model.JudgedUpdate{{Source: "jq", Version: "2", State: model.UpdateWithdrawn}}}
	write := func(w io.Writer, work model.HostWork) { pendingNotes(w, []hostRow{{name: "n1", work: &work}}) }
	text := rendered(t, "table", table.Of(write), work)
	if !strings.Contains(text, "not installed: jq 2") {
		t.Errorf("got:\n%s", text)
	}
}
