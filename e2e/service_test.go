package e2e

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// noProbation is the body of a run request in which a host is done at its first successful health check.
const noProbation = `{"probation":"0s"}`

func kvPackage(t *testing.T, version, fault string, fields ...string) string {
	t.Helper()
	// Use long timeouts, so that no step times out on a busy machine.
	fields = append([]string{"timeout: 5m", "probe-timeout: 5m"}, fields...)
	return must[string](t)(builder.KVPackage(t.Context(), cli(t), key(t, "release"), lab.KVBuild{Version: version, Fault: fault, Fields: fields}))
}

// newKV starts a cluster whose hosts have adopted version 1.0.0 of the example service.
func newKV(t *testing.T, change func(*lab.Plan)) (*lab.Cluster, *lab.KV) {
	t.Helper()
	c := newCluster(t, func(p *lab.Plan) {
		if p.Prepare = lab.WithServices; change != nil {
			change(p)
		}
	})
	kv, err := c.StartKV(testContext(t), must[string](t)(builder.KVProgram(t.Context())), "1.0.0")
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
		defer cancel()
		check(t, c.Stop(ctx)) // stop the members first, or one would start the service again
		check(t, kv.Close(ctx))
	})
	check(t, err)
	check(t, kv.Adopt(testContext(t), kvPackage(t, "1.0.0", ""), key(t, "release")+".pub"))
	return c, kv
}

// underLoad writes to the service until the test ends, and then requires that no acknowledged
// write is lost and that two instances were never down at once.
func underLoad(t *testing.T, kv *lab.KV) {
	load := kv.StartLoad(context.Background(), 20*time.Millisecond)
	t.Cleanup(func() {
		load.Stop()
		if load.Acknowledged == 0 || len(load.TwoDown) > 0 {
			t.Errorf("%d writes were acknowledged; two instances were down: %q", load.Acknowledged, load.TwoDown)
		}
		if !t.Failed() {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
			defer cancel()
			check(t, load.Lost(ctx))
		}
	})
}

func runsKV(t *testing.T, kv *lab.KV, want ...string) {
	t.Helper()
	check(t, kv.AwaitHealthy(testContext(t)))
	got := kv.Versions(testContext(t))
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Fatalf("the instances run %q, want %q", got, want)
	}
}

// statusWhen waits until a consistent read of the status satisfies the predicate.
func statusWhen(t *testing.T, c *lab.Cluster, m *lab.Member, what string, fits func(lab.Status) bool) (s lab.Status) {
	t.Helper()
	err := lab.Until(testContext(t), what, func() (_ bool, err error) {
		s, err = c.UpToDate(testContext(t), m)
		return err == nil && fits(s), err
	})
	if err != nil {
		t.Fatalf("%v\n%s", err, strings.Join(s.Transcript, "\n"))
	}
	return s
}

func steer(t *testing.T, c *lab.Cluster, action, body string) lab.Answer {
	t.Helper()
	return must[lab.Answer](t)(c.Do(testContext(t), c.Members[0], lab.Text("POST", "/api/v3/system/upgrade/"+action, "", body)))
}

func unstageNow(t *testing.T, c *lab.Cluster) {
	t.Helper()
	a, err := c.Unstage(testContext(t), c.Members[0])
	answered(t, a, err, http.StatusOK)
}

func endsAs(t *testing.T, s lab.Status, outcome model.Outcome, words ...string) {
	t.Helper()
	if s.Outcome != outcome {
		t.Fatalf("the upgrade is %s (%s), want %s", s.Outcome, s.Final, outcome)
	}
	for _, w := range words {
		if !strings.Contains(s.Final, w) {
			t.Errorf("%q lacks %q", s.Final, w)
		}
	}
}

// claims returns the names of the hosts in the order of their turns.
func claims(s lab.Status) (names []string) {
	for _, line := range s.Transcript {
		if words := strings.Fields(line); len(words) == 3 && words[2] == "claimed" {
			names = append(names, strings.TrimSuffix(words[1], ":"))
		}
	}
	return names
}

