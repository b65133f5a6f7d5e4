package estatefile

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// Format returns the file for s, with the name of a file in place of each secret.
func Format(s model.Setup) ([]byte, error) {
	root := &yaml.Node{Kind: yaml.MappingNode}
	add(root, model.SectionLabels, labelsNode(s.Labels))
	add(root, Schedules.name, Schedules.listNode(s.Schedules))
	add(root, Blackouts.name, Blackouts.listNode(s.Blackouts))
	add(root, Withheld.name, Withheld.listNode(s.Withheld))
	if s.Backups != nil {
		add(root, Backups.name, Backups.entryNode(*s.Backups))
	}
	add(root, Receivers.name, Receivers.listNode(s.Receivers))
	add(root, Alerts.name, Alerts.listNode(s.Alerts))
	var out bytes.Buffer
	e := yaml.NewEncoder(&out)
	e.SetIndent(2)
	if err := e.Encode(root); err != nil {
		return nil, err
	}
	err := e.Close()
	return out.Bytes(), err
}

func add(mapping *yaml.Node, name string, value *yaml.Node) {
	mapping.Content = append(mapping.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: name}, value)
}

// textNode returns a value that other readers of YAML take as text too.
func textNode(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
	if _, isFlag := truth[strings.ToLower(text)]; isFlag {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

func labelsNode(all map[string]model.Labels) *yaml.Node {
	hosts := &yaml.Node{Kind: yaml.MappingNode}
	for _, host := range natural.Sorted(slices.Sorted(maps.Keys(all))) {
		labels := &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
		for _, name := range slices.Sorted(maps.Keys(all[host])) {
			add(labels, name, textNode(all[host][name]))
		}
		add(hosts, host, labels)
	}
	return hosts
}

// listNode sorts the entries by name, so that the file does not depend on the order in which they were set.
func (s Section[T]) listNode(entries []T) *yaml.Node {
	list := &yaml.Node{Kind: yaml.SequenceNode}
	byName := func(a, b T) int { return strings.Compare(s.nameOf(a), s.nameOf(b)) }
	for _, entry := range slices.SortedFunc(slices.Values(entries), byName) {
		list.Content = append(list.Content, s.entryNode(entry))
	}
	return list
}

func (s Section[T]) entryNode(entry T) *yaml.Node {
	n := &yaml.Node{Kind: yaml.MappingNode}
	for _, k := range s.keys(&entry) {
		switch {
		case k.secret != nil:
			if k.secret.has == nil || *k.secret.has {
				add(n, k.name, textNode(k.secret.exported))
			}
		case k.value() == "":
		case k.text != nil:
			add(n, k.name, textNode(*k.text))
		case k.list != nil:
			list := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
			for _, item := range *k.list {
				list.Content = append(list.Content, textNode(item))
			}
			add(n, k.name, list)
		default:
			add(n, k.name, &yaml.Node{Kind: yaml.ScalarNode, Value: k.value()})
		}
	}
	return n
}
