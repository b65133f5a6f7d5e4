//go:build thorough

package e2e

import (
	"flag"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/endings"
)

type ending = endings.Ending[ledger.Picture]

var recordEndings = flag.Bool("record", false, "have TestEndings renew the records in upgrader/report/endings")

// recordEnding adds the records from a copy of a data directory to e, and saves it.
func recordEnding(t *testing.T, name, data string, e ending) {
	t.Helper()
	s := must[*store.Store](t)(store.Open(data, store.Options{}))
	p := must[ledger.Picture](t)(fsm.Read(s, ledger.Read))
	defer func() { check(t, s.Close()) }()
	newest := slices.MaxFunc(p.Runs, func(a, b *model.Upgrade) int { return strings.Compare(a.Started, b.Started) })
	p.Runs = slices.Insert(p.Beside(newest), 0, newest)
	e.Picture = p
	e.Picture.LeftOut = must[model.LeftOutReasons](t)(fsm.Read(s, func(v *fsm.View) (model.LeftOutReasons, error) {
		return ledger.ReadLeftOut(v, newest)
	}))
	e.At = time.Now().UTC()
	check(t, endings.Write("..", name, e))
}

func (l hostLab) wantEnding(name string) {
	l.t.Helper()
	run := awaitAnswer(l, runsPath, func(all []model.Run) bool { return len(all) > 0 })[0]
	endings.WantOneScreen(l.t, l.theseus(0, "run why "+run.ID))
	if !*recordEndings {
		return
	}
	e := ending{Patching: awaitAnswer(l, "/api/v3/hosts/status", func(model.Patching) bool { return true })}
	if name == "approval" {
		e.Approval = awaitAnswer(l, "/api/v3/runs/"+run.ID+"/approval", func(model.ApprovalList) bool { return true })
	}
	l.on(l.Hosts[0], `pid=$(systemctl show --value -p MainPID theseusd); kill -STOP $pid
		cp -a /var/lib/theseus /share/`+name+` || true; kill -CONT $pid`)
	recordEnding(l.t, name, l.shared(name), e)
}

func wantEnding(t *testing.T, c *lab.Cluster, name string) {
	t.Helper()
	m := c.Members[0]
	must[lab.Status](t)(c.UpToDate(testContext(t), m))
	endings.WantOneScreen(t, must[string](t)(c.CLI(testContext(t), m, "run", "why", "-o", "table")))
	if !*recordEndings {
		return
	}
	data := filepath.Join(t.TempDir(), "data")
	check(t, m.Signal(syscall.SIGSTOP))
	_, err := lab.Output(testContext(t), "", nil, "cp", "-a", m.Data(), data)
	check(t, m.Signal(syscall.SIGCONT))
	check(t, err)
	recordEnding(t, name, data, ending{})
}