func TestService_UpgradeRollbackRestart(t *testing.T) {
	t.Parallel()
	c, kv := newKV(t, nil)
	ctx, m := testContext(t), c.Members[0]
	underLoad(t, kv)
	daemons := must[lab.Snapshot](t)(c.Look(ctx))

	check(t, c.Staged(ctx, m, kvPackage(t, "1.1.0", "")))
	check(t, c.Run(ctx, m, `{"probation":"0s","soak":"1h"}`))
	s := statusWhen(t, c, m, "the soak", func(s lab.Status) bool { return s.Outcome != "" })
	endsAs(t, s, model.OutcomeSoaking, "every host runs kv 1.1.0")
	runsKV(t, kv, "1.1.0", "1.1.0", "1.1.0")
	order := claims(s)
	if len(s.HandOvers) != 1 || s.HandOvers[0].From != order[len(order)-1] {
		t.Errorf("the hosts went in the order %q, with the hand-overs %+v: want one, by the last host", order, s.HandOvers)
	}
	if s.Service != "kv" || !s.RollbackPossible || s.From != "1.0.0" || len(s.ServiceBackups) != 1 {
		t.Fatalf("status: %+v", s)
	}
	if _, err := os.Stat(s.ServiceBackups[0].Path + "/kv.json"); err != nil {
		t.Errorf("the backup: %v", err)
	}
	checkKVMetrics(t, c)

	answered(t, steer(t, c, "rollback", ""), nil, http.StatusAccepted)
	endsAs(t, statusWhen(t, c, m, "the rollback", func(s lab.Status) bool { return s.Status == "failed" }), model.OutcomeRolledBack)
	runsKV(t, kv, "1.0.0", "1.0.0", "1.0.0")

	check(t, c.Run(ctx, m, noProbation))
	endsAs(t, followed(t, c), model.OutcomeCompleted)
	runsKV(t, kv, "1.1.0", "1.1.0", "1.1.0")
	checkKVReceipt(t, c, model.OutcomeCompleted, "1.0.0", "1.1.0")
	prints(t, c, "system upgrade receipt", "SERVICE", "1.0.0 -> 1.1.0")
	refused(t, must[lab.Answer](t)(c.Stage(ctx, m, kvPackage(t, "1.0.0", ""))), http.StatusUnprocessableEntity, "1.0.0 is lower than 1.1.0")

	must[string](t)(c.CLI(ctx, m, "service", "restart", "kv", "--probation", "0s"))
	if list := must[string](t)(c.CLI(ctx, m, "service", "list", "-o", "table")); !strings.Contains(list, "1.1.0") {
		t.Errorf("service list:\n%s", list)
	}
	if shown := must[string](t)(c.CLI(ctx, m, "service", "show", "kv", "-o", "table")); strings.Count(shown, "1.1.0") < 3 {
		t.Errorf("service show:\n%s", shown)
	}
	checkKVVerify(t, c, kv.Hosts[1])
	s = statusWhen(t, c, m, "the restart", func(s lab.Status) bool { return s.Completed || s.Status == "failed" })
	endsAs(t, s, model.OutcomeCompleted, "kv was restarted on every host")
	if r := checkKVReceipt(t, c, model.OutcomeCompleted, "1.1.0"); !r.Restart || r.Archive != "" {
		t.Errorf("the receipt of the restart says %+v", r)
	}
	prints(t, c, "audit --limit 100", "handed in kv 1.1.0", "started by admin: kv 1.0.0 -> 1.1.0", "rollback of kv 1.1.0 asked by admin", "restart of kv started by admin")
	for _, h := range kv.Hosts { // five starts: the first one, the upgrade, the rollback, the second upgrade and the restart
		if starts := strings.Count(string(must[[]byte](t)(os.ReadFile(h.Dir+"/kv.log"))), "listens on"); starts != 5 {
			t.Errorf("kv was started %d times on %s, want 5", starts, h.Name)
		}
	}

	var info model.Info
	check(t, c.Get(ctx, m, "/api/v3/info", &info))
	for name, now := range must[lab.Snapshot](t)(c.Look(ctx)).Members {
		if now != daemons.Members[name] || info.ClusterVersion != "1.0.0" {
			t.Errorf("theseusd on %s was %+v, and is %+v in a cluster at %s", name, daemons.Members[name], now, info.ClusterVersion)
		}
	}
	unstageNow(t, c) // a backup omits the current upgrade
	historyRestored(t, c)

	check(t, c.Staged(ctx, m, kvPackage(t, "1.1.0", "", "from: '>= 1'")))
	for _, command := range []string{"status", "plan"} { // the package is a patch: it keeps the version
		prints(t, c, "system upgrade "+command, "1.1.0 (", ") -> 1.1.0 (")
	}
	unstageNow(t, c)

	endsAs(t, upgraded(t, c, thisBuild, noProbation), model.OutcomeCompleted)
	check(t, c.AwaitService(ctx, "kv", 3))
}

