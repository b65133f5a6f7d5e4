package staging

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/Masterminds/semver/v3"
	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging/archivefile"
)

// The manifest's groups of rule fields.
const (
	reachable  = "reachable"
	requires   = "requires"
	companions = "companions" // in requires
	settings   = "settings"   // in requires
)

// isGroup reports whether a field has nested fields.
func isGroup(group, field string) bool {
	switch group {
	case "":
		return field == reachable || field == requires
	case requires:
		return field == companions || field == settings || field == migrations
	}
	return false
}

// setRule parses one field of a group, like set.
func (m *Manifest) setRule(group, field string, value *yaml.Node) error {
	if m.Rules == nil {
		m.Rules = &model.Rules{}
	}
	r := m.Rules
	switch group {
	case dotted(requires, companions):
		return parseRequirement(field, value, &r.Companions, checkConstraint)
	case dotted(requires, settings):
		return parseRequirement(field, value, &r.Settings, checkPrintable)
	case dotted(requires, migrations):
		return parseNeededMigration(field, value, &r.Migrations)
	}
	switch dotted(group, field) {
	case "reachable.from":
		return parseLowest(value, &r.Lowest)
	case "reachable.skips":
		return parseReleaseLines(value, &r.Skips)
	case "requires.memory":
		return parseSize(value, &r.Memory)
	case "requires.disk":
		return parseSize(value, &r.Disk)
	case "requires.backup":
		return parseDuration(value, &r.Backup)
	}
	return errUnknownField
}

func parseLowest(value *yaml.Node, into *string) error {
	err := parseString(value, into)
	*into = strings.TrimPrefix(*into, "v")
	if err == nil && !isVersion(*into) {
		return fmt.Errorf("%q is not a semantic version such as 1.2.3", value.Value)
	}
	return err
}

// parseReleaseLines parses release lines such as 3.3.
func parseReleaseLines(value *yaml.Node, into *[]string) error {
	if err := parseStrings(value, "[3.3, 3.4]", into); err != nil {
		return err
	}
	for i, line := range *into {
		if !isVersion(line+".0") || strings.Count(line, ".") != 1 {
			return fmt.Errorf("%q is not a release line such as 3.3", line)
		}
		if i > 0 && line == (*into)[i-1] {
			return fmt.Errorf("%q appears twice", line)
		}
	}
	if len(*into) == 0 {
		return errors.New("it is empty: leave it out")
	}
	return nil
}

// parseSize parses a size such as 16GiB.
func parseSize(value *yaml.Node, into *int64) (err error) {
	*into, err = manifest.ParseSize(scalarText(value))
	return err
}

// parseDuration parses a positive duration of whole seconds.
func parseDuration(value *yaml.Node, into *time.Duration) (err error) {
	*into, err = manifest.ParseAge(scalarText(value))
	return err
}

// scalarText returns the text of a scalar, and "" for any other value.
func scalarText(value *yaml.Node) string {
	if value.Kind != yaml.ScalarNode {
		return ""
	}
	return value.Value
}

// FormatSize formats a size for a manifest. It returns "" unless bytes is a positive number of KiB.
func FormatSize(bytes int64) string { return manifest.FormatSize(bytes) }

// parseRequirement parses the requirement on one companion or setting.
func parseRequirement(name string, value *yaml.Node, into *map[string]string, check func(string) error) error {
	if ok, err := regexp.MatchString(`^[A-Za-z0-9][A-Za-z0-9._/-]{0,63}$`, name); !ok || err != nil {
		return errors.New("a name is made of at most 64 letters, digits and . _ / -, and begins with a letter or a digit")
	}
	var required string
	if err := parseString(value, &required); err != nil {
		return err
	}
	if err := check(required); err != nil {
		return err
	}
	if *into == nil {
		*into = map[string]string{}
	}
	(*into)[name] = required
	return nil
}

