package manifest

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

const twoServices = `name: shop
version: 2.0.0
running-version: v
healthy: h
services:
  - {name: worker, unit: worker, files: {/opt/worker: w}, rollback: never}
  - {name: web, unit: web, files: {/opt/shop: s}}
migrations:
`

func TestMigrations_OrderOwnerAndPackedForm(t *testing.T) {
	s, err := ParseSource([]byte(twoServices+`  - {name: drop, phase: contract, run: psql -c x, check: none}
  - {name: fill, phase: migrate, run: /opt/shop/manage fill, deadline: 96h, check: None}
  - {name: own, phase: offline, undo: /opt/shop/restore, check: none}
  - {name: add, phase: expand, run: "\"$THESEUS_NEW/opt/shop/manage\" migrate", check: /opt/worker/done}
`), "")
	if err != nil {
		t.Fatal(err)
	}
	want := []Migration{
		{Name: "add", Phase: model.Expand, Run: `"$THESEUS_NEW/opt/shop/manage" migrate`, Check: "/opt/worker/done",
			Service: "web"},
		{Name: "own", Phase: model.Offline, Undo: "/opt/shop/restore", Service: "web"},
		{Name: "fill", Phase: model.Migrate, Run: "/opt/shop/manage fill", Deadline: 96 * time.Hour, Service: "web"},
		{Name: "drop", Phase: model.Contract, Run: "psql -c x", Service: "worker"},
	}
	if !reflect.DeepEqual(s.Migrations, want) || !reflect.DeepEqual(s.Services[1].Migrations, want[:3]) {
		t.Errorf("got %+v", s.Manifest)
	}
	worker, web := s.Services[0], s.Services[1]
	if worker.Rollback != model.RollbackNever || web.Rollback != model.RollbackAlways {
		t.Errorf("the rollback rules are %q and %q", worker.Rollback, web.Rollback)
	}
	if packed, err := Parse(s.Format()); err != nil || !reflect.DeepEqual(packed, s.Manifest) {
		t.Errorf("the packed form reads as %+v, %v", packed, err)
	}
}

func TestMigrations_Refusals(t *testing.T) {
	const good = "  - {name: a, phase: expand, run: x, check: y}\n"
	for item, want := range map[string]string{
		"{name: b, phase: later, run: x}":                        `line 10, field "phase": "later" is not a phase`,
		"{name: b, phase: task, run: x}":                         `line 10, field "phase": "task" is not a phase`,
		"{name: b, phase: offline, undo: cat $THESEUS_BACKUP/x}": `line 10, field "undo": it names $THESEUS_BACKUP, but worker has no`,
		"{name: b, phase: offline, undo: $THESEUS_NEW/bin/x}":    `line 10, field "undo": /bin/x is not among the files`,
		"{name: b, phase: migrate, run: x, undo: y}":             `line 10, field "undo": only the phase offline has undo`,
		"{name: a, phase: migrate, run: x, check: y}":            `line 10, field "name": two migrations are called a`,
		"{name: verify, phase: migrate, run: x}":                 `line 10, field "name": verify is the name of a job`,
		"{name: ../b, phase: migrate, run: x}":                   `line 10, field "name": "../b" is not`,
		"{name: b, phase: migrate}":                              `line 10, field "run": it is missing`,
		"{name: b, phase: migrate, run: x, deadline: -1s}":       `line 10, field "deadline": "-1s" is not a duration`,
		"{name: b, phase: migrate, run: x, stall: 1m}":           `line 10, field "stall": a migration has no such field`,
		"{name: b, phase: migrate, run: $THESEUS_NEW/bin/x}":     `line 10, field "run": /bin/x is not among the files`,
		"{name: b, phase: migrate, run: x}":                      `line 10, field "check": it is missing, so b would run in every`,
		"{name: b, phase: offline}":                              `line 10, field "check": it is missing`,
		"b":                                                      `line 10, field "migrations": expected the fields of a migration`,
	} {
		_, err := ParseSource([]byte(twoServices+good+"  - "+item), "")
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", item, err, want)
		}
	}
}

func TestMigrations_OfflineNeedsUnitAndRule(t *testing.T) {
	const offline = "  - {name: a, phase: offline, run: x}\n"
	for change, want := range map[[2]string]string{
		{"unit: web", "stop: x, start: y"}:          `line 9, field "phase": offline needs systemd to keep web stopped`,
		{"rollback: never", "rollback: until-last"}: `line 9, field "phase": offline starts all instances together`,
	} {
		_, err := ParseSource([]byte(strings.Replace(twoServices, change[0], change[1], 1)+offline), "")
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", change[1], err, want)
		}
	}
}