func TestService_BadVersions(t *testing.T) {
	t.Parallel()
	c, kv := newKV(t, nil)
	underLoad(t, kv)
	for _, bad := range []struct{ fault, field, options, reason string }{
		{"exits", "", noProbation, "start"},
		{"never-healthy", "", `{"probation":"0s","healthWait":"1s"}`, "not healthy within 1s"},
		{"sickens", "", `{"probation":"2s","healthWait":"20s"}`, "healthy failed"},
		{"wrong-version", "", noProbation, "reports version 0.0.1, not 1.1.0"},
		{"check-fails", "", noProbation, "nothing was changed"},
		{"", "backup: exit 3", noProbation, "--no-backup"},
		{"", "drain: echo no route; exit 1", noProbation, "no route; kv was not stopped"},
	} {
		s := upgradedWith(t, c, kvPackage(t, "1.1.0", bad.fault, slices.DeleteFunc([]string{bad.field}, func(f string) bool { return f == "" })...), bad.options)
		endsAs(t, s, model.OutcomeFailed, bad.reason)
		if hosts := slices.Compact(claims(s)); len(hosts) > 1 {
			t.Errorf("%+v: %q had turns, want the first host only", bad, hosts)
		}
		runsKV(t, kv, "1.0.0", "1.0.0", "1.0.0")
		unstageNow(t, c)
	}
}

func TestService_PointOfNoReturn(t *testing.T) {
	t.Parallel()
	c, kv := newKV(t, nil)
	ctx, m := testContext(t), c.Members[0]
	atPoint := func(s lab.Status) bool {
		return s.Outcome != "" || s.WaitingFor != nil && strings.Contains(s.WaitingFor.What, "before the point of no return")
	}
	// A host reports a different version while its file "sick" exists.
	oneWay := kvPackage(t, "1.1.0", "", "rollback: until-last", `running-version: cat "$THESEUS_ROOT/sick" || exec "$THESEUS_ROOT/opt/kv/kv" running-version`)
	const when = "kv 1.1.0 cannot be rolled back once its last host starts it"
	p := dashboard(t, newBrowser(t), m, browser.Desk, "admin", adminPassword(t, c))
	check(t, p.Await("1.0.0: 3 of 3 healthy"))
	check(t, p.Drop(oneWay, "Drop a package here"))
	shows(t, p, "kv 1.1.0 is staged on all 3 hosts", "This upgrade has a point of no return: "+when, "Nothing blocks the start.", "until the point of no return")
	if s := statusWhen(t, c, m, "the staging", func(lab.Status) bool { return true }); len(s.Point.When) != 1 {
		t.Errorf("before the start the point of no return is %+v", s.Point)
	}

	confirm(t, p, "Start the upgrade to kv 1.1.0", "probation", "0s")
	if s := statusWhen(t, c, m, "the soak", atPoint); s.Status != "working" || !s.RollbackPossible || s.WaitingFor.Until == "" {
		t.Fatalf("in the soak: %+v", s)
	}
	runsKV(t, kv, "1.0.0", "1.1.0", "1.1.0")
	prints(t, c, "system upgrade why", "the end of the soak of 30m, before the point of no return: "+when)
	check(t, p.Visit("Now"))
	shows(t, p, "Upgrading kv 1.0.0 → 1.1.0", "The next host passes the point of no return", "kv leader", "2 of 3")
	hides(t, p, "log index") // only the card of theseusd's own leader shows this
	confirm(t, p, "Roll back to kv 1.0.0")
	endsAs(t, statusWhen(t, c, m, "the rollback", func(s lab.Status) bool { return s.Status == "failed" }), model.OutcomeRolledBack)
	runsKV(t, kv, "1.0.0", "1.0.0", "1.0.0")

	check(t, p.Await("kv was rolled back to 1.0.0"))
	check(t, p.Visit("Upgrade"))
	confirm(t, p, "Start the upgrade to kv 1.1.0 again", "probation", "0s", "end", "hold", "onFailure", "rollback")
	statusWhen(t, c, m, "the hold", atPoint)
	last := kv.Hosts[slices.Index(kv.Versions(ctx), "1.0.0")]
	check(t, os.WriteFile(last.Root()+"/sick", []byte("<b>0.0.1</b>"), 0o644))
	confirm(t, p, "Pass the point of no return")
	s := followed(t, c)
	endsAs(t, s, model.OutcomeFailed, "nothing was reverted", s.ServiceBackups[0].Path)
	refused(t, steer(t, c, "rollback", ""), http.StatusConflict, "once its last host starts it", s.ServiceBackups[0].Path)
	if got := kv.Versions(ctx); s.RollbackPossible || slices.Contains(got, "1.0.0") {
		t.Errorf("after the point the instances run %q, and the status is %+v", got, s)
	}
	shows(t, p, "failed on "+last.Name, "The point of no return was passed", "The backup of kv is "+s.ServiceBackups[0].Path)
	hides(t, p, "Roll back to")
	check(t, p.Visit("Services"))
	shows(t, p, "drift: it reports version <b>0.0.1</b>")
	hides(t, p, "Restart kv")
	awaitMetrics(t, c, last.Member, scraped{`theseus_service_upgrade_irreversible{service="kv"}`: 1, `theseus_service_drift{member="` + last.Name + `",service="kv"}`: 1})
	if r := checkKVReceipt(t, c, model.OutcomeFailed, "1.0.0", "1.1.0"); r.NoReturn != s.Point.Passed {
		t.Errorf("the receipt has the point of no return at %q, want %q", r.NoReturn, s.Point.Passed)
	}

	check(t, os.Remove(last.Root()+"/sick"))
	runsKV(t, kv, "1.1.0", "1.1.0", "1.1.0") // and is undrained
	check(t, c.Run(ctx, m, `{"probation":"0s","soak":"1h","force":true}`))
	endsAs(t, followed(t, c), model.OutcomeCompleted) // without a second soak

	confirm(t, p, "Restart kv", "probation", "0s")
	check(t, p.Await("The last upgrade was a restart of kv"))
	check(t, p.Visit("History"))
	shows(t, p, "kv 1.0.0 → 1.1.0", "kv was restarted on every host")
	checkPagePolicy(t, p)
}

