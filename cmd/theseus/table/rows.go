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

// Decode decodes an API response, preserving numbers as written.
func Decode[V any](raw json.RawMessage) (v V, err error) {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		return v, fmt.Errorf("read the answer: %w", err)
	}
	return v, nil
}

// Of returns the Rows that decode a response, and pass it to write.
func Of[V any](write func(io.Writer, V)) Rows {
	return func(w io.Writer, raw json.RawMessage) error {
		v, err := Decode[V](raw)
		if err == nil {
			write(w, v)
		}
		return err
	}
}

// Fields renders an object with one line per field, sorted by name.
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

// Record renders an object with its field names as words: ha_is_active, ReadOnly and final-state become "ha
// is active", "read only" and "final state".
func Record(w io.Writer, raw json.RawMessage) error {
	object, err := Decode[map[string]json.RawMessage](raw)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		Row(w, fieldWords(name), formatValue(object[name]))
	}
	return nil
}

// formatValue formats a value for a table.
func formatValue(raw json.RawMessage) string {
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

// fieldWords converts a field name to words.
func fieldWords(name string) string {
	var b strings.Builder
	lower := false // the previous letter was lower case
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

// Value renders a single value.
func Value(w io.Writer, raw json.RawMessage) error {
	Row(w, cell(raw))
	return nil
}

// cell formats a JSON value on one line, with strings unquoted.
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

// separators replaces the separator characters that Printable would drop, so that a cell's parts do not run
// together.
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

// ErrNoNames is returned by Names if the objects in a response have no names.
var ErrNoNames = errors.New("this output has no names: use -o json or table")

// Names returns the names of the objects in a response: a list, a list inside an unnamed object, or a single
// object.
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
		json.Unmarshal(raw, &name) // if the value is not a string, name stays empty
		return name
	}
	for _, key := range []string{"Name", "name", "ID", "id"} {
		if json.Unmarshal(object[key], &name) == nil && name != "" {
			return name
		}
	}
	return ""
}

// Text writes a named text with one row per line, or nothing if it is empty.
func Text(w io.Writer, name, text string) {
	for line := range strings.Lines(text) {
		Row(w, name, strings.TrimRight(line, "\n"))
		name = ""
	}
}
