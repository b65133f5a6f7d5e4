//go:build thorough

package e2e

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// tillExpand has work to do until the file of its release exists.
const tillExpand = `
  - name: column
    phase: expand
    run: /opt/till/till hook expand && touch /share/expanded-$THESEUS_VERSION
    check: test -e /share/expanded-$THESEUS_VERSION || test -e /share/expanded`

func TestOutage_Start(t *testing.T) {
	t.Parallel()
	l := newTillLab(t, v100)
	l.step("refusals", func(t *testing.T, l tillLab) {
		_, file := l.release(lab.TillRelease{})
		l.theseus(0, "system upgrade stage "+file)
		wantWords(t, l.theseus(0, "system upgrade plan"), "till will be down")
		wantWords(t, l.theseus(0, "system upgrade check"), "till will be down: it stops on n1, n2, n3")
		wantWords(t, l.theseus(6, "system upgrade start --no-backup"), "the undo of schema needs the backup")
		wantWords(t, l.theseus(6, "system upgrade start --exclude n3 --ignore quorum"), "leaves out n3")
		wantWords(t, l.theseus(6, "system upgrade start --on n1,n2"), "leaves out n3")
		l.on(l.Hosts[2], "systemctl stop theseusd")
		l.awaitLeaderWithout(l.Hosts[2])
		wantWords(t, l.theseus(6, "system upgrade start"), "n3")
		l.on(l.Hosts[2], "systemctl start theseusd")
		l.wantCount("drain", 0)
	})
	l.step("hold fails", func(t *testing.T, l tillLab) {
		l.on(l.Hosts[2], "touch /etc/systemd/system/worker.service.d")
		_, out := l.ship(lab.TillRelease{}, 7, shipNow)
		wantWords(t, out, "n3: keep worker.service from starting")
		l.on(l.Hosts[2], "rm /etc/systemd/system/worker.service.d")
		l.wantCount("till-stop", 0)
	})
	for _, command := range []string{"drain-n2", "backup", "migrate"} {
		l.step(command+" fails", func(t *testing.T, l tillLab) {
			defer l.fail(command)()
			_, out := l.ship(lab.TillRelease{}, 7, shipNow)
			l.wantCount("undo", len(l.hostsWith("migrate")))
			if command != "migrate" && strings.Contains(unwrapped(out), "migrations had begun") {
				t.Errorf("no migration has run, and the result is:\n%s", out)
			}
		})
	}
	l.step("undo in reverse", func(t *testing.T, l tillLab) {
		const item = "\n  - {name: NAME, phase: offline, " +
			"run: /opt/till/till hook NAME, undo: /opt/till/till hook un-NAME"
		var migrations string
		for _, name := range []string{"skipped", "one", "two", "unreached"} {
			migrations += strings.ReplaceAll(item, "NAME", name)
			if name == "skipped" {
				migrations += ", check: exit 0"
			} else {
				migrations += ", check: none"
			}
			migrations += "}"
		}
		defer l.fail("two")()
		l.ship(lab.TillRelease{Migrations: migrations}, 7, shipNow)
		l.wantOrder("backup one two backup un-two un-one")
		l.wantCount("un-skipped", 0)
		l.wantCount("un-unreached", 0)
	})
	l.step("deadline", func(t *testing.T, l tillLab) {
		l.closeGate("migrate")
		_, out := l.ship(lab.TillRelease{Migrations: lab.TillMigration + "    deadline: 1s\n"}, 8, shipNow)
		l.openGate("migrate")
		wantWords(t, out, "run did not end within 1s", "the database may still be at work")
		wantWords(t, out, "has failed, and its migration is not undone.") // no rollback was tried
		l.wantCount("undo", 0)
		l.theseus(0, "system upgrade rollback")
	})
	l.step("canceled", func(t *testing.T, l tillLab) {
		_, _, wait := l.shipUntil(inMigrating, "")
		cancel := regexp.MustCompile(`jobs cancel [^:]+`).FindString(l.theseus(0, "system upgrade why"))
		l.theseus(0, cancel)
		wait(8)
		l.openGate("migrate")
		l.wantCount("undo", 0)
		l.theseus(0, "system upgrade rollback")
	})
	l.step("instance is down", func(t *testing.T, l tillLab) {
		l.on(l.Hosts[0], "systemctl stop till.socket till")
		r, _ := l.ship(lab.TillRelease{}, 0, shipNow+" --ignore unhealthy")
		l.on(l.Hosts[0], "grep -x "+r.Version()+" /run/till/version")
		l.on(l.Hosts[0], "systemctl stop till; systemctl start till.socket worker") // they were down before
	})
	l.step("expand has work", func(t *testing.T, l tillLab) {
		l.ship(lab.TillRelease{Migrations: tillExpand + lab.TillMigration}, 0, shipNow)
		l.wantOrder("backup expand till-stop till-stop till-stop backup migrate")
	})
	l.step("expand has none", func(t *testing.T, l tillLab) {
		l.on(l.Hosts[0], "touch /share/expanded")
		l.ship(lab.TillRelease{Migrations: tillExpand + lab.TillMigration}, 0, shipNow)
		l.on(l.Hosts[0], "rm /share/expanded")
		l.wantOrder("till-stop till-stop till-stop backup migrate")
		l.wantCount("expand", 0)
	})
	l.step("unannounced", func(t *testing.T, l tillLab) {
		late := strings.Replace(lab.TillMigration, "check: ", "check: test ! -e /share/expanded-$THESEUS_VERSION || ", 1)
		r, out := l.ship(lab.TillRelease{Migrations: tillExpand + late}, 1, shipNow)
		wantWords(t, out, "an outage that the start did not announce")
		l.wantCount("drain", 0)
		l.theseus(0, "system upgrade --staged"+shipNow)
		l.running = r
	})
	l.step("nothing to do", func(t *testing.T, l tillLab) {
		r := l.running
		r.Patch++
		l.theseus(0, "system upgrade "+must[string](t)(l.till.Build(testContext(t), r))+shipNow)
		l.running = r
		l.wantOrder("till-stop till-start till-stop till-start till-stop till-start")
		l.wantCount("migrate", 0)
	})
	l.step("jobs run", func(t *testing.T, l tillLab) {
		l.ship(lab.TillRelease{}, 0, shipNow)
		l.clearEvents()
		wantWords(t, l.theseus(6, "jobs run schema"), "still serves on n1, n2, n3")

		mend := l.fail("healthy-" + l.running.Version())
		awaitAnswer(l.hostLab, "/api/v3/services/till?consistent=true", func(s model.Service) bool {
			return !slices.ContainsFunc(s.Members, func(m model.ServiceMember) bool { return m.Healthy })
		})
		l.theseus(0, "jobs run schema")
		l.awaitOn(l.Hosts[0], "theseus jobs list -o table | grep 'till is not stopped on n'")

		l.onEach("systemctl stop till.socket till")
		mend()
		l.on(l.Hosts[0], "echo 1 >/share/db/schema")
		l.theseus(0, "jobs run schema")
		l.awaitOn(l.Hosts[0], "grep -x first /share/next; flock --nonblock /share/data.lock true")
		l.onEach("systemctl start till.socket till worker")
		l.wantCount("migrate", 1)
	})
}

