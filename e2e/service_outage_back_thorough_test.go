//go:build thorough

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

var withoutUndo, _, _ = strings.Cut(lab.TillMigration, "    undo:")

// badEnd brings an upgrade to the exit code 8, and then removes the cause.
type badEnd struct {
	name   string
	reach  func(l tillLab) (r lab.TillRelease, output string)
	says   string
	noUndo bool
	served bool // the new version has taken writes, and has then failed
}

var badEnds = []badEnd{
	{name: "no undo", says: "has no undo", noUndo: true, reach: func(l tillLab) (lab.TillRelease, string) {
		defer l.fail("migrate")()
		return l.ship(lab.TillRelease{Migrations: withoutUndo}, 8, shipNow)
	}},
	{name: "undo fails", says: "the undo of schema has failed", reach: failUndo},
	{name: "killed", says: "the database may still be at work", reach: func(l tillLab) (lab.TillRelease, string) {
		r, h, wait := l.shipUntil(inMigrating, "")
		l.on(h, "systemctl kill --signal KILL theseus-migration-till")
		_, out := wait(8)
		l.openGate("migrate")
		l.wantCount("undo", 0)
		return r, out
	}},
	{name: "answers", says: "may have taken writes", served: true, reach: func(l tillLab) (lab.TillRelease, string) {
		r, _, wait := l.shipUntil(inStarting, " --on-failure rollback --health-wait 10s")
		mend := l.fail("start-n3")
		l.openGate("others")
		_, out := wait(8)
		l.on(l.Hosts[2], "systemctl stop till.socket till") // as when systemd gives up
		mend()
		l.wantCount("undo", 0)
		l.on(l.Hosts[0], "/opt/till/till healthy till")
		return r, out
	}},
}

func failUndo(l tillLab) (lab.TillRelease, string) {
	defer l.fail("migrate")()
	defer l.fail("undo")()
	return l.ship(lab.TillRelease{}, 8, shipNow)
}

// waysOut are the choices that the call of a badEnd names.
var waysOut = []struct {
	name string
	take func(l tillLab, end badEnd, r lab.TillRelease)
}{
	{"again", func(l tillLab, end badEnd, r lab.TillRelease) {
		start := "system upgrade start till@" + r.Version()
		if end.served {
			start += " --force"
		}
		wantWords(l.t, l.theseus(0, "system upgrade why"), start+":")
		l.theseus(0, start+" --probation 1s --soak 0s")
		endsAs(l.t, l.awaitEnd(), model.OutcomeCompleted)
		l.wantCount("backup", 1)
		l.running = r
	}},
	{"corrected", func(l tillLab, end badEnd, _ lab.TillRelease) {
		l.theseus(0, "system upgrade unstage")
		options := shipNow
		if end.served { // its checks find no work
			options += " --ignore migrations"
		}
		l.ship(lab.TillRelease{}, 0, options)
		l.wantCount("backup", 1)
	}},
	{"undo", takeUndo},
	{"restored", takeRestore},
	{"staged again, undo", func(l tillLab, end badEnd, r lab.TillRelease) {
		l.stageAgain(r)
		takeUndo(l, end, r)
	}},
	{"staged again, restored", func(l tillLab, end badEnd, r lab.TillRelease) {
		l.stageAgain(r)
		takeRestore(l, end, r)
	}},
}

func (l tillLab) stageAgain(r lab.TillRelease) {
	l.t.Helper()
	l.theseus(0, "system upgrade unstage")
	wantWords(l.t, l.theseus(0, "status"), "needs you", "the data may no longer fit the old version")
	l.theseus(0, "system upgrade stage "+l.shared("till-"+r.Version()+".zip"))
}

func takeUndo(l tillLab, end badEnd, r lab.TillRelease) {
	switch {
	case end.noUndo:
		out := l.theseus(6, "system upgrade rollback")
		wantWords(l.t, out, "has no undo", "--ignore data")
		takeRestore(l, end, r)
	case end.served:
		wantWords(l.t, l.theseus(6, "system upgrade rollback"), "may drop all writes since", "the backup is ", " old")
		wantWords(l.t, l.rollBack(), "rolled back to "+l.running.Version())
	default:
		wantWords(l.t, l.theseus(0, "system upgrade rollback"), "rolled back to "+l.running.Version())
	}
}

func takeRestore(l tillLab, end badEnd, _ lab.TillRelease) {
	check(l.t, l.till.Judge())
	l.restoreByHand()
	if end.served {
		check(l.t, l.till.ForgetWrites())
	}
	l.clearEvents()
	wantWords(l.t, l.theseus(0, "system upgrade rollback --ignore data"), "rolled back to "+l.running.Version())
	l.wantCount("undo", 0)
}

