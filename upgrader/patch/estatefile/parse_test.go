package estatefile

import (
	"io/fs"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/option"
)

func parse(text string) (*File, error) {
	return Parse([]byte(text), func(name string) ([]byte, error) {
		content, exists := map[string]string{"ops.url": "https://ops.invalid/hush \nmore\n", "empty": "\n"}[name]
		if !exists {
			return nil, fs.ErrNotExist
		}
		return []byte(content), nil
	})
}

func mustParse(t *testing.T, text string) *File {
	t.Helper()
	f, err := parse(text)
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return f
}

func manual(t testing.TB) (page, example string) {
	raw, err := os.ReadFile("../../../docs/estate-file.md")
	if err != nil {
		t.Fatal(err)
	}
	_, example, _ = strings.Cut(string(raw), "```yaml\n")
	example, _, _ = strings.Cut(example, "```")
	return string(raw), example
}

func TestParse_Mistakes(t *testing.T) {
	const schedule = "schedules:\n- window: 2am-5am\n  "
	for text, want := range map[string]string{
		"":                 "it is empty",
		"---\n# nothing\n": "it is empty",
		"blackouts:\n- name: a\n  until: 1/2/2030":         `line 3: until: "1/2/2030"`,
		"blackouts: [{name: a, from: now}]":                "depends on when the file is applied",
		"alerts:\n- name:\u00a0a\n  query: up":             "line 2: it has a no-break space",
		"{}":                                               "it is empty",
		"labels:\n":                                        "it is empty",
		"\nshedules: []":                                   `line 2: unknown key "shedules": did you mean schedules?`,
		schedule + "requireApproval: true":                 "did you mean require-approval?",
		schedule + "approval: true":                        "did you mean require-approval?",
		schedule + "bake: 3\n  await: 4":                   "\nline 4: await:",
		"alerts: [{name: a, query: }]":                     "query: it has no value, and is required",
		schedule + "bake: 3":                               `line 3: bake: "3" is not a duration`,
		schedule + "first:":                                "line 3: first: it has no value",
		schedule + "window: 3am-5am":                       "line 3: window: it is already set in line 2",
		schedule + "security: maybe":                       "line 3: security:",
		schedule + "on: {env: staging}":                    "line 3: on: expected one text",
		schedule + "\n- window: 3am-5am":                   "line 4: schedules: the entry in line 2 has the same name",
		"schedules:\n  weekly: {}":                         "line 1: schedules: expected a list",
		"blackouts:\n- name: a\n- name: b":                 "until: add it\nline 3: blackouts: this entry lacks",
		"labels:\n\tn1: {}":                                "line 2",
		"labels:\n  n1: {env: a b}":                        "line 2: env:",
		"labels: {}\n---\nalerts: []":                      "line 2: a second YAML document",
		"withheld:\n- reason: !very bad":                   "line 2: YAML anchors and tags",
		"receivers: [{name: a, url-file: typo}]":           "does not exist",
		"receivers: [{name: a, url-file: empty}]":          "empty is empty",
		"receivers: [{name: a, url: 'https://hush'}]":      "did you mean url-file?",
		"receivers: [{name: a, url-file: 'https://hush'}]": "the secret itself",
		"receivers: [{name: a, events: member.dwn}]":       "did you mean member.down?",
	} {
		if _, err := parse(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

const texts = `labels: {no: {on: off, rack: 010, x: null}}
withheld: [{package: db, version: 1.10, reason: "a: #b"}]
blackouts: [{name: 1e3, on: no, until: 2030-01-02}]`

func TestParse_ValuesStayText(t *testing.T) {
	want := model.Setup{Labels: map[string]model.Labels{"no": {"on": "off", "rack": "010", "x": "null"}},
		Withheld:  []model.WithholdRequest{{Package: "db", Version: "1.10", Reason: "a: #b"}},
		Blackouts: []model.Blackout{{Name: "1e3", On: "no", Until: "2030-01-02"}}}
	if got := mustParse(t, texts).Setup; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}

func TestParse_Secrets(t *testing.T) {
	f := mustParse(t, "receivers: [{url-file: ops.url, secret-file: secrets/receiver-a.key, name: a}]")
	if r := f.Setup.Receivers[0]; r.URL != "https://ops.invalid/hush" || r.Secret != "" || len(f.Missing) != 1 {
		t.Errorf("got %+v; missing: %q", r, f.Missing)
	}
}

func TestFormat_RoundTrip(t *testing.T) {
	_, example := manual(t)
	want := mustParse(t, example).Setup
	text, err := Format(want)
	if err != nil || !reflect.DeepEqual(mustParse(t, string(text)).Setup, want) {
		t.Errorf("%v\n%s", err, text)
	}
}

// An option without a key would be lost by an export and an apply.
func TestScheduleKeys_CoverEveryField(t *testing.T) {
	page, _ := manual(t)
	fields := reflect.TypeFor[model.PatchSchedule]().NumField() - 1 // Options
	fields += reflect.TypeFor[model.PatchOptions]().NumField() - 1  // More
	for _, k := range scheduleKeys(&model.PatchSchedule{}) {
		i := slices.IndexFunc(option.Table, func(o option.Option) bool { return o.Flag == k.name })
		if i < 0 && !strings.Contains(page, "`"+k.name+"`") { // the table of run options is generated
			t.Errorf("the manual lacks the key %s", k.name)
		}
		if i < 0 || !option.Table[i].SentInMore() {
			fields--
		}
	}
	if fields != 0 {
		t.Errorf("a schedule has %d more fields than keys", fields)
	}
}

func TestScheduleKeys_EveryOptionSurvivesExport(t *testing.T) {
	samples := map[option.Type][]string{option.Switch: {"true"}, option.Number: {"2"}, option.Count: {"25%"},
		option.Duration: {"90s"}, option.List: {"a", "b"}}
	for _, o := range option.Table {
		if !o.Scheduled() {
			continue
		}
		want := option.Values{o.Name: samples[o.Type]}
		if samples[o.Type] == nil {
			want[o.Name] = []string{"word"}
		}
		schedule := model.PatchSchedule{Window: "Sun 02:00-05:00 UTC", Options: &model.PatchOptions{}}
		want.Fill(schedule.Options)
		text, err := Format(model.Setup{Schedules: []model.PatchSchedule{schedule}})
		if err != nil {
			t.Fatal(err)
		}
		if got := option.Of(mustParse(t, string(text)).Setup.Schedules[0].Options); !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, want %v, from\n%s", got, want, text)
		}
	}
}

func FuzzEstateFile(f *testing.F) {
	_, example := manual(f)
	f.Add(example)
	f.Add(texts)
	f.Fuzz(func(t *testing.T, text string) {
		file, err := parse(text)
		if err != nil {
			return
		}
		if _, err := Format(file.Setup); err != nil {
			t.Error(err)
		}
	})
}
