package option_test

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
)

// released has the levels of the options of all releases. They never change.
var released = map[int]string{
	0:  "at await backup deadline exclude force hold holdAfter ignore mode onFailure probation throttle window",
	4:  "soak",
	5:  "stall",
	7:  "healthWait maxUnavailable",
	9:  "apart bake first on parallel",
	11: "requireApproval",
}

func TestTable_Levels(t *testing.T) {
	names := map[int][]string{}
	for _, o := range option.Table {
		if o.Level > fsm.Level {
			t.Errorf("%s: this build has only level %d", o.Name, fsm.Level)
		}
		if !o.SentInMore() {
			names[o.Level] = append(names[o.Level], o.Name)
		}
	}
	for level := range 12 {
		slices.Sort(names[level])
		if got := strings.Join(names[level], " "); got != released[level] {
			t.Errorf("level %d has %q, and was released with %q: give a new option Level: %d",
				level, got, released[level], fsm.Level)
		}
	}
}

func TestGate_ReleasedLevels(t *testing.T) {
	for needs, names := range released {
		for name := range strings.FieldsSeq(names) {
			for level := fsm.FirstLevel; level <= fsm.Level; level++ {
				err := fsm.GateOption(name, model.Cluster{Level: level})
				if allowed := needs >= 7 && level >= needs; allowed != (err == nil) {
					t.Errorf("%s in More at level %d: %v", name, level, err)
				}
			}
		}
	}
}

func TestTable_RowsAreComplete(t *testing.T) {
	for _, o := range option.Table {
		if o.Flag == "" || o.Type == "" || o.Group == "" || o.Help == "" {
			t.Errorf("%s needs a Flag, a Type, a Group and a Help", o.Name)
		}
		if o.Type == option.Duration && o.Most == 0 {
			t.Errorf("%s needs a Most", o.Name)
		}
		if o.Type == option.Choice && len(o.Choices) < 2 {
			t.Errorf("%s needs Choices", o.Name)
		}
	}
}

func TestRefusal_ByKind(t *testing.T) {
	service := []model.ServiceBuild{{Name: "web"}}
	const ofHosts = "parallel apart first bake requireApproval"
	for _, c := range []struct {
		archive model.Archive
		refused string
	}{
		{model.Archive{}, "on " + ofHosts + " healthWait"},
		{model.Archive{Service: "web", Services: service}, ofHosts},
		{model.Archive{Service: "web", Services: service, Restart: true}, ofHosts},
		{model.Archive{Hosts: &model.HostRun{Patch: true}}, "maxUnavailable"},
		{model.Archive{Hosts: &model.HostRun{Patch: true, Undo: true}}, "requireApproval maxUnavailable"},
		{model.Archive{Hosts: &model.HostRun{}}, "requireApproval maxUnavailable"},
	} {
		noun := kind.Noun(&model.Upgrade{Archive: c.archive})
		var refused []string
		for _, o := range option.Table {
			if why, _ := o.Refusal(noun); why != "" && !o.SentInMore() {
				refused = append(refused, o.Name)
			}
		}
		if got := strings.Join(refused, " "); got != c.refused {
			t.Errorf("%s refuses %q, want %q", noun, got, c.refused)
		}
	}
}

// A field without a row would be dropped in silence.
func TestTable_CoversEveryField(t *testing.T) {
	for _, holder := range []reflect.Type{
		reflect.TypeFor[client.RunOptions](), reflect.TypeFor[control.StartBody](), reflect.TypeFor[model.PatchOptions](),
	} {
		for field := range holder.Fields() {
			o := option.Named(strings.ToLower(field.Name[:1]) + field.Name[1:])
			if field.Name == "More" || field.Name == "NoBackup" {
				continue
			}
			if o.Name == "" || o.SentInMore() {
				t.Errorf("%s has the field %s: remove it, and add a row to runoption.Table", holder, field.Name)
			}
		}
	}
}

// addLaterOptions adds rows as a later release would, and returns values for them.
func addLaterOptions(t *testing.T) map[string]string {
	table := option.Table
	t.Cleanup(func() { option.Table = table })
	option.Table = slices.Concat(table, []option.Option{
		{Name: "aTime", Flag: "a-time", Type: option.Duration, Most: 24 * time.Hour, Level: 12},
		{Name: "aSwitch", Flag: "a-switch", Type: option.Switch, Level: 12},
		{Name: "aList", Flag: "a-list", Type: option.List, Level: 12},
	})
	return map[string]string{"aTime": "1h", "aSwitch": "true", "aList": "a,b"}
}

func TestLaterOption_NeedsNoField(t *testing.T) {
	more := addLaterOptions(t)
	var schedule model.PatchOptions
	option.Of(&client.RunOptions{More: more, On: "n1"}).Fill(&schedule)
	const flags = "--a-list a,b --a-switch --a-time 1h --on n1"
	if got := patch.ScheduleFlags(model.PatchSchedule{Options: &schedule}); got != flags {
		t.Errorf("the schedule has %s", got)
	}
	body, _ := json.Marshal(schedule)
	request, err := control.ParseStart(body, time.Now())
	more["on"] = "n1"
	if err != nil || !maps.Equal(request.Options.More, more) {
		t.Errorf("%s: the run records %v, %v", body, request.Options.More, err)
	}
}

func TestLaterOption_Refusals(t *testing.T) {
	addLaterOptions(t)
	for more, want := range map[string]string{
		`{"aTime":"2d"}`:    `run option aTime: "2d" is not a time from 0s to 1 day`,
		`{"aSwitch":"yes"}`: `run option aSwitch: "yes" is not valid: write true`,
		`{"aList":""}`:      "run option aList: it is empty",
		`{"speed":"1"}`:     `unknown field "speed" in more`,
		`{"first":"n1"}`:    `unknown field "first" in more`, // a schedule's guards read only the field
	} {
		_, err := control.ParseStart([]byte(`{"more":`+more+`}`), time.Now())
		if model.KindOf(err) != model.Malformed || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", more, err, want)
		}
	}
}