func TestService_ExcludedHostUpgradedLater(t *testing.T) {
	t.Parallel()
	c, kv := newKV(t, nil)
	ctx, m, late := testContext(t), c.Members[0], kv.Hosts[2]
	check(t, late.Member.Stop(ctx)) // its instance keeps running
	file := kvPackage(t, "1.1.0", "")
	check(t, lab.Until(ctx, "the staging without n3", func() (bool, error) {
		_, err := c.CLI(ctx, m, "system", "upgrade", "stage", file, "--exclude", late.Name)
		return err == nil, err
	}))
	check(t, c.Run(ctx, m, noProbation))
	endsAs(t, statusWhen(t, c, m, "the end", func(s lab.Status) bool { return s.Outcome != "" }), model.OutcomeHeld, "every host but n3")
	var s model.Service
	if check(t, c.Get(ctx, m, "/api/v3/services/kv", &s)); s.Version != "1.0.0" || s.Members[2].Healthy || !s.Members[2].Offline {
		t.Errorf("with n3 down the service is %+v", s)
	}
	unstageNow(t, c)

	check(t, late.Start())
	statusWhen(t, c, m, "n3 to catch up", func(s lab.Status) bool { return s.Final == "every host runs kv 1.1.0" })
	runsKV(t, kv, "1.1.0", "1.1.0", "1.1.0")
}