// parseNeededMigration parses the name of an earlier migration, with the version that brought it.
func parseNeededMigration(name string, value *yaml.Node, into *map[string]string) error {
	if err := checkMigrationName(name); err != nil {
		return err
	}
	var version string
	if err := parseLowest(value, &version); err != nil {
		return fmt.Errorf("%w: give the version of the release that brought this migration", err)
	}
	if len(*into) == neededLimit {
		return fmt.Errorf("the limit is %d migrations: leave out those that reachable.from implies", neededLimit)
	}
	if *into == nil {
		*into = map[string]string{}
	}
	(*into)[name] = version
	return nil
}

func checkConstraint(required string) error {
	if _, err := semver.NewConstraint(required); err != nil || checkPrintable(required) != nil {
		return fmt.Errorf("%q is not a version constraint; write it as in \">= 3.4, < 3.6\"", required)
	}
	return nil
}

func checkPrintable(required string) error {
	odd := func(r rune) bool { return !unicode.IsPrint(r) }
	if len(required) > 128 || !utf8.ValidString(required) || strings.ContainsFunc(required, odd) {
		return errors.New("it must be one line of at most 128 characters")
	}
	return nil
}

// checkRules checks the package's rules against its version.
func (m Manifest) checkRules() error {
	if m.Rules == nil {
		return nil
	}
	own, err := semver.StrictNewVersion(m.Version)
	if err != nil {
		return archivefile.Refused("%s, field \"version\": %q: %v", archivefile.ManifestName, m.Version, err)
	}
	if from := m.Rules.Lowest; from != "" && !semver.MustParse(from).LessThan(own) {
		return archivefile.Refused("%s, field %q: no member that runs %s or later can be upgraded to %s: specify a lower version", archivefile.ManifestName, "reachable.from", from, m.Version)
	}
	for _, name := range slices.Sorted(maps.Keys(m.Rules.Migrations)) {
		if version := m.Rules.Migrations[name]; !semver.MustParse(version).LessThan(own) {
			return archivefile.Refused("%s, field %q: %s is not earlier than this package's %s: give the release that brought the migration",
				archivefile.ManifestName, "requires.migrations."+name, version, m.Version)
		}
	}
	for _, line := range m.Rules.Skips {
		first := semver.MustParse(line + ".0")
		if first.GreaterThan(own) || first.Major() == own.Major() && first.Minor() == own.Minor() {
			return archivefile.Refused("%s, field %q: an upgrade from %s to %s skips no release line: specify an earlier line", archivefile.ManifestName, "reachable.skips", line, m.Version)
		}
	}
	return nil
}

// formatRules returns the text that setRule reads.
func formatRules(r *model.Rules) []byte {
	var text bytes.Buffer
	if r == nil {
		return nil
	}
	if r.Lowest != "" || len(r.Skips) > 0 {
		text.WriteString("reachable:\n")
		optional(&text, "from", r.Lowest)
		if len(r.Skips) > 0 {
			fmt.Fprintf(&text, "  skips: [\"%s\"]\n", strings.Join(r.Skips, `", "`))
		}
	}
	if r.Memory > 0 || r.Disk > 0 || r.Backup > 0 || len(r.Companions)+len(r.Settings)+len(r.Migrations) > 0 {
		text.WriteString("requires:\n")
		optional(&text, "memory", FormatSize(r.Memory))
		optional(&text, "disk", FormatSize(r.Disk))
		optional(&text, "backup", manifest.FormatAge(r.Backup))
		formatNamed(&text, companions, r.Companions)
		formatNamed(&text, settings, r.Settings)
		formatNamed(&text, migrations, r.Migrations)
	}
	return text.Bytes()
}

func optional(text *bytes.Buffer, field, value string) {
	if value != "" {
		fmt.Fprintf(text, "  %s: %s\n", field, value)
	}
}

// formatNamed writes a group's entries. %q yields valid YAML, because the values are printable.
func formatNamed(text *bytes.Buffer, field string, required map[string]string) {
	if len(required) > 0 {
		fmt.Fprintf(text, "  %s:\n", field)
	}
	for _, name := range slices.Sorted(maps.Keys(required)) {
		fmt.Fprintf(text, "    %s: %q\n", name, required[name])
	}
}
