package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/internal/text/textfile"
)

const defaultConfigFile = "/etc/theseus/config.yaml"

// fromFile sets the flags that are still unset from the configuration file.
func fromFile(f *pflag.FlagSet) error {
	path, _ := f.GetString("config")
	named := path != ""
	if !named {
		path = defaultConfigFile
	}
	if err := expandHome(&path); err != nil {
		return err
	}
	raw, err := textfile.ReadFile(path, textfile.Limit)
	if !named && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the configuration: %w", err)
	}
	if err := fromYAML(f, raw); err != nil {
		return fmt.Errorf("read the configuration %s: %w", path, err)
	}
	return nil
}

func fromYAML(f *pflag.FlagSet, raw []byte) error {
	settings, err := oneMapping(raw)
	if err != nil {
		return err
	}
	lines := map[string]int{}
	for i := 0; i+1 < len(settings); i += 2 {
		key, value := settings[i], settings[i+1]
		if before, there := lines[key.Value]; there {
			return fmt.Errorf("line %d: %q is set on line %d already", key.Line, key.Value, before)
		}
		lines[key.Value] = key.Line
		if err := fromNode(f, key.Value, value); err != nil {
			return fmt.Errorf("line %d: %w", key.Line, err)
		}
	}
	return nil
}

// oneMapping returns the keys and values of a single-document YAML file.
func oneMapping(raw []byte) ([]*yaml.Node, error) {
	d := yaml.NewDecoder(bytes.NewReader(raw))
	var first, second yaml.Node
	if err := d.Decode(&first); errors.Is(err, io.EOF) {
		return nil, nil // an empty file
	} else if err != nil {
		return nil, err
	}
	if err := d.Decode(&second); !errors.Is(err, io.EOF) {
		return nil, errors.Join(errors.New("there is a second document after a --- line: expected only one"), err)
	}
	root := resolveAlias(first.Content[0])
	if root.Tag == "!!null" {
		return nil, nil
	}
	if root.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("line %d: expected lines such as name: n1", root.Line)
	}
	return root.Content, nil
}

// resolveAlias resolves a YAML alias. Other nodes are returned unchanged.
func resolveAlias(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// fromNode sets one flag. A setting without a value keeps its default.
func fromNode(f *pflag.FlagSet, name string, node *yaml.Node) error {
	flag := f.Lookup(name)
	if flag == nil || name == "config" || name == "version" || name == "help" {
		return fmt.Errorf("there is no setting %.64q", name)
	}
	values := []*yaml.Node{node}
	if list := resolveAlias(node); list.Kind == yaml.SequenceNode {
		if flag.Value.Type() != "stringArray" {
			return fmt.Errorf("%s: expected one value, not a list", name)
		}
		values = list.Content
	}
	open := !flag.Changed // flags and environment override the file
	for _, value := range values {
		value = resolveAlias(value)
		if value.Kind != yaml.ScalarNode {
			return fmt.Errorf("%s: expected a value, not nested settings", name)
		}
		if !open || value.Tag == "!!null" {
			continue
		}
		if err := set(f, flag, value.Value); err != nil {
			return err
		}
	}
	return nil
}
