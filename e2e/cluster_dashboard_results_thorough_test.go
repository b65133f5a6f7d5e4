//go:build thorough

package e2e

import (
	"encoding/base64"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// One user stages and another starts. The migration fails, and the upgrade is rolled back and started again. The history
// must still say what happened to the first try.
func TestDashboard_HistoryOfFailedMigration(t *testing.T) {
	t.Parallel()
	c, _ := newKV(t, nil)
	ctx, m := testContext(t), c.Members[0]
	answer, err := c.Do(ctx, m, lab.Text("POST", "/api/v3/users", "", `{"Name":"bob","Roles":["operator"],"Password":"long enough"}`))
	answered(t, answer, err, 201)
	const failing = `migrations: [{name: fill, phase: migrate, check: "false", run: "echo no such table >&2; exit 3"}]`
	check(t, c.Staged(ctx, m, kvPackage(t, "1.1.0", "", failing)))
	bob := "Basic " + base64.StdEncoding.EncodeToString([]byte("bob:long enough"))
	conn := must[*lab.Conn](t)(lab.Dial(ctx, m.API, c.CA))
	defer conn.Close()
	answer, err = conn.Do(ctx, lab.Text("POST", lab.RunPath, bob, noProbation))
	answered(t, answer, err, 202)
	migrationWhen(t, c, "fill", func(m model.MigrationProgress) bool { return m.State == "failed" })

	must[string](t)(c.CLI(ctx, m, "system", "upgrade", "rollback"))
	if s := statusWhen(t, c, m, "the rollback", func(s lab.Status) bool { return s.Back == model.BackDone }); !s.NeedsOperator {
		t.Error("the migration is unfinished, and needs-operator is false")
	}
	p := dashboard(t, newBrowser(t), m, browser.Desk, "admin", adminPassword(t, c))
	check(t, p.Visit("Ship"))
	shows(t, p, "Needs you\nyes", "hosts on the old version")
	hides(t, p, "hosts upgraded")

	check(t, c.Run(ctx, m, noProbation))
	migrationWhen(t, c, "fill", func(m model.MigrationProgress) bool { return m.State == "failed" })
	must[string](t)(c.CLI(ctx, m, "system", "upgrade", "unstage"))
	check(t, p.Visit("History"))
	shows(t, p, "no such table", "The migration's log")
	must[string](t)(p.Value(`document.querySelectorAll("tbody button")[1].click() ?? null`))
	shows(t, p, "kv was rolled back to 1.0.0, as admin asked.", "Started by bob (staged by admin).", "the migration fill failed", "kv leader")
	hides(t, p, "The run has failed.", "Theseus leader")
	must[string](t)(p.Value(`document.querySelector(".summary a").click() ?? null`))
	shows(t, p, "Log of fill", "no such table")
}

// A patch is taken back. Then the script of a later one leaves a file behind that breaks the service, so that its undo fails too.
func TestDashboard_BlameAfterFailedUndo(t *testing.T) {
	t.Parallel()
	l := bootHosts(t, v100, 1)
	check(t, l.InstallIdle(testContext(t), l.apt, lab.IdleCluster{Service: "app", Name: "all", Hosts: []string{"n1"}, Budget: 1}))
	l.awaitHealthy("app")
	l.onEach("theseus host enable --undo")
	const patch = patchNow + " --health-wait 5s"
	p := l.dashboard()

	l.publish(lab.IdleDeb("app", "1.0.1", ""))
	l.theseus(0, patch)
	l.theseus(0, "host undo --yes --probation 1s")
	check(t, p.Visit("History"))
	must[string](t)(p.Value(`document.querySelectorAll("tbody button")[1].click() ?? null`))
	shows(t, p, "completed, taken back", "taken back on n1")
	hides(t, p, "Undo this patch")

	l.publish(lab.IdleDeb("app", "1.0.2", ""))
	l.theseus(0, patch)
	const dropIn = "/etc/systemd/system/app.service.d"
	l.publish(lab.IdleDeb("app", "1.0.3", "mkdir -p "+dropIn+`; printf '[Service]\nExecStartPre=/bin/false\n' >`+dropIn+"/bad.conf"))
	l.theseus(8, patch)
	bad := l.awaitNewestRun(model.RunState(model.OutcomeFailed))
	wantCall := func(when, cause string) {
		t.Helper()
		calls := awaitAnswer(l, "/api/v3/hosts/status", func(model.Patching) bool { return true }).Calls
		if len(calls) != 1 || calls[0].Run != bad || calls[0].Undo != "" || string(calls[0].Wait.Cause) != cause {
			t.Fatalf("%s, the calls are %+v; want one about the run %s, without an undo", when, calls, bad)
		}
	}
	wantCall("at the end of the run", "unrepaired")
	l.theseus(0, "run stop "+bad)
	wantCall("after the stop", "left-down")
	check(t, p.Visit("Now"))
	shows(t, p, "Patching needs you: 1 call", "app has not been healthy on n1")

	l.on(l.Hosts[0], "theseus host schedule '"+time.Now().AddDate(0, 0, 3).Format("Mon")+" 02:00-03:00'") // it stays closed
	awaitAnswer(l, "/api/v3/hosts/status", func(p model.Patching) bool { return len(p.Scheduled) == 1 })
	wantCall("with a schedule", "left-down")

	l.onEach("rm -r " + dropIn + "; systemctl daemon-reload; systemctl reset-failed app; systemctl start app")
	l.awaitCalls()
}
