package manifest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// field is a key of a YAML mapping with its value.
type field struct {
	name  string
	line  int
	value *yaml.Node
}

// textField returns a field that is not in the file.
func textField(name, text string) field {
	return field{name, 1, &yaml.Node{Kind: yaml.ScalarNode, Value: text}}
}

func (f field) errorf(format string, args ...any) error {
	return fmt.Errorf("line %d, field %q: %s", f.line, f.name, fmt.Sprintf(format, args...))
}

// empty reports whether the field has no value.
func (f field) empty() bool {
	return f.value.Kind == yaml.ScalarNode && (f.value.Tag == "!!null" || strings.TrimSpace(f.value.Value) == "")
}

// text returns the value as it is written, so that 15.20 does not become the number 15.2.
func (f field) text() (string, error) {
	switch {
	case f.value.Kind != yaml.ScalarNode:
		return "", f.errorf("expected a string: put the value in quotes if it begins with [ or {")
	case f.empty():
		return "", f.errorf("it has no value: give one, or leave the field out")
	case strings.ContainsRune(f.value.Value, 0):
		return "", f.errorf("it contains a NUL character: remove that")
	}
	return f.value.Value, nil
}

// items returns the values of a list as fields of the same name. A single value is a list of one.
func (f field) items() []field {
	if f.value.Kind != yaml.SequenceNode {
		return []field{f}
	}
	var items []field
	for _, item := range f.value.Content {
		items = append(items, field{f.name, item.Line, item})
	}
	return items
}

// fieldsOf returns the fields of a mapping in their order.
func fieldsOf(mapping *yaml.Node) ([]field, error) {
	var fields []field
	lines := map[string]int{}
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		f := field{mapping.Content[i].Value, mapping.Content[i].Line, mapping.Content[i+1]}
		if first, twice := lines[f.name]; twice {
			return nil, f.errorf("it is already set in line %d: keep one", first)
		}
		lines[f.name] = f.line
		fields = append(fields, f)
	}
	return fields, nil
}

// document parses a YAML text and returns its top-level mapping.
func document(text []byte) (*yaml.Node, error) {
	var doc, more yaml.Node
	d := yaml.NewDecoder(bytes.NewReader(text))
	if err := d.Decode(&doc); err != nil && !errors.Is(err, io.EOF) {
		return nil, SyntaxError(text, err)
	}
	if len(doc.Content) != 1 || doc.Content[0].Kind != yaml.MappingNode {
		return nil, errors.New("expected fields such as name, version and files: `theseus service init generic` writes an example")
	}
	for {
		err := d.Decode(&more)
		switch {
		case errors.Is(err, io.EOF):
			return doc.Content[0], nil
		case err != nil:
			return nil, SyntaxError(text, err)
		case more.Content[0].Tag != "!!null":
			return nil, fmt.Errorf("line %d: a second YAML document begins: list several services in the services field", more.Line)
		}
	}
}

// pasteArtifact matches artifacts of pasting from a web page or chat: code fences and no-break spaces.
var pasteArtifact = lazyregexp.New("(?m)^```|^ *([^ #:\n]+:)?\u00a0")

// SyntaxError explains why the YAML parser has refused text.
func SyntaxError(text []byte, err error) error {
	if at := pasteArtifact.FindIndex(text); at != nil {
		line := 1 + bytes.Count(text[:at[0]], []byte("\n"))
		if text[at[0]] == '`' {
			return fmt.Errorf("line %d: a Markdown code fence is not YAML: remove the line", line)
		}
		return fmt.Errorf("line %d: it has a no-break space (U+00A0): replace that with an ordinary space", line)
	}
	return fmt.Errorf(`%s: indent with spaces, and put a value in quotes if it contains ": " or begins with a special character`,
		strings.TrimPrefix(err.Error(), "yaml: "))
}

var lineBreak = lazyregexp.New("\r\n|[\r\n\u0085\u2028\u2029]")

// CheckPlain refuses anchors, aliases and tags. It looks for tags in the text, because the
// parser drops a bare "!", which would invert the command `! grep -q down FILE`.
func CheckPlain(text []byte, root *yaml.Node) error {
	var lines [][]rune
	for _, line := range lineBreak.Split(string(text), -1) {
		lines = append(lines, []rune(line))
	}
	var check func(f field) error
	check = func(f field) error {
		n := f.value
		tagged := n.Line <= len(lines) && n.Column <= len(lines[n.Line-1]) && lines[n.Line-1][n.Column-1] == '!'
		switch {
		case n.Kind == yaml.AliasNode || n.Anchor != "":
			return f.errorf("YAML anchors and aliases are not supported: write the value out, or inherit it from the top level")
		case tagged:
			return f.errorf(`YAML reads a leading "!" as a tag: put the value in quotes`)
		}
		for i, child := range n.Content {
			name := f.name
			if n.Kind == yaml.MappingNode {
				name = n.Content[i&^1].Value
			}
			if err := check(field{name, child.Line, child}); err != nil {
				return err
			}
		}
		return nil
	}
	return check(field{root.Content[0].Value, root.Line, root})
}