// The Patroni stack on stock hosts gets Debian's updates. n2 is its staging.
func TestEndings_Stack(t *testing.T) {
	t.Parallel()
	stack := newPatroniLab(t, builder.PatroniRoot)
	l := stack.hostLab
	staging, last := l.host("n2"), l.host("n3")
	l.theseus(0, "host label n2 env=staging")
	window := time.Now().UTC().AddDate(0, 0, 3).Format("Mon") + " 02:00-05:00 UTC" // it does not open during the test
	l.begin(l.Hosts[0], "host", "schedule", window, "--first", "env=staging", "--bake", "144h")(0)
	l.onEach("echo BALANCER_SECONDS=1 | install -m 600 /dev/stdin /etc/theseus/services/patroni.env")
	t.Logf("Debian offers %d updates", must[int](t)(stack.stack.OfferUpdates(testContext(t))))
	check(t, l.apt.Rebuild(testContext(t), "libpq5", "a", `LC_ALL=C sed -i s/PQconnectdb/PQconnectXX/g usr/lib/*/libpq.so.5.*`))
	check(t, l.apt.Rebuild(testContext(t), "haproxy", "a", "true"))
	l.on(staging, "apt-mark hold haproxy")
	const patch = patchNow + " --first env=staging --health-wait 2m"

	l.theseus(7, patch+" --bake 1s")
	l.wantEnding("bad-update")

	wait := l.begin(l.Hosts[0], strings.Fields(patch+" --bake 1m --require-approval -o table")...)
	awaitAnswer(l, runsPath, func(all []model.Run) bool { return all[0].Status == "working" })
	id := l.awaitNewestRun(model.RunBaking)
	check(t, staging.CutLink(testContext(t)))
	awaitAnswer(l, "/api/v3/runs/"+id+"/status", func(p struct{ Params client.Upgrade }) bool {
		return p.Params.WaitingFor != nil && strings.Contains(p.Params.WaitingFor.Why, "could not be checked")
	})
	l.wantEnding("staging-down")
	check(t, staging.MendLink(testContext(t)))

	l.awaitNewestRun(model.RunWaiting)
	l.wantEnding("approval")

	l.theseus(0, "blackout set holidays --until 3d --on n1,n3 --reason Christmas")
	l.theseus(0, "run approve --yes")
	awaitAnswer(l, "/api/v3/runs/"+id+"/status", func(p struct{ Params client.Upgrade }) bool {
		return p.Params.WaitingFor != nil && !strings.Contains(p.Params.WaitingFor.What, "approval")
	})
	l.wantEnding("blackout")

	l.theseus(0, "blackout remove holidays")
	wantWords(t, wait(0), "2 updates (4 packages) left out") // haproxy, and the three packages of PostgreSQL
	l.wantEnding("patched")

	l.begin(l.Hosts[0], "host", "reboot", last.Name, "--yes", "--deadline", "2m", "--max-wait", "1h")
	l.await("the reboot", func() (bool, error) {
		p, err := askHosts[struct{ Params client.Upgrade }](l, lab.StatusPath)
		return slices.ContainsFunc(p.Params.Nodes, func(n client.Node) bool { return n.Host != nil && n.Host.Stage == model.HostRebooting }), err
	})
	check(t, last.CutLink(testContext(t)))
	l.awaitWaiting("has not returned")
	l.wantEnding("lost-host")

	l.theseus(0, "host give-up "+last.Name)
	l.awaitEnd()
	l.wantEnding("given-up")
}

// The cluster of the demo ships the example service, and upgrades itself.
func TestEndings_Demo(t *testing.T) {
	t.Parallel()
	c, _ := newKV(t, nil)
	m := c.Members[0]
	ship := func(file, options string, ended func(lab.Status) bool) {
		check(t, c.Staged(testContext(t), m, file))
		check(t, c.Run(testContext(t), m, options))
		statusWhen(t, c, m, "the ending", ended)
	}
	hasOutcome := func(s lab.Status) bool { return s.Outcome != "" && s.Working == "" }

	ship(kvPackage(t, "1.1.0", "start-fails"), noProbation, hasOutcome)
	wantEnding(t, c, "bad-service")
	unstageNow(t, c)

	ship(kvPackage(t, "1.1.1", ""), `{"probation":"0s","soak":"30m"}`, hasOutcome)
	wantEnding(t, c, "service-upgraded")
	unstageNow(t, c)

	const migration = `migrations:
  - name: fill-prices
    phase: migrate
    check: none
    run: |
      printf 'Traceback (most recent call last):\n  File "fill.py", line 31, in <module>\n    cursor.execute(FILL)\n' >&2
      echo 'IntegrityError: null value in column "price" violates not-null constraint' >&2; exit 1`
	ship(kvPackage(t, "1.2.0", "", migration), noProbation, func(s lab.Status) bool {
		return s.WaitingFor != nil && !slices.Contains(s.WaitingFor.Choices, "wait")
	})
	wantEnding(t, c, "failed-migration")
	steer(t, c, "rollback", "")
	statusWhen(t, c, m, "the rollback", func(s lab.Status) bool { return s.Back == model.BackDone })
	wantEnding(t, c, "rolled-back")
	unstageNow(t, c)

	upgraded(t, c, lab.Build{Version: "1.1.0", Fault: "panic"}, endless)
	wantEnding(t, c, "bad-build")
}
