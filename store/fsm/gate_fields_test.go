package fsm

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

// fieldLevelsFile lists the released fields that are younger than the field or command around them, each with
// the protocol level of the first release that has it. The tests take their truth from it, not from the tags.
const fieldLevelsFile = "testdata/field-levels.txt"

// history knows which protocol level has introduced a path of formsFile.
type history struct {
	released map[string]bool
	levels   map[string]int // of the commands, and of the fields in fieldLevelsFile
}

func readHistory(t *testing.T) history {
	t.Helper()
	h := history{released: map[string]bool{}, levels: map[string]int{}}
	for _, file := range []string{formsFile, fieldLevelsFile} {
		raw, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(raw)) {
			words := strings.Fields(line)
			h.released[words[0]] = true
			if level, err := strconv.Atoi(words[len(words)-1]); err == nil {
				h.levels[words[0]] = level
			}
		}
	}
	return h
}

// level returns the first protocol level that can decode a path. An unreleased path has this build's level.
func (h history) level(path string) int {
	if !h.released[path] {
		return Level
	}
	if level, listed := h.levels[path]; listed {
		return level
	}
	return h.level(parentPath(path))
}

func parentPath(path string) string { return path[:strings.LastIndexByte(path, '/')] }

// freezeFieldLevels adds the unreleased fields to fieldLevelsFile. It must run before formsFile is frozen.
func freezeFieldLevels(t *testing.T) {
	t.Helper()
	h := readHistory(t)
	var lines []string
	for _, f := range commandFields() {
		if level := h.level(f.path); level > h.level(parentPath(f.path)) {
			lines = append(lines, fmt.Sprintln(f.path, level))
		}
	}
	slices.Sort(lines)
	if err := os.WriteFile(fieldLevelsFile, []byte(strings.Join(lines, "")), 0o644); err != nil {
		t.Fatal(err)
	}
}

// commandField is one place in the body of a command.
type commandField struct {
	op   Op
	path string // as in formsFile
	name string // in Go, such as model.Options.Soak
	typ  reflect.Type

	before, after string // the JSON around the field's value in a body that has no other field
}

// commandFields returns every field of every command, at any depth.
func commandFields() (all []commandField) {
	table := ops()
	for _, name := range slices.Sorted(maps.Keys(table)) {
		body := commandField{op: name, path: "command:" + string(name)}
		all = append(all, body.fieldsIn(reflect.TypeOf(table[name].sample))...)
	}
	return all
}

func (f commandField) within(before, after string) commandField {
	f.before += before
	f.after = after + f.after
	return f
}

func (f commandField) fieldsIn(t reflect.Type) (all []commandField) {
	switch t.Kind() {
	case reflect.Pointer:
		return f.fieldsIn(t.Elem())
	case reflect.Slice, reflect.Array:
		return f.within("[", "]").fieldsIn(t.Elem())
	case reflect.Map:
		return f.within(`{"1":`, "}").fieldsIn(t.Elem())
	case reflect.Struct:
		for field := range t.Fields() {
			key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			switch {
			case field.Anonymous:
				all = append(all, f.fieldsIn(field.Type)...)
				continue
			case key == "-":
				continue
			case key == "":
				key = field.Name
			}
			inner := f.within(`{"`+key+`":`, "}")
			inner.path += "/" + key
			inner.name = t.String() + "." + field.Name
			inner.typ = field.Type
			all = append(all, inner)
			all = append(all, inner.fieldsIn(field.Type)...)
		}
	}
	return all
}

// value returns JSON that sets the field, and that no rule on values refuses at the field's level.
func (f commandField) value() string {
	switch f.name {
	case "model.Options.More", "model.PatchOptions.More":
		return `{"` + model.OptionHealthWait + `":"1m"}`
	case "fsm.Convert.Name": // this build knows no conversion
		return `""`
	case "fsm.Act.Op", "fsm.Audit.Op", "fsm.JobWrite.Op": // bodyWith carries a command
		return `"` + string(OpParamSet) + `"`
	}
	return someValue(f.typ)
}

