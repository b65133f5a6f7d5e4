package estatefile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model/manifest"
)

// field is a key with its value, or an item of that key's list.
type field struct {
	name string
	line int
	node *yaml.Node
}

func (f field) errorf(format string, args ...any) error {
	return fmt.Errorf("line %d: %.70s: %w", f.line, f.name, fmt.Errorf(format, args...))
}

// blank reports whether nothing follows the key.
func (f field) blank() bool { return f.node.Tag == "!!null" }

func (f field) empty() bool {
	return f.node.Kind == yaml.ScalarNode && strings.TrimSpace(f.node.Value) == ""
}

// text returns the value as it is written, so that no stays no, and 1.10 stays 1.10.
func (f field) text() (string, error) {
	text := strings.TrimSpace(f.node.Value)
	switch {
	case f.node.Kind != yaml.ScalarNode:
		return "", f.errorf("expected one text: put it in quotes if it begins with [ or {, and write hosts as n1,n2 or env=staging")
	case text == "":
		return "", f.errorf("it has no value: give one, or leave the key out")
	}
	return text, nil
}

func (f field) isList() bool { return f.node.Kind == yaml.SequenceNode }

// items returns the items of a list. Any other value is a list of one.
func (f field) items() (all []field) {
	if !f.isList() {
		return []field{f}
	}
	for _, item := range f.node.Content {
		all = append(all, field{f.name, item.Line, item})
	}
	return all
}

// fields returns the fields of a mapping. If valid is nil, any key is allowed.
func (f field) fields(valid []string) (all []field, err error) {
	if f.node.Kind != yaml.MappingNode {
		return nil, f.errorf(`expected lines of the form "KEY: VALUE": see docs/estate-file.md`)
	}
	lines := map[string]int{}
	for pair := range slices.Chunk(f.node.Content, 2) {
		one := field{pair[0].Value, pair[0].Line, pair[1]}
		if valid != nil && !slices.Contains(valid, one.name) {
			return nil, fmt.Errorf("line %d: %w", one.line, unknown("key", one.name, valid))
		}
		if first, twice := lines[one.name]; twice {
			return nil, one.errorf("it is already set in line %d: keep one", first)
		}
		lines[one.name] = one.line
		all = append(all, one)
	}
	return all, nil
}

func unknown(what, typed string, valid []string) error {
	nearest := natural.Nearest(typed, valid)
	for _, name := range valid {
		if nearest == "" && strings.HasSuffix(name, "-"+typed) {
			nearest = name
		}
	}
	if nearest != "" {
		return fmt.Errorf("unknown %s %.70q: did you mean %s?", what, typed, nearest)
	}
	return fmt.Errorf("unknown %s %.70q: expected one of %s", what, typed, strings.Join(valid, ", "))
}

// document returns the only document in text.
func document(text []byte) (*yaml.Node, error) {
	var root *yaml.Node
	for d := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var doc yaml.Node
		err := d.Decode(&doc)
		switch {
		case errors.Is(err, io.EOF) && root == nil:
			return nil, ErrEmpty
		case errors.Is(err, io.EOF):
			return root, checkPlain(root)
		case err != nil:
			undashed := bytes.ReplaceAll(text, []byte("- "), []byte("  ")) // SyntaxError looks for keys at the start of a line
			return nil, manifest.SyntaxError(undashed, err)
		case doc.Content[0].Tag == "!!null":
		case root != nil:
			return nil, fmt.Errorf("line %d: a second YAML document begins: join the two", doc.Line)
		default:
			root = doc.Content[0]
		}
	}
}

// checkPlain refuses anchors and tags, which would swallow the first word of a text.
func checkPlain(n *yaml.Node) error {
	if n.Anchor != "" || n.Kind == yaml.AliasNode || n.Style&yaml.TaggedStyle != 0 {
		return fmt.Errorf("line %d: YAML anchors and tags are not supported: write the value out, in quotes if & or ! comes first", n.Line)
	}
	for _, child := range n.Content {
		if err := checkPlain(child); err != nil {
			return err
		}
	}
	return nil
}
