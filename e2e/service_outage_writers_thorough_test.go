//go:build thorough

package e2e

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// Writers that Theseus does not start are at work while a migration fails. By lab.Till's judge, each acknowledged write
// stays in the data, or is in the named copy.
func TestOutage_OtherWriters(t *testing.T) {
	t.Parallel()
	l := newTillLab(t, v100)
	n2 := l.Hosts[1]
	l.on(n2, addFile("/etc/systemd/system/import.service", "[Service]", "Type=oneshot", "ExecStart=/opt/till/till job")+"; "+
		addFile("/etc/systemd/system/import.timer", "[Timer]", "OnActiveSec=1ms", "OnUnitInactiveSec=200ms", "AccuracySec=1ms",
			"[Install]", "WantedBy=timers.target")+"; "+
		addFile("/etc/systemd/system/import.service.d/often.conf", "[Unit]", "StartLimitIntervalSec=0")+
		"; systemctl daemon-reload; systemctl enable --quiet --now import.timer")
	breaking := outageStage{inMigrating.name, inMigrating.gate, "breaks"}

	l.step("a timer and a worker are held", func(t *testing.T, l tillLab) {
		l.on(n2, addFile("/etc/systemd/system/loose.service", "[Service]", "RuntimeDirectory=loose", "ExecStart=/opt/till/till work loose")+
			"; systemctl daemon-reload; systemctl start loose")
		_, _, wait := l.shipUntil(breaking, "")
		l.on(n2, "systemctl start import.timer import worker loose || true")
		l.openGate("migrate")
		wait(7)
		l.on(n2, "systemctl is-active import.timer; systemctl is-active loose")
		wantWords(t, l.theseus(0, "system upgrade check"), "also holds and stops import.service, import.timer, loose.service")
		l.on(n2, "systemctl stop loose")
	})
	l.step("a unit is started by hand", func(t *testing.T, l tillLab) {
		_, _, wait := l.shipUntil(breaking, "")
		l.on(n2, "rm /etc/systemd/system/import.service.d/theseus-hold-*; systemctl daemon-reload; systemctl start import")
		l.openGate("migrate")
		_, out := wait(8)
		wantWords(t, out, "may have taken writes since the backup (on n2")
		wantRollbackOffer(t, out, "writes")
		l.wantCount("undo", 0)
		if out := l.theseus(6, "system upgrade verify"); strings.Contains(out, "not on record") {
			t.Error("verify does not know the outage")
		}
		l.rollBack()
	})
	l.step("a writer on another machine", func(t *testing.T, l tillLab) {
		_, _, wait := l.shipUntil(breaking, "")
		l.on(n2, "echo remote >>/share/db/rows; echo remote >>/share/acknowledged")
		l.openGate("migrate")
		_, out := wait(7)
		if l.till.Judge() == nil {
			t.Error("the judge does not miss the write that the undo has dropped")
		}
		wantWords(t, out, l.excuseCopies())
	})
	l.step("the copy fails", func(t *testing.T, l tillLab) {
		defer l.fail("copy")()
		_, out := l.ship(lab.TillRelease{Fault: "breaks"}, 8, shipNow)
		wantWords(t, out, "no undo has run")
		wantRollbackOffer(t, out, "backup")
		l.theseus(8, "system upgrade rollback")
		l.wantCount("undo", 0)
		wantWords(t, l.theseus(0, "system upgrade rollback --ignore backup"), "without a copy")
	})
	l.step("the undo restores nothing", func(t *testing.T, l tillLab) {
		idle := strings.Replace(lab.TillMigration, "till undo", "till hook undo", 1)
		l.ship(lab.TillRelease{Migrations: idle}, 0, shipHeld)
		wantWords(t, l.theseus(8, withConsent), "finds no work after the undo")
		l.wantHeld(l.Hosts...)
		l.restoreByHand()
		check(t, l.till.ForgetWrites())
		l.theseus(0, "system upgrade rollback --ignore data")
	})
	l.step("give-up of a host that answers", func(t *testing.T, l tillLab) {
		r, h, wait := l.shipUntil(inMigrating, "")
		wantWords(t, l.theseus(6, "host give-up "+h.Name), h.Name+" answers", "theseus jobs cancel")
		l.openGate("migrate")
		wait(0)
		l.running = r
	})
	l.step("verify asks every host", func(t *testing.T, l tillLab) {
		elsewhere := strings.Replace(lab.TillMigration, "check: ", "check: test ! -e /run/other-database && ", 1)
		l.ship(lab.TillRelease{Migrations: elsewhere}, 0, shipNow)
		l.theseus(0, "system upgrade verify")
		l.on(n2, "touch /run/other-database")
		wantWords(t, l.theseus(6, "system upgrade verify"), "n2", "the check of the migration schema finds work")
		l.on(n2, "rm /run/other-database")
	})
}

// A host adopts the old version after the completion of an offline migration.
func TestOutage_LateHost(t *testing.T) {
	t.Parallel()
	l := newTillLab(t, v100)
	n3 := l.Hosts[2]
	l.on(n3, "systemctl stop till.socket till; theseus service release till")
	awaitAnswer(l.hostLab, "/api/v3/services/till?consistent=true", func(s model.Service) bool { return len(s.Members) == 2 })
	r, _ := l.ship(lab.TillRelease{}, 0, shipNow+" --ignore unadopted")
	l.theseus(0, "system upgrade unstage")

	l.on(n3, "rm -r /opt/till; theseus service adopt /share/till-1.0.0.zip --yes")
	l.awaitOn(n3, "theseus status -o table | grep 'n3: till is kept from starting'")
	l.wantHeld(n3)

	wantWords(t, l.on(n3, "theseus service release till 2>&1"), "no longer kept from starting")
	l.on(n3, "! ls /etc/systemd/system/*.d/theseus-hold-*")
	awaitAnswer(l.hostLab, "/api/v3/services/till?consistent=true", func(s model.Service) bool { return len(s.Members) == 2 })
	l.on(n3, "rm -r /opt/till; theseus service adopt /share/till-1.0.0.zip --yes")
	l.awaitOn(n3, "theseus status -o table | grep 'n3: till is kept from starting'")

	l.clearEvents()
	l.theseus(0, "system upgrade "+l.shared("till-"+r.Version()+".zip")+shipNow)
	l.wantCount("till-stop", 0)
	l.on(n3, "systemctl stop till; systemctl start till.socket worker") // they were down before
	l.wantServing(r)
}
