package staging

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// migrations is the manifest field that lists the migrations.
const migrations = "migrations"

// migrationsLimit caps the migrations of a package, since each can delay an upgrade.
const migrationsLimit = 32

// readMigrations parses the list and sorts it into execution order.
func (m *Manifest) readMigrations(key, value *yaml.Node) error {
	switch {
	case value.Kind != yaml.SequenceNode:
		return misfield("", key, "it must be a list of fields, such as [{name: item-form, phase: migrate}]")
	case len(value.Content) == 0:
		return misfield("", key, "it is empty: leave it out")
	case len(value.Content) > migrationsLimit:
		return misfield("", key, fmt.Sprintf("it lists %d, more than %d, the limit: combine some", len(value.Content), migrationsLimit))
	}
	for i, item := range value.Content {
		one, err := readMigration(item, i+1)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(m.Migrations, func(other model.Migration) bool { return other.Name == one.Name }) {
			return misitem(item, "", i+1, fmt.Sprintf("there are two of the name %q: rename one", one.Name))
		}
		m.Migrations = append(m.Migrations, one)
	}
	order := model.MigrationPhases()
	slices.SortStableFunc(m.Migrations, func(a, b model.Migration) int {
		return cmp.Compare(slices.Index(order, a.Phase), slices.Index(order, b.Phase))
	})
	return nil
}

// readMigration parses one item. number is its position, for errors.
func readMigration(item *yaml.Node, number int) (one model.Migration, err error) {
	if item.Kind != yaml.MappingNode {
		return one, misitem(item, "", number, "it must hold fields, such as {name: item-form, phase: migrate}")
	}
	seen := map[string]bool{}
	for i := 0; i+1 < len(item.Content); i += 2 {
		key, value := item.Content[i], item.Content[i+1]
		why := setMigration(&one, key.Value, value)
		if seen[key.Value] {
			why = "it is there twice: keep one"
		}
		if why != "" {
			return one, misitem(key, key.Value, number, why)
		}
		seen[key.Value] = true
	}
	switch {
	case one.Name == "":
		return one, misitem(item, "name", number, "it is missing; it must be a name such as item-form")
	case one.Phase == "":
		return one, misitem(item, "phase", number, "it is missing; it must be expand, migrate, contract or task")
	case one.Undo && one.Phase != model.Migrate:
		return one, misitem(item, "undo", number, "only data moved in the phase migrate can be undone: leave it out")
	case one.Stall > 0 && one.Phase != model.Migrate:
		return one, misitem(item, "stall", number, "only a migration of the phase migrate can block other writes: leave it out")
	}
	return one, nil
}

// misitem returns the error for a migration's field, or for the whole item if field is "".
func misitem(at *yaml.Node, field string, number int, why string) error {
	name := migrations
	if field != "" {
		name = dotted(migrations, field)
	}
	return archivefile.Refused("%s, line %d, field %q: item %d: %s", archivefile.ManifestName, at.Line, name, number, why)
}

// setMigration parses one field, like set.
func setMigration(one *model.Migration, field string, value *yaml.Node) string {
	switch field {
	case "name":
		return migrationNamed(value, &one.Name)
	case "phase":
		return migrationPhase(value, &one.Phase)
	case "memory":
		return bytesOf(value, &one.Memory)
	case "deadline":
		return age(value, &one.Deadline)
	case "stall":
		return age(value, &one.Stall)
	case "undo":
		if value.Kind != yaml.ScalarNode || value.Tag == "!!null" || value.Decode(&one.Undo) != nil {
			return "it must be true or false"
		}
		return ""
	}
	return unknownField
}

// migrationNamed parses a migration's name, which is also used as a file name and a job's action.
func migrationNamed(value *yaml.Node, into *string) string {
	if why := text(value, into); why != "" {
		return why
	}
	switch *into {
	case "verify", "backup", "convert-records":
		return fmt.Sprintf("%q is a job that every cluster has: choose another name", *into)
	}
	if ok, err := regexp.MatchString(`^[a-z0-9][a-z0-9-]{0,39}$`, *into); !ok || err != nil {
		return fmt.Sprintf("%q is not a name of a migration: use at most 40 small letters, digits and dashes, and begin with a letter or a digit", *into)
	}
	return ""
}

func migrationPhase(value *yaml.Node, into *model.MigrationPhase) string {
	var word string
	if why := text(value, &word); why != "" {
		return why
	}
	*into = model.MigrationPhase(word)
	if !slices.Contains(model.MigrationPhases(), *into) {
		return fmt.Sprintf("%q is not a phase: use expand, migrate, contract or task", word)
	}
	return ""
}

// formatMigrations returns the text that readMigrations reads. Names are quoted, because 1e3 and
// null are valid names.
func formatMigrations(all []model.Migration) []byte {
	var text bytes.Buffer
	if len(all) > 0 {
		fmt.Fprintf(&text, "%s:\n", migrations)
	}
	for _, one := range all {
		fmt.Fprintf(&text, "  - name: %q\n    phase: %s\n", one.Name, one.Phase)
		if size := FormatSize(one.Memory); size != "" {
			fmt.Fprintf(&text, "    memory: %s\n", size)
		}
		if limit := FormatAge(one.Deadline); limit != "" {
			fmt.Fprintf(&text, "    deadline: %s\n", limit)
		}
		if limit := FormatAge(one.Stall); limit != "" {
			fmt.Fprintf(&text, "    stall: %s\n", limit)
		}
		if one.Undo {
			fmt.Fprintf(&text, "    undo: true\n")
		}
	}
	return text.Bytes()
}
