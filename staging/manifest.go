package staging

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// Product is the name in the manifest of every theseusd package.
const Product = "theseus"

// Manifest is the content of manifest.yaml.
type Manifest struct {
	Name      string   // Product
	Version   string   // semantic version, without v
	Platforms []string // "linux/amd64", sorted; each has a daemon in the package

	Rules *model.Rules // nil if there are none
	// Migrations is in execution order. Their Images are not set.
	Migrations []model.Migration
}

// parseManifest parses and validates manifest.yaml. It refuses unknown fields, because one might
// state a requirement.
func parseManifest(text []byte) (Manifest, error) {
	m, err := decodeManifest(text)
	if err != nil {
		return m, err
	}
	return m, m.check()
}

// decodeManifest parses the fields that are present, and checks their types.
func decodeManifest(text []byte) (Manifest, error) {
	var m Manifest
	var doc, more yaml.Node
	d := yaml.NewDecoder(bytes.NewReader(text))
	if err := d.Decode(&doc); err != nil && !errors.Is(err, io.EOF) {
		return m, archivefile.Refused("%s is not YAML: %v", archivefile.ManifestName, err)
	}
	if len(doc.Content) != 1 || doc.Content[0].Kind != yaml.MappingNode {
		return m, archivefile.Refused("%s is not a mapping of fields; it needs at least name, version and platforms", archivefile.ManifestName)
	}
	if !errors.Is(d.Decode(&more), io.EOF) {
		return m, archivefile.Refused("%s contains more than one document: keep the first", archivefile.ManifestName)
	}
	return m, m.read("", doc.Content[0])
}

// read parses the fields of the manifest, or of one of its groups, such as requires.
func (m *Manifest) read(group string, fields *yaml.Node) error {
	seen := map[string]bool{}
	for i := 0; i+1 < len(fields.Content); i += 2 {
		key, value := fields.Content[i], fields.Content[i+1]
		if seen[key.Value] {
			return fieldError(group, key, errors.New("it appears twice: keep one"))
		}
		seen[key.Value] = true
		if group == "" && key.Value == migrations {
			if err := m.readMigrations(key, value); err != nil {
				return err
			}
			continue
		}
		if group == requires && key.Value == migrations && value.Kind != yaml.MappingNode {
			return fieldError(group, key, errors.New("it must map each name to the version that brought it, such as {item-form: 1.1.0}"))
		}
		if isGroup(group, key.Value) {
			if value.Kind != yaml.MappingNode || len(value.Content) == 0 {
				return fieldError(group, key, errors.New("it must be a mapping of fields: leave it out if it has none"))
			}
			if err := m.read(dotted(group, key.Value), value); err != nil {
				return err
			}
			continue
		}
		if err := m.set(group, key.Value, value); err != nil {
			return fieldError(group, key, err)
		}
	}
	return nil
}

func dotted(group, field string) string {
	if group == "" {
		return field
	}
	return group + "." + field
}

func fieldError(group string, key *yaml.Node, cause error) error {
	return archivefile.Refused("%s, line %d, field %q: %v", archivefile.ManifestName, key.Line, dotted(group, key.Value), cause)
}

// set parses one field.
func (m *Manifest) set(group, field string, value *yaml.Node) error {
	if group != "" {
		return m.setRule(group, field, value)
	}
	switch field {
	case "name":
		return parseString(value, &m.Name)
	case "version":
		err := parseString(value, &m.Version)
		m.Version = strings.TrimPrefix(m.Version, "v")
		return err
	case "platforms":
		return parseStrings(value, "[linux/amd64]", &m.Platforms)
	}
	return errUnknownField
}

var errUnknownField = errors.New("unknown to this version: leave it out, or upgrade first to a release that reads it")

func parseString(value *yaml.Node, into *string) error {
	if value.Kind != yaml.ScalarNode || value.Tag == "!!null" || value.Value == "" {
		return errors.New("expected a non-empty string")
	}
	*into = value.Value
	return nil
}

func parseStrings(value *yaml.Node, example string, into *[]string) error {
	if value.Kind != yaml.SequenceNode {
		return errors.New("it must be a list, such as " + example)
	}
	list := make([]string, len(value.Content))
	for i, item := range value.Content {
		if err := parseString(item, &list[i]); err != nil {
			return fmt.Errorf("item %d: %w", i+1, err)
		}
	}
	slices.Sort(list)
	*into = list
	return nil
}

// check validates the fields' values.
func (m Manifest) check() error {
	switch {
	case m.Name == "":
		return archivefile.Refused("%s, field \"name\": it is missing; it must be %s", archivefile.ManifestName, Product)
	case m.Name != Product:
		return archivefile.Refused("%s, field \"name\": the package is for %q, not for %s", archivefile.ManifestName, m.Name, Product)
	case m.Version == "":
		return archivefile.Refused("%s, field \"version\": it is missing; it must be a semantic version such as 1.2.3", archivefile.ManifestName)
	case !isVersion(m.Version):
		return archivefile.Refused("%s, field \"version\": %q is not a semantic version such as 1.2.3", archivefile.ManifestName, m.Version)
	case len(m.Platforms) == 0:
		return archivefile.Refused("%s, field \"platforms\": it is missing or empty; it must list the platforms, such as [linux/amd64]", archivefile.ManifestName)
	}
	for i, platform := range m.Platforms {
		if !isPlatform(platform) {
			return archivefile.Refused("%s, field \"platforms\": %q is not of the form os/arch, such as linux/amd64", archivefile.ManifestName, platform)
		}
		if i > 0 && platform == m.Platforms[i-1] {
			return archivefile.Refused("%s, field \"platforms\": %q appears twice", archivefile.ManifestName, platform)
		}
	}
	return m.checkRules()
}

// isVersion matches text against the expression from semver.org, with a limit on the length of
// numbers.
func isVersion(text string) bool {
	const (
		number = `(0|[1-9]\d{0,17})`
		pre    = `(0|[1-9]\d{0,17}|\d*[a-zA-Z-][0-9a-zA-Z-]*)`
		build  = `[0-9a-zA-Z-]+`
	)
	ok, err := regexp.MatchString(`^`+number+`\.`+number+`\.`+number+
		`(-`+pre+`(\.`+pre+`)*)?(\+`+build+`(\.`+build+`)*)?$`, text)
	return ok && err == nil && len(text) <= 128
}

func isPlatform(text string) bool {
	ok, err := regexp.MatchString(`^[a-z0-9]{1,20}/[a-z0-9]{1,20}$`, text)
	return ok && err == nil
}

// format returns the text that parseManifest reads.
func (m Manifest) format() []byte {
	var text bytes.Buffer
	fmt.Fprintf(&text, "name: %s\nversion: %s\nplatforms:\n", m.Name, m.Version)
	for _, platform := range m.Platforms {
		fmt.Fprintf(&text, "  - %s\n", platform)
	}
	text.Write(formatRules(m.Rules))
	text.Write(formatMigrations(m.Migrations))
	return text.Bytes()
}
