package staging

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging/archivefile"
)

// migrations is the manifest field that lists the migrations.
const migrations = "migrations"

// migrationsLimit caps the migrations of a package, since each can delay an upgrade.
const migrationsLimit = 32

// neededLimit caps the earlier migrations that a package may require.
const neededLimit = 256

// readMigrations parses the list and sorts it into execution order.
func (m *Manifest) readMigrations(key, value *yaml.Node) error {
	switch {
	case value.Kind != yaml.SequenceNode:
		return fieldError("", key, errors.New("it must be a list of mappings, such as [{name: item-form, phase: migrate}]"))
	case len(value.Content) == 0:
		return fieldError("", key, errors.New("it is empty: leave it out"))
	case len(value.Content) > migrationsLimit:
		return fieldError("", key, fmt.Errorf("it lists %d migrations, more than the limit of %d: combine some", len(value.Content), migrationsLimit))
	}
	for i, item := range value.Content {
		one, err := readMigration(item, i+1)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(m.Migrations, func(other model.Migration) bool { return other.Name == one.Name }) {
			return itemError(item, "", i+1, fmt.Errorf("two migrations are named %q: rename one", one.Name))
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
		return one, itemError(item, "", number, errors.New("it must be a mapping of fields, such as {name: item-form, phase: migrate}"))
	}
	seen := map[string]bool{}
	for i := 0; i+1 < len(item.Content); i += 2 {
		key, value := item.Content[i], item.Content[i+1]
		err := setMigration(&one, key.Value, value)
		if seen[key.Value] {
			err = errors.New("it appears twice: keep one")
		}
		if err != nil {
			return one, itemError(key, key.Value, number, err)
		}
		seen[key.Value] = true
	}
	switch {
	case one.Name == "":
		return one, itemError(item, "name", number, errors.New("it is missing; it must be a name such as item-form"))
	case one.Phase == "":
		return one, itemError(item, "phase", number, errors.New("it is missing; it must be expand, migrate, contract or task"))
	case one.Undo && one.Phase != model.Migrate:
		return one, itemError(item, "undo", number, errors.New("it is allowed only in the phase migrate: remove it"))
	case one.Stall > 0 && one.Phase != model.Migrate:
		return one, itemError(item, "stall", number, errors.New("only a migration of the phase migrate can block other writes: leave it out"))
	}
	return one, nil
}

// itemError returns the error for a migration's field, or for the whole item if field is "".
func itemError(at *yaml.Node, field string, number int, cause error) error {
	name := migrations
	if field != "" {
		name = dotted(migrations, field)
	}
	return archivefile.Refused("%s, line %d, field %q: item %d: %v", archivefile.ManifestName, at.Line, name, number, cause)
}

// setMigration parses one field, like set.
func setMigration(one *model.Migration, field string, value *yaml.Node) error {
	switch field {
	case "name":
		return parseMigrationName(value, &one.Name)
	case "phase":
		return parsePhase(value, &one.Phase)
	case "memory":
		return parseSize(value, &one.Memory)
	case "deadline":
		return parseDuration(value, &one.Deadline)
	case "stall":
		return parseDuration(value, &one.Stall)
	case "undo":
		if value.Kind != yaml.ScalarNode || value.Tag == "!!null" || value.Decode(&one.Undo) != nil {
			return errors.New("it must be true or false")
		}
		return nil
	}
	return errUnknownField
}

// parseMigrationName parses a migration's name, which is also used as a file name and a job's action.
func parseMigrationName(value *yaml.Node, into *string) error {
	if err := parseString(value, into); err != nil {
		return err
	}
	return checkMigrationName(*into)
}

func checkMigrationName(name string) error {
	switch name {
	case "verify", "backup", "convert-records":
		return fmt.Errorf("%q is the name of a built-in job: choose another name", name)
	}
	if ok, err := regexp.MatchString(`^[a-z0-9][a-z0-9-]{0,39}$`, name); !ok || err != nil {
		return fmt.Errorf("%q is not a valid migration name: use at most 40 lower-case letters, digits and dashes, and begin with a letter or a digit", name)
	}
	return nil
}

func parsePhase(value *yaml.Node, into *model.MigrationPhase) error {
	var word string
	if err := parseString(value, &word); err != nil {
		return err
	}
	*into = model.MigrationPhase(word)
	if !slices.Contains(model.MigrationPhases(), *into) {
		return fmt.Errorf("%q is not a phase: use expand, migrate, contract or task", word)
	}
	return nil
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
		if limit := manifest.FormatAge(one.Deadline); limit != "" {
			fmt.Fprintf(&text, "    deadline: %s\n", limit)
		}
		if limit := manifest.FormatAge(one.Stall); limit != "" {
			fmt.Fprintf(&text, "    stall: %s\n", limit)
		}
		if one.Undo {
			fmt.Fprintf(&text, "    undo: true\n")
		}
	}
	return text.Bytes()
}