const convertsAtStart = `
  - name: schema
    phase: offline
    check: $THESEUS_NEW/opt/till/till migrated
    undo: $THESEUS_NEW/opt/till/till undo "$THESEUS_BACKUP"
`

func TestOutage_FirstInstance(t *testing.T) {
	t.Parallel()
	l := newTillLab(t, v100)
	l.step("alone", func(t *testing.T, l tillLab) {
		r, h, wait := l.shipUntil(inTrying, "")
		l.on(h, "systemctl start worker; ! systemctl is-active worker")
		l.reboot(l.Hosts[2])
		l.wantHeld(l.others(h)...)
		l.wantOrder("migrate till-start")
		l.wantCount("worker-start", 0)
		l.openGate("first")
		wait(0)
		l.running = r
	})
	l.step("idle dependent", func(t *testing.T, l tillLab) {
		n3 := l.Hosts[2]
		l.on(n3, "systemctl stop worker")
		r, _, wait := l.shipUntil(inMigrating, "")
		l.wantHeld(n3)
		l.openGate("migrate")
		wait(0)
		l.on(n3, "! systemctl is-active worker && systemctl start worker")
		l.running = r
	})
	l.step("dependent has died before", func(t *testing.T, l tillLab) {
		l.on(l.Hosts[0], `mkdir /etc/systemd/system/worker.service.d
			printf '[Service]\nRestart=always\n' >/etc/systemd/system/worker.service.d/restart.conf
			systemctl daemon-reload; systemctl kill --signal KILL worker`)
		l.awaitOn(l.Hosts[0], "systemctl show worker --property NRestarts | grep -x NRestarts=1; ls /run/worker/version")
		l.ship(lab.TillRelease{Fault: "breaks"}, 7, shipNow)
		l.on(l.Hosts[0], "systemctl is-active worker")
	})
	l.step("never healthy", func(t *testing.T, l tillLab) {
		l.closeGate("first")
		_, out := l.ship(lab.TillRelease{}, 8, shipNow+" --health-wait 2s")
		l.openGate("first")
		wantWords(t, out, "not healthy within 2s", "may have taken writes")
		l.wantHeld(l.Hosts...)
		l.theseus(0, "system upgrade unstage")
		_, file := l.release(lab.TillRelease{Fault: "exits"})
		wantWords(t, l.theseus(6, "system upgrade "+file+shipNow), "its checks find no work", "--ignore migrations")
		l.theseus(8, "system upgrade --staged"+shipNow+" --ignore migrations")
		l.wantCount("undo", 0)
		l.rollBack()
	})
	l.step("converts", func(t *testing.T, l tillLab) {
		l.on(l.Hosts[0], "echo first >/share/next")
		l.ship(lab.TillRelease{Fault: "converts", Migrations: convertsAtStart}, 0, shipNow)
		l.wantOrder("till-stop till-stop till-stop backup till-start till-start till-start")
	})
	l.step("exits while it converts", func(t *testing.T, l tillLab) {
		l.ship(lab.TillRelease{Fault: "exits", Migrations: convertsAtStart}, 8, shipNow)
		l.wantCount("undo", 0)
		l.rollBack()
	})
	l.step("fails in the soak", func(t *testing.T, l tillLab) {
		r, file := l.release(lab.TillRelease{})
		l.theseus(0, "system upgrade "+file+" --probation 1s --soak 1h --on-failure rollback")
		defer l.fail("healthy-" + r.Version())()
		s := l.awaitRun(func(s lab.Status) bool { return s.NeedsOperator })
		if s.Outcome == model.OutcomeRolledBack || len(l.hostsWith("undo")) > 0 {
			t.Fatalf("the writes of the soak were dropped: %s", s.Final)
		}
		wantWords(t, l.theseus(0, "system upgrade why"), "may drop all writes since")
		l.rollBack()
	})
}

