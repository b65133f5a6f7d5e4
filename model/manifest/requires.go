package manifest

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// requiresField holds the requirements of a whole package, so only the top level has it.
const requiresField = "requires"

const maxCompanions = 32

var (
	companionName  = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._/-]{0,63}$`)
	companionRange = lazyregexp.New(`^[ -~]{1,128}$`)
)

// readRequires reads the requirements of a package with the given services. It returns nil if there are none.
func readRequires(top block, services []Service) (*model.Rules, error) {
	group, there := top[requiresField]
	if !there {
		return nil, nil
	}
	fields, err := group.nested("memory: 4GiB")
	if err != nil {
		return nil, err
	}
	rules := &model.Rules{}
	for _, f := range fields {
		switch strings.TrimPrefix(f.name, requiresField+".") {
		case "memory":
			rules.Memory, err = parseField(f, ParseSize)
		case "disk":
			rules.Disk, err = parseField(f, ParseSize)
		case "backup":
			rules.Backup, err = parseField(f, ParseAge)
		case "companions":
			rules.Companions, err = readCompanions(f, services)
		case "migrations", "settings":
			err = f.errorf("only a package of Theseus itself has this field: remove it")
		default:
			err = f.errorf("there is no such field: use one of memory, disk, backup, companions")
		}
		if err != nil {
			return nil, err
		}
	}
	return rules, nil
}

// nested returns the fields below f, with names such as requires.disk. example is shown if it has none.
func (f field) nested(example string) ([]field, error) {
	if f.value.Kind != yaml.MappingNode || len(f.value.Content) == 0 {
		return nil, f.errorf("expected fields below it, such as `%s`", example)
	}
	fields, err := fieldsOf(f.value)
	for i := range fields {
		fields[i].name = f.name + "." + fields[i].name
	}
	return fields, err
}

func parseField[T int64 | time.Duration](f field, parse func(string) (T, error)) (T, error) {
	text, err := f.text()
	if err != nil {
		return 0, err
	}
	value, err := parse(text)
	if err != nil {
		return 0, f.errorf("%v", err)
	}
	return value, nil
}

func readCompanions(group field, services []Service) (map[string]string, error) {
	fields, err := group.nested(`postgresql: ">= 15"`)
	if err != nil {
		return nil, err
	}
	if len(fields) > maxCompanions {
		return nil, group.errorf("it has %d companions: name at most %d", len(fields), maxCompanions)
	}
	ranges := map[string]string{}
	for _, f := range fields {
		name := strings.TrimPrefix(f.name, group.name+".")
		versions, err := f.text()
		switch {
		case err != nil:
			return nil, err
		case !companionName.MatchString(name):
			return nil, f.errorf("this is not a name: use at most 64 letters, digits and . _ / -")
		case slices.ContainsFunc(services, func(s Service) bool { return s.Name == name }):
			return nil, f.errorf("this service is in the package: limit its versions with its from field")
		case !companionRange.MatchString(versions) || CheckFrom(versions) != nil:
			return nil, f.errorf(`%.40q is not a range of versions: write it as in ">= 3.3, < 3.5"`, versions)
		}
		ranges[name] = versions
	}
	return ranges, nil
}

// formatRequires writes the text that readRequires reads.
func formatRequires(text *bytes.Buffer, r *model.Rules) {
	if r == nil {
		return
	}
	text.WriteString(requiresField + ":\n")
	optional := func(name, value string) {
		if value != "" {
			fmt.Fprintf(text, "  %s: %s\n", name, value)
		}
	}
	optional("memory", FormatSize(r.Memory))
	optional("disk", FormatSize(r.Disk))
	optional("backup", FormatAge(r.Backup))
	if len(r.Companions) > 0 {
		text.WriteString("  companions:\n")
	}
	for _, name := range slices.Sorted(maps.Keys(r.Companions)) {
		fmt.Fprintf(text, "    %q: %q\n", name, r.Companions[name])
	}
}

// InRange reports whether a service's version lies in a range, which is written like the from field.
func InRange(versions, text string) bool {
	v, ok := parseVersion(text)
	if !ok {
		return false
	}
	within, err := inRange(versions, v)
	return within && err == nil
}
