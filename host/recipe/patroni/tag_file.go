package patroni

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// This file sets the tag noloadbalance in a configuration file, the only place from which Patroni takes tags. The edit marks
// its own lines, so its reversal needs no copy, and keeps the edits that an operator has made meanwhile.

const (
	tagName      = "noloadbalance"
	tagPath      = "tags." + tagName
	addedSuffix  = " # set by the drain of Theseus"
	hiddenPrefix = "# hidden by the drain of Theseus:"
)

// withoutTag reverses withTag.
func withoutTag(text string) string {
	var kept []string
	for line := range strings.SplitSeq(text, "\n") {
		if !strings.HasSuffix(line, addedSuffix) {
			kept = append(kept, strings.TrimPrefix(line, hiddenPrefix))
		}
	}
	return strings.Join(kept, "\n")
}

var errLayout = errors.New("its YAML has no place for the line: write tags as an indented block")

// withTag returns a configuration with the tag set, and all other options as they were.
func withTag(text string) (string, error) {
	var document yaml.Node
	if yaml.Unmarshal([]byte(text), &document) != nil || len(document.Content) == 0 || !isBlock(document.Content[0]) {
		return "", errLayout
	}
	lines := strings.Split(text, "\n")
	root := document.Content[0]
	if strings.ContainsAny(strings.ReplaceAll(text, "\r\n", ""), "\r\u0085\u2028\u2029\x00") { // the parser would count other lines
		return "", errLayout
	}
	hide := func(key *yaml.Node) { lines[key.Line-1] = hiddenPrefix + lines[key.Line-1] }
	addBefore := func(key *yaml.Node, line string) {
		lines = slices.Insert(lines, key.Line-1, strings.Repeat(" ", key.Column-1)+line+addedSuffix)
	}
	switch key, tags := entry(root, "tags"); {
	case key == nil:
		addBefore(root.Content[0], "tags: {"+tagName+": true}")
	case isBlock(tags):
		if old, _ := entry(tags, tagName); old != nil {
			hide(old)
		}
		addBefore(tags.Content[0], tagName+": true")
	default:
		line, err := flowWithTag(tags)
		if err != nil {
			return "", err
		}
		hide(key)
		addBefore(key, "tags: "+line)
	}
	edited := strings.Join(lines, "\n")
	if !onlySetsTag(text, edited) || withoutTag(edited) != text {
		return "", errLayout
	}
	return edited, nil
}

func isBlock(n *yaml.Node) bool { return n.Kind == yaml.MappingNode && n.Style&yaml.FlowStyle == 0 }

func entry(mapping *yaml.Node, name string) (key, value *yaml.Node) {
	for pair := range slices.Chunk(mapping.Content, 2) {
		if pair[0].Value == name {
			return pair[0], pair[1]
		}
	}
	return nil, nil
}

// flowWithTag writes tags and the drain's tag in braces.
func flowWithTag(tags *yaml.Node) (string, error) {
	flow := yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
	for pair := range slices.Chunk(tags.Content, 2) {
		if len(pair) == 2 && pair[0].Value != tagName {
			flow.Content = append(flow.Content, pair...)
		}
	}
	flow.Content = append(flow.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: tagName}, &yaml.Node{Kind: yaml.ScalarNode, Value: "true"})
	text, err := yaml.Marshal(flow)
	return strings.TrimSpace(string(text)), err
}

func onlySetsTag(text, edited string) bool {
	before, after := options{}, options{}
	if before.parse([]byte(text), "") != nil || after.parse([]byte(edited), "") != nil {
		return false
	}
	before[tagPath] = after[tagPath]
	return after[tagPath].Value == "true" && maps.Equal(before, after)
}

// overwrite changes a file in place, because its directory is usually root's. The file grows first and shrinks last, by empty
// lines, so it stays valid if the disk is full or this process is killed.
func overwrite(path, old, text string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_SYNC, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	for _, content := range []string{old, text} {
		padding := strings.Repeat("\n", max(len(old), len(text))-len(content))
		if _, err := f.WriteAt([]byte(content+padding), 0); err != nil {
			return fmt.Errorf("change the tag %s: %w", tagName, err)
		}
	}
	return f.Truncate(int64(len(text)))
}
