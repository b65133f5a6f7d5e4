package table

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"go.yaml.in/yaml/v3"
)

// Rows writes rows of columns; a tab is between two columns.
type Rows func(w io.Writer, raw json.RawMessage) error

func writeJSON(w io.Writer, raw json.RawMessage) error {
	var b bytes.Buffer
	if err := json.Indent(&b, bytes.TrimSpace(raw), "", "  "); err != nil {
		return fmt.Errorf("write as json: %w", err)
	}
	b.WriteByte('\n')
	_, err := w.Write(b.Bytes())
	return err
}

// writeYAML converts from JSON, to keep the API's field names.
func writeYAML(w io.Writer, raw json.RawMessage) error {
	v, err := Decode[any](raw)
	if err != nil {
		return err
	}
	e := yaml.NewEncoder(w)
	e.SetIndent(2)
	if err := e.Encode(numbers(v)); err != nil {
		return fmt.Errorf("write as yaml: %w", err)
	}
	return e.Close()
}

// numbers turns every json.Number into a number: YAML would quote it.
func numbers(v any) any {
	switch v := v.(type) {
	case json.Number:
		if !strings.ContainsAny(v.String(), "eE") { // a float64 would lose digits
			return &yaml.Node{Kind: yaml.ScalarNode, Value: v.String()}
		}
		if f, err := v.Float64(); err == nil {
			return f
		}
	case []any:
		for i := range v {
			v[i] = numbers(v[i])
		}
	case map[string]any:
		for k := range v {
			v[k] = numbers(v[k])
		}
	}
	return v
}

// Formats returns the formats that Write supports.
func Formats() []string { return []string{"json", "yaml", "table", "wide", "name"} }

// padding is the space between two columns.
const padding = 2

// Render collects a table that needs no response. format is "table" or "wide".
func Render(out *strings.Builder, format string, columns int, write func(io.Writer)) {
	w := newSheet(out, format, columns)
	write(w)
	_ = w.Flush() // a strings.Builder does not fail
}

func newSheet(out io.Writer, format string, columns int) *sheet {
	return &sheet{Writer: tabwriter.NewWriter(out, 0, 0, padding, ' ', 0), wide: format == "wide", columns: columns}
}

// Write prints raw in one of Formats. Tables wrap prose at the given width.
func Write(out io.Writer, raw json.RawMessage, format string, columns int, t Rows) error {
	switch format {
	case "table", "wide":
		w := newSheet(out, format, columns)
		return errors.Join(t(w, raw), w.Flush())
	case "yaml":
		return writeYAML(out, raw)
	case "name":
		return writeNames(out, raw)
	}
	return writeJSON(out, raw)
}
