package table

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode"
)

// Decode reads an answer of the API; numbers stay as they were written.
func Decode[V any](raw json.RawMessage) (v V, err error) {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		return v, fmt.Errorf("read the answer: %w", err)
	}
	return v, nil
}

// Fields is the table of one object: a line per field, in the order of names.
func Fields(w io.Writer, raw json.RawMessage) error {
	object, err := Decode[map[string]json.RawMessage](raw)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		Row(w, name, cell(object[name]))
	}
	return nil
}

// Record is the table of an object whose fields are named by the API, in whichever way it is
// written there: ha_is_active, ReadOnly and final-state are ha is active, read only and final state.
func Record(w io.Writer, raw json.RawMessage) error {
	object, err := Decode[map[string]json.RawMessage](raw)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		Row(w, spoken(name), plainly(object[name]))
	}
	return nil
}

// plainly is a value as a table of ours has it.
func plainly(raw json.RawMessage) string {
	var yes bool
	var list []string
	switch {
	case string(raw) == "null":
		return ""
	case json.Unmarshal(raw, &yes) == nil:
		return Yes(yes)
	case json.Unmarshal(raw, &list) == nil:
		return strings.Join(list, ", ")
	}
	return cell(raw)
}

// spoken is the name of a field as words.
func spoken(name string) string {
	var b strings.Builder
	lower := false // the letter before was small
	for _, r := range name {
		if lower && unicode.IsUpper(r) || r == '_' || r == '-' {
			b.WriteByte(' ')
		}
		if r != '_' && r != '-' {
			b.WriteRune(unicode.ToLower(r))
		}
		lower = unicode.IsLower(r)
	}
	return b.String()
}

// Value is the table of one value alone.
func Value(w io.Writer, raw json.RawMessage) error {
	Row(w, cell(raw))
	return nil
}

// cell is a JSON value on one line: text bare, all else as JSON.
func cell(raw json.RawMessage) string {
	var text string
	if json.Unmarshal(raw, &text) == nil {
		return text
	}
	var b bytes.Buffer
	if err := json.Compact(&b, raw); err != nil {
		return string(raw)
	}
	return b.String()
}

// separators keeps the parts of a cell apart where Printable would drop the character between them.
var separators = strings.NewReplacer("\t", " ", "\r", `\r`, "\v", `\v`, "\f", `\f`, "\x00", `\0`, "\u0085", `\u0085`)

// Row writes one line of a table.
func Row(w io.Writer, cells ...string) {
	if s, is := w.(*sheet); is {
		cells = s.keep(cells)
	}
	for i := range cells {
		cells[i] = Printable(separators.Replace(strings.TrimRight(cells[i], "\r\n")))
	}
	fmt.Fprintln(w, strings.Join(cells, "\t"))
}

func writeNames(w io.Writer, raw json.RawMessage) error {
	names, err := Names(raw)
	for _, name := range names {
		fmt.Fprintln(w, Printable(name))
	}
	return err
}

// ErrNoNames is the error of Names for an answer whose objects have no names.
var ErrNoNames = errors.New("write names: there are none in this; use -o json or table")

// Names are what the objects of an answer are called in commands: those of a list, of the
// list in an object that has no name, or of the one object.
func Names(raw json.RawMessage) (names []string, err error) {
	for _, one := range listed(raw) {
		name := nameOf(one)
		if name == "" {
			return nil, ErrNoNames
		}
		names = append(names, name)
	}
	return names, nil
}

func listed(raw json.RawMessage) (all []json.RawMessage) {
	if json.Unmarshal(raw, &all) == nil {
		return all
	}
	var object map[string]json.RawMessage
	if nameOf(raw) != "" || json.Unmarshal(raw, &object) != nil {
		return []json.RawMessage{raw}
	}
	lists := 0
	for _, field := range object {
		var list []json.RawMessage
		if json.Unmarshal(field, &list) != nil {
			continue
		}
		if lists++; len(list) > 0 && nameOf(list[0]) != "" {
			return list
		}
	}
	if lists == 0 {
		return []json.RawMessage{raw}
	}
	return nil
}

func nameOf(raw json.RawMessage) string {
	var name string
	var object map[string]json.RawMessage
	if json.Unmarshal(raw, &object) != nil {
		json.Unmarshal(raw, &name) // a value that is no text has no name
		return name
	}
	for _, key := range []string{"Name", "name", "ID", "id"} {
		if json.Unmarshal(object[key], &name) == nil && name != "" {
			return name
		}
	}
	return ""
}

// Text writes a text beside its name, a row for each line; without a text nothing.
func Text(w io.Writer, name, text string) {
	for line := range strings.Lines(text) {
		Row(w, name, strings.TrimRight(line, "\n"))
		name = ""
	}
}