// The package has two services, each a file that the start command copies. The second service runs on one
// host only.
func TestService_TwoServicesInOnePackage(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size, p.Prepare = 2, lab.WithServices })
	ctx, m, dir := testContext(t), c.Members[0], t.TempDir()
	build := func(version, secondReports string) string {
		manifest := `name: pair
version: ` + version + `
start: cp "$THESEUS_ROOT/opt/$THESEUS_SERVICE" "$THESEUS_ROOT/$THESEUS_SERVICE.runs"
stop: rm -f "$THESEUS_ROOT/$THESEUS_SERVICE.runs"
healthy: test -e "$THESEUS_ROOT/$THESEUS_SERVICE.runs"
running-version: cat "$THESEUS_ROOT/$THESEUS_SERVICE.runs"
services:
  - {name: first, files: {/opt/first: first}}
  - {name: second, files: {/opt/second: second}}
`
		for name, text := range map[string]string{"pair.yaml": manifest, "first": version, "second": secondReports} {
			check(t, os.WriteFile(dir+"/"+name, []byte(text), 0o644))
		}
		must[string](t)(c.CLI(ctx, m, "package", "build", dir+"/pair.yaml", "--key", key(t, "release"), "-o", dir+"/"+version+".zip"))
		return dir + "/" + version + ".zip"
	}
	instances := []string{m.Root() + "/first", c.Members[1].Root() + "/first", c.Members[1].Root() + "/second"}
	for _, path := range instances {
		root, name := filepath.Split(path)
		check(t, errors.Join(os.MkdirAll(root+"opt", 0o755), os.WriteFile(root+"opt/"+name, []byte("1.0.0"), 0o644), os.WriteFile(path+".runs", []byte("1.0.0"), 0o644)))
	}
	adopted := build("1.0.0", "1.0.0")
	for _, host := range c.Members {
		must[string](t)(c.CLI(ctx, host, "service", "adopt", adopted, "--trusted-key", key(t, "release")+".pub", "--root", host.Root(), "--yes"))
	}
	check(t, errors.Join(c.AwaitService(ctx, "first", 2), c.AwaitService(ctx, "second", 1)))
	run := func(want string) {
		t.Helper()
		for _, path := range instances {
			if got := string(must[[]byte](t)(os.ReadFile(path + ".runs"))); got != want {
				t.Errorf("%s runs %s, want %s", path, got, want)
			}
		}
	}

	s := upgradedWith(t, c, build("1.0.1", "0.0.1"), `{"probation":"0s","onFailure":"rollback"}`)
	endsAs(t, s, model.OutcomeRolledBack)
	if got, want := claims(s), []string{"n1", "n2", "n2", "n2", "n1"}; !slices.Equal(got, want) {
		t.Errorf("the turns were %q, want %q", got, want)
	}
	run("1.0.0")
	unstageNow(t, c)

	good := build("1.0.2", "1.0.2")
	check(t, c.Staged(ctx, m, good))
	check(t, c.Run(ctx, m, `{"probation":"0s","soak":"1h"}`))
	endsAs(t, statusWhen(t, c, m, "the soak", func(s lab.Status) bool { return s.Outcome != "" }), model.OutcomeSoaking)
	run("1.0.2")
	awaitMetrics(t, c, c.Members[1], scraped{`theseus_service_healthy{member="n2",service="second"}`: 1, `theseus_upgrade_member_step{member="n2",step="done"}`: 1,
		`theseus_service_upgrade_info{from="1.0.0",service="first",to="1.0.2"}`: 1, `theseus_service_upgrade_info{from="1.0.0",service="second",to="1.0.2"}`: 1})
	check(t, os.Remove(instances[0]+".runs"))
	s = statusWhen(t, c, m, "the sick host to be reverted", func(s lab.Status) bool { return s.Status == "failed" && s.InStep("reverted") == 1 })
	endsAs(t, s, model.OutcomeFailed, "n1: first became unhealthy during the soak")
}

func TestService_CommandsAroundTurns(t *testing.T) {
	t.Parallel()
	c, kv := newKV(t, nil)
	ctx, m, log := testContext(t), c.Members[0], filepath.Join(t.TempDir(), "log")
	logs := func(command string) string { return command + ": echo " + command + " >> " + log }
	check(t, c.Staged(ctx, m, kvPackage(t, "1.1.0", "", logs("prepare"), logs("after-start"), logs("unprepare"),
		logs("finalize")+"; test -e "+log+".fixed", `rank: echo "-${THESEUS_MEMBER#n}"`)))
	check(t, c.Run(ctx, m, `{"probation":"0s","hold":true}`))
	s := statusWhen(t, c, m, "the hold", func(s lab.Status) bool { return s.Outcome != "" })
	if order := claims(s); len(order) != 3 || order[0] < order[1] {
		t.Errorf("the hosts went in the order %q, want the followers in the reverse order of their names", order)
	}

	answered(t, steer(t, c, "complete", ""), nil, http.StatusConflict)
	endsAs(t, statusWhen(t, c, m, "the failure", func(s lab.Status) bool { return s.Status == "failed" }), model.OutcomeFailed, "finalize failed")
	answered(t, steer(t, c, "rollback", ""), nil, http.StatusConflict)

	check(t, os.WriteFile(log+".fixed", nil, 0o644))
	check(t, c.Run(ctx, m, noProbation))
	statusWhen(t, c, m, "the completion", func(s lab.Status) bool { return s.Outcome == model.OutcomeCompleted })
	runsKV(t, kv, "1.1.0", "1.1.0", "1.1.0")
	const want = "prepare after-start after-start after-start unprepare finalize finalize"
	if got := strings.Join(strings.Fields(string(must[[]byte](t)(os.ReadFile(log)))), " "); got != want {
		t.Errorf("the commands ran in the order %q, want %q", got, want)
	}
}
