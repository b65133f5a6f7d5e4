package option_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model/option"
)

// These tests keep the files that cannot read the table in step with it.

var update = flag.Bool("update", false, "write the table of docs/reference/runs.md")

func read(t *testing.T, path string) string {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}

func TestReference(t *testing.T) {
	const path = "../../docs/reference/runs.md"
	table := "| flag | in the API | value | for | in a schedule | protocol level |\n|---|---|---|---|---|---|\n"
	for _, o := range option.Table {
		name, scheduled, level := o.Name, "no", "any"
		if o.SentInMore() {
			name = "more." + name
		}
		if o.Scheduled() {
			scheduled = "yes"
		}
		if o.Level > 0 {
			level = fmt.Sprint(o.Level)
		}
		table += fmt.Sprintf("| `--%s` | `%s` | %s | %s | %s | %s |\n",
			o.Flag, name, describeValue(o), cmp.Or(o.Kinds.Words, "all runs"), scheduled, level)
	}
	page := read(t, path)
	want := regexp.MustCompile(`(?m)^\| flag \| in the API .*\n(\|.*\n)*`).ReplaceAllLiteralString(page, table)
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if !strings.Contains(page, table) {
		t.Errorf("%s is out of date: run go test ./model/option -update", path)
	}
}

func describeValue(o option.Option) string {
	switch o.Type {
	case option.Duration:
		return fmt.Sprintf("%s to %gd", timetext.Span(o.Least), o.Most.Hours()/24)
	case option.Choice:
		return "`" + strings.Join(o.Choices, "` or `") + "`"
	case option.Waiver:
		return "switch; in the API `none`"
	case option.Count:
		return "number or percentage"
	case option.Selector:
		return "names or labels"
	}
	return string(o.Type)
}

// The schemas list the options that have a field. The others are texts in more.
func TestOpenAPI(t *testing.T) {
	doc, err := openapi3.NewLoader().LoadFromFile("../../api/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	run := doc.Components.Schemas["RunOptions"].Value.Properties
	schedule := doc.Components.Schemas["PatchSchedule"].Value.Properties["options"].Value.Properties
	types := map[option.Type]string{option.Switch: "boolean", option.Number: "integer", option.List: "array"}
	take := func(schema string, properties openapi3.Schemas, name, want string) {
		if p := properties[name]; p == nil || !p.Value.Type.Is(want) {
			t.Errorf("api/openapi.yaml: the schema %s needs %s: {type: %s}", schema, name, want)
		}
		delete(properties, name)
	}
	for _, o := range option.Table {
		if o.SentInMore() {
			continue
		}
		if p := run[o.Name]; p != nil && o.Default != 0 && p.Value.Default != timetext.Span(o.Default) {
			t.Errorf("api/openapi.yaml: %s needs default: %s", o.Name, timetext.Span(o.Default))
		}
		take("RunOptions", run, o.Name, cmp.Or(types[o.Type], "string"))
		if o.Scheduled() {
			take("PatchSchedule", schedule, o.Name, cmp.Or(types[o.Type], "string"))
		}
	}
	for schema, properties := range map[string]openapi3.Schemas{"RunOptions": run, "PatchSchedule": schedule} {
		take(schema, properties, "more", "object")
		for name := range properties {
			t.Errorf("api/openapi.yaml: remove %s from %s: a request has no such field", name, schema)
		}
	}
}

// The dashboard's forms offer the options of a patch that have a field. It shows the others by name, and keeps them.
func TestDashboard(t *testing.T) {
	const path = "../../api/page/assets/options.js"
	_, script, _ := strings.Cut(read(t, path), "export const options = {\n")
	script, _, _ = strings.Cut(script, "\n};")
	entries := map[string]string{}
	for line := range strings.Lines(script) {
		name, entry, _ := strings.Cut(strings.TrimSpace(line), ":")
		entries[name] = entry
	}
	for _, o := range option.Table {
		if !o.For(option.Patch) || o.SentInMore() {
			continue
		}
		want := "title: "
		if o.Type == option.Switch || o.Type == option.Number || o.Type == option.List {
			want = fmt.Sprintf("type: %q", o.Type)
		}
		if !strings.Contains(entries[o.Name], want) {
			t.Errorf("%s: options needs an entry %s with %s", path, o.Name, want)
		}
		delete(entries, o.Name)
	}
	for name := range entries {
		t.Errorf("%s: remove %s from options: the request for a patch has no such field", path, name)
	}
}
