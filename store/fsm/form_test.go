package fsm

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/export"
)

var freeze = flag.Bool("freeze", false, "add this build's commands and fields to "+formsFile+" and "+fieldLevelsFile)

// formsFile lists every released command with its protocol level, and the released fields
// of the commands and of storedRecords.
const formsFile = "testdata/forms.txt"

// storedRecords are the types of records. The next release freezes the fields of one that is added here.
func storedRecords() map[string]reflect.Type {
	return map[string]reflect.Type{
		"act": reflect.TypeFor[actRecord](), "authorities": reflect.TypeFor[model.Authorities](), "backup": reflect.TypeFor[model.Backup](),
		"canary": reflect.TypeFor[model.Canary](), "chain": reflect.TypeFor[chainEnd](), "cluster": reflect.TypeFor[model.Cluster](),
		"conversion": reflect.TypeFor[Converted](), "enrolment": reflect.TypeFor[model.Enrolment](), "invite": reflect.TypeFor[model.JoinToken](),
		"job": reflect.TypeFor[model.Job](), "keys": reflect.TypeFor[model.KeyList](), "member": reflect.TypeFor[model.Member](),
		"outbox": reflect.TypeFor[OutboxRecord](), "profile": reflect.TypeFor[model.Profile](), "receipt": reflect.TypeFor[ReceiptPut](),
		"removal": reflect.TypeFor[model.Removal](), "restore": reflect.TypeFor[restoring](), "staging": reflect.TypeFor[model.Staging](),
		"token": reflect.TypeFor[model.Token](), "upgrade": reflect.TypeFor[model.Upgrade](), "user": reflect.TypeFor[model.User](),
		"scheduled-backups": reflect.TypeFor[ScheduledBackups](), "troubles": reflect.TypeFor[Troubles](),
		"maintenance": reflect.TypeFor[model.Maintenance](), "patch-schedule": reflect.TypeFor[model.PatchScheduleStatus](),
		"withheld": reflect.TypeFor[model.Withheld](), "quota": reflect.TypeFor[spent](), "received": reflect.TypeFor[patch.Received](),
		"evidence": reflect.TypeFor[evidence.Record](), "patch-state": reflect.TypeFor[model.PatchState](),
		"host-proof":        reflect.TypeFor[patch.Proof](),
		"schedule-progress": reflect.TypeFor[ScheduleProgress](), "restore-gap": reflect.TypeFor[model.RestoreGap](),
		"kept-labels": reflect.TypeFor[keptLabels](), "setting": reflect.TypeFor[export.Setting](),

		"alert-server":     reflect.TypeFor[model.AlertServer](),
		"approval":         reflect.TypeFor[patch.Approval](),
		"audit":            reflect.TypeFor[model.Act](),
		"holds":            reflect.TypeFor[lease.HoldRecord](),
		"left-down":        reflect.TypeFor[model.LeftDown](),
		"migration-record": reflect.TypeFor[model.MigrationRecord](),
		"owed-migration":   reflect.TypeFor[model.OwedMigration](),
		"preparation":      reflect.TypeFor[model.Preparation](),
		"run-head":         reflect.TypeFor[runHead](),
		"run-line":         reflect.TypeFor[runLine](),
		"run-updates":      reflect.TypeFor[runUpdates](),
		"service-data":     reflect.TypeFor[model.ServiceData](),
		"service-release":  reflect.TypeFor[model.ServiceRelease](),
	}
}

// form lists the JSON fields of a type and of the types in it, as "path kind", followed by
// "optional" if the field is omitted while it is empty.
func form(path string, t reflect.Type) (all []string) {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return form(path, t.Elem())
	case reflect.Struct:
		for f := range t.Fields() {
			name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
			switch {
			case f.Anonymous:
				all = append(all, form(path, f.Type)...)
				continue
			case name == "-":
				continue
			case name == "":
				name = f.Name
			}
			line := fmt.Sprintf("%s/%s %s", path, name, f.Type.Kind())
			if strings.HasPrefix(options, "omit") {
				line += " optional"
			}
			all = append(append(all, line), form(path+"/"+name, f.Type)...)
		}
	}
	return all
}

func currentForms() (all []string) {
	for name, row := range ops() {
		all = append(all, fmt.Sprintf("command:%s level %d", name, max(row.level, FirstLevel)))
		all = append(all, form("command:"+string(name), reflect.TypeOf(row.sample))...)
	}
	for name, t := range storedRecords() {
		all = append(append(all, "record:"+name+" struct"), form("record:"+name, t)...)
	}
	return all
}

// Commands and records are decoded strictly. A removed field makes stored data unreadable,
// and a new field that is always written stops the members of an older release.
func TestForms_Released(t *testing.T) {
	if *freeze {
		freezeFieldLevels(t)
	}
	raw, err := os.ReadFile(formsFile)
	if err != nil {
		t.Fatal(err)
	}
	released, now := strings.FieldsFunc(string(raw), func(r rune) bool { return r == '\n' }), currentForms()
	if *freeze {
		released = slices.Compact(slices.Sorted(slices.Values(append(released, now...))))
		if err := os.WriteFile(formsFile, []byte(strings.Join(released, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	paths := map[string]bool{}
	for _, line := range released {
		paths[strings.Fields(line)[0]] = true
		if !slices.Contains(now, line) {
			t.Errorf("released, and now removed or changed: %s", line)
		}
	}
	for _, line := range now {
		path := strings.Fields(line)[0]
		end := strings.LastIndexByte(path, '/')
		switch {
		case paths[path]:
		case strings.HasPrefix(path, "record:evidence/"):
			t.Errorf("the CLI of the release before would reject a backup with the new field %s: keep it in another record", line)
		case end >= 0 && paths[path[:end]] && !strings.HasSuffix(line, " optional"):
			t.Errorf("older releases cannot read the new field %s: make it omitempty, and fill it only at a new protocol level", line)
		case end < 0 && strings.HasPrefix(line, "command:") && slices.ContainsFunc(released, sameLevel(line)):
			t.Errorf("older releases do not know %s: give it a new protocol level", line)
		}
	}
}

// sameLevel returns a predicate that matches commands introduced at the same protocol level as the given one.
func sameLevel(command string) func(string) bool {
	_, level, _ := strings.Cut(command, " ")
	return func(line string) bool { return strings.HasSuffix(line, " "+level) }
}