func someValue(t reflect.Type) string {
	switch t {
	case reflect.TypeFor[json.RawMessage]():
		return "{}"
	case reflect.TypeFor[[]byte]():
		return `"eA=="`
	}
	switch t.Kind() {
	case reflect.Pointer:
		return someValue(t.Elem())
	case reflect.Slice, reflect.Array:
		return "[" + someValue(t.Elem()) + "]"
	case reflect.Map:
		return `{"1":` + someValue(t.Elem()) + "}"
	case reflect.Struct:
		return "{}"
	case reflect.String:
		return `"x"`
	case reflect.Bool:
		return "true"
	}
	return "1"
}

// bodyWith returns a body that has only this field. A carrier also gets a command to carry.
func (f commandField) bodyWith(value string) json.RawMessage {
	body := f.before + value + f.after
	if _, carries := gates()[f.op].sample.(carrier); carries {
		body = strings.TrimSuffix(body, "}") + `,"op":"` + string(OpParamSet) + `","body":{}}`
	}
	return json.RawMessage(body)
}

// opensAt returns the lowest protocol level whose gate passes a command. Every higher level must pass it too.
func opensAt(t *testing.T, c Command) int {
	t.Helper()
	table, data := Table{rows: gates()}, c.Encode()
	opens := Level + 1
	for level := Level; level >= FirstLevel; level-- {
		switch err := table.Gate(data, model.Cluster{Version: "1.0.0", Level: level}); {
		case err == nil && opens == level+1:
			opens = level
		case err == nil:
			t.Fatalf("%s %s passes at level %d, but not at the next", c.Op, c.Body, level)
		case !errors.Is(err, ErrGate):
			t.Fatalf("%s %s at level %d: %v", c.Op, c.Body, level, err)
		}
	}
	return opens
}

func wantOpenAt(t *testing.T, level int, commands ...Command) {
	t.Helper()
	for _, c := range commands {
		if got := opensAt(t, c); got != level {
			t.Errorf("%s %s passes from level %d, want %d", c.Op, c.Body, got, level)
		}
	}
}

// An older member stops at a field that it does not know. A field must pass the gate from the level of the
// first release that has it, and at no lower level.
func TestGate_EachFieldAlone(t *testing.T) {
	h := readHistory(t)
	for _, f := range commandFields() {
		want := h.level(f.path)
		body := f.bodyWith(f.value())
		if got := opensAt(t, New(f.op, body)); got != want {
			t.Errorf(`%s passes from level %d: %s needs the tag level:"%d"`, f.path, got, f.name, want)
			continue
		}

		// The body as a proposer writes it, with the fields that are never omitted.
		decoded, err := gates()[f.op].read(body)
		if err != nil {
			t.Fatal(err)
		}
		if got := opensAt(t, New(f.op, decoded)); got > want {
			t.Errorf("%s of level %d is written with a field of level %d: omit that one while it is empty",
				f.path, want, got)
		}
	}
}

// An older member rejects the key, whatever its value.
func TestGate_EachFieldNull(t *testing.T) {
	h := readHistory(t)
	for _, f := range commandFields() {
		if _, later := h.levels[f.path]; !later && h.released[f.path] {
			continue
		}
		if got, want := opensAt(t, New(f.op, f.bodyWith("null"))), h.level(f.path); got != want {
			t.Errorf("%s passes as null from level %d, want %d", f.path, got, want)
		}
	}
}

func TestGate_EachFieldCarried(t *testing.T) {
	h := readHistory(t)
	operators, jobs := audited(), dataOps()
	for _, f := range commandFields() {
		body := f.bodyWith(f.value())
		var carriers []Command
		if _, is := operators[f.op]; is {
			carriers = append(carriers, New(OpAct, Act{Op: f.op, Body: body}), New(OpAudit, Audit{Op: f.op, Body: body}))
		}
		if _, is := jobs[f.op]; is {
			carriers = append(carriers, New(OpJobWrite, JobWrite{Op: f.op, Body: body}))
		}
		for _, c := range carriers {
			want := max(h.level(f.path), h.level("command:"+string(c.Op)))
			if got := opensAt(t, c); got != want {
				t.Errorf("%s in %s passes from level %d, want %d", f.path, c.Op, got, want)
			}
		}
	}
}