const twoServices = `services:
  - {name: till, unit: till.service, files: {/opt/till: RELEASE}}
  - {name: web, unit: web.service, files: {/opt/web: RELEASE}, backup: "", prepare: "", unprepare: ""}`

// The unit of web requires that of till.
func TestOutage_TwoServices(t *testing.T) {
	t.Parallel()
	l := newTillLab(t, v100)
	both := lab.TillRelease{Schema: 1, Patch: 99, Services: twoServices}
	must[string](t)(l.till.Build(testContext(t), both))
	l.onEach(`cp -r /share/till-1.0.99 /opt/web; cd /etc/systemd/system
		sed 's/worker/web/; s,/opt/till,/opt/web,' worker.service >web.service; systemctl enable --quiet --now web
		until [ -e /run/web/version ]; do sleep 0.05; done; theseus service adopt /share/till-1.0.99.zip --yes`)
	l.awaitHealthy("web")
	const accept = " --ignore unit" // in an ordinary turn, web would stop without its drain
	wantWeb := func(l tillLab, version string) {
		for _, h := range l.Hosts {
			l.awaitOn(h, "grep -qx "+version+" /run/web/version")
		}
	}
	l.step("back", func(t *testing.T, l tillLab) {
		l.ship(lab.TillRelease{Fault: "breaks", Services: twoServices}, 7, shipNow+accept)
		l.wantOrder("web-stop web-stop web-stop migrate undo web-start web-start web-start")
		wantWeb(l, "1.0.99")
	})
	l.step("forward", func(t *testing.T, l tillLab) {
		r, _ := l.ship(lab.TillRelease{Services: twoServices}, 0, shipNow+accept)
		l.wantOrder("web-stop web-stop web-stop migrate web-start web-start web-start")
		first := func(name string) int {
			return slices.IndexFunc(l.events(), func(e lab.Event) bool { return e.Name == name })
		}
		if first("web-start") < first("undrain") {
			t.Error("web has started before the first instance of till was healthy")
		}
		wantWeb(l, r.Version())
	})
	l.step("rollback", func(t *testing.T, l tillLab) {
		l.ship(lab.TillRelease{Services: twoServices}, 0, shipHeld+accept)
		l.rollBack()
		wantWeb(l, l.running.Version())
	})
}