func TestOutage_WaysOut(t *testing.T) {
	t.Parallel()
	for _, end := range badEnds {
		t.Run(end.name, func(t *testing.T) {
			t.Parallel()
			l := newTillLab(t, v100)
			for _, way := range waysOut {
				l.step(way.name, func(t *testing.T, l tillLab) {
					r, out := end.reach(l)
					wantWords(t, out, end.says, "the backup is /var/backups/theseus-services/till/")
					if !end.served {
						l.wantHeld(l.Hosts...)
					}
					wantWords(t, l.theseus(0, "system upgrade progress"), "the data may no longer fit the old version")
					way.take(l, end, r)
				})
			}
		})
	}
}

// Each request comes while a host waits in a stage.
func TestOutage_Requests(t *testing.T) {
	t.Parallel()
	requests := map[string]func(l tillLab, s outageStage, early bool){
		"rollback": func(l tillLab, s outageStage, early bool) {
			_, _, wait := l.shipUntil(s, "")
			command := "system upgrade rollback"
			mayServe := s.name == model.OutageTrying || s.name == model.OutageStarting
			if mayServe {
				l.theseus(6, command)
				command = withConsent
			}
			rolledBack := l.launch(command)
			l.awaitRun(func(s lab.Status) bool { return s.Back != "" })
			l.openGate(s.gate)
			rolledBack(0)
			if mayServe {
				l.excuseCopies()
			}
			wait(7)
			if early {
				l.wantCount("migrate", 0)
			}
		},
		"pause": func(l tillLab, s outageStage, _ bool) {
			r, _, wait := l.shipUntil(s, "")
			l.theseus(0, "system upgrade pause")
			l.openGate(s.gate)
			code := 7
			if s.build == "" {
				code, l.running = 0, r
			}
			l.wantServing(l.running)
			l.launch("system upgrade resume")(0, 6)
			wait(code)
		},
		"unstage": func(l tillLab, s outageStage, early bool) {
			r, _, wait := l.shipUntil(s, "")
			wantWords(l.t, l.theseus(0, "system upgrade unstage"), "stopping:", "of till")
			l.openGate(s.gate)
			_, out := wait(1)
			wantWords(l.t, out, "was unstaged")
			if !early && s.build == "" {
				l.running = r
			}
		},
	}
	for name, request := range requests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newTillLab(t, v100)
			for i, s := range outageStages {
				l.step(string(s.name), func(t *testing.T, l tillLab) { request(l, s, i < 3) })
			}
		})
	}
}

func TestOutage_OldVersionStaysStopped(t *testing.T) {
	t.Parallel()
	l := newTillLab(t, v100)
	l.onEach("echo '" + lab.RepositorySource + "' >/etc/apt/sources.list; theseus host enable --undo=false")
	l.publish(notesDeb("1.0.0", ""))
	l.onEach("apt-get update -qq; apt-get install -y -qq notes")
	r, _ := failUndo(l)
	l.clearEvents()
	l.reboot(l.Hosts[1])
	l.wantHeld(l.Hosts...)
	l.theseus(0, "system upgrade unstage")

	for i, c := range []struct {
		command string
		code    int
	}{
		{"service restart till --ignore unhealthy", 6},
		{"host maintenance enter n1 --stop --reason test", 0},
		{"host maintenance exit n1", 0},
		{"host reboot n3 --yes --probation 1s --ignore unhealthy", 0},
		{patchNow + " --ignore unhealthy", 0},
	} {
		l.publish(notesDeb(fmt.Sprintf("1.%d.0", i+1), "systemctl restart till.socket till"))
		l.theseus(c.code, c.command)
		l.wantHeld(l.Hosts...)
	}
	wantWords(t, l.on(l.Hosts[1], "! theseus service release till"), "till is kept stopped")
	l.wantCount("till-start", 0)
	l.wantCount("undrain", 0)

	l.theseus(0, "system upgrade "+l.shared("till-"+r.Version()+".zip")+shipNow)
	l.wantServing(r)
	l.wantCount("undrain", 3)
}

// A later instance dies again and again, until systemd gives up on its worker. Then the instance recovers by itself.
func TestOutage_WorkerGivesUp(t *testing.T) {
	t.Parallel()
	l := newTillLab(t, v100)
	n3 := l.Hosts[2]
	l.on(n3, addFile("/etc/systemd/system/worker.service.d/limit.conf", "[Unit]", "StartLimitIntervalSec=1h", "StartLimitBurst=3")+
		"; systemctl daemon-reload")
	_, _, wait := l.shipUntil(inStarting, " --health-wait 10s")
	mend := l.fail("start-n3")
	l.openGate("others")
	wait(8)
	l.awaitOn(n3, "systemctl is-failed worker")
	mend()
	l.awaitOn(n3, "/opt/till/till healthy till")
	l.on(n3, "systemctl is-failed worker")

	l.theseus(0, "system upgrade start --force --probation 1s --soak 0s")
	var why string
	l.awaitRun(func(s lab.Status) bool {
		why = l.theseus(0, "system upgrade why")
		return s.Completed || strings.Contains(why, "worker.service")
	})
	wantWords(t, why, "n3: the last health check waits, because till is not healthy: worker.service has failed")
	l.on(n3, "systemctl reset-failed worker; systemctl start worker")
	endsAs(t, l.awaitEnd(), model.OutcomeCompleted)
}
