package manifest

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// maxServices bounds the services of one package.
const maxServices = 32

// Source is a manifest as its author writes it. It says where the files come from.
type Source struct {
	Manifest
	Files map[string][]Origin // by host path

	MigrationCommands []MigrationCommand
}

// Origin is one value of the files field: a file, a directory, or an archive with an optional path inside.
type Origin struct {
	Text string
	Line int
}

// Parse reads the manifest.yaml of a package, as Format writes it. Errors name line and field, but not the file.
func Parse(text []byte) (Manifest, error) {
	s, err := (&parser{packed: true}).parse(text, "")
	return s.Manifest, err
}

// ParseSource reads the manifest that a package is built from. A non-empty version overrides the top-level
// version.
func ParseSource(text []byte, version string) (Source, error) {
	if err := checkVersion(version); version != "" && err != nil {
		return Source{}, err
	}
	return ParseChecked(text, version, nil)
}

// CommandCheck returns an error for a command that a manifest must not have in the named field.
type CommandCheck func(field, command string) error

// ParseChecked is ParseSource with an additional check of each command.
func ParseChecked(text []byte, version string, check CommandCheck) (Source, error) {
	return (&parser{check: check}).parse(text, version)
}

// IsService reports whether the manifest.yaml of a package describes services rather than theseusd.
func IsService(text []byte) bool {
	var top struct{ Name, Services yaml.Node }
	return yaml.Unmarshal(text, &top) == nil && !top.Services.IsZero() && top.Name.Value != "theseus"
}

// parser reads either form of a manifest. The packed form has paths and platform in place of files.
type parser struct {
	packed     bool
	registered bool         // the service has no files, and may have the needs field
	check      CommandCheck // may be nil
	files      map[string][]Origin
	claims     []claim
}

// block holds the fields of one service by name.
type block map[string]field

func (p *parser) parse(text []byte, version string) (Source, error) {
	top, err := p.topLevel(text)
	if err != nil {
		return Source{}, err
	}
	if version != "" {
		top["version"] = field{"version", top["version"].line, textField("version", version).value}
	}
	var whole Service
	if err := p.read(&whole, top, "name", "version"); err != nil {
		return Source{}, err
	}
	if err := require(top, "", "name", "version"); err != nil {
		return Source{}, err
	}
	p.files = map[string][]Origin{}
	services, err := p.services(top)
	if err == nil {
		err = checkClaims(p.claims)
	}
	if err != nil {
		return Source{}, err
	}
	m := Manifest{Name: whole.Name, Version: whole.Version, Services: services}
	if m.Requires, err = readRequires(top, services); err != nil {
		return Source{}, err
	}
	s := Source{Manifest: m, Files: p.files}
	if err := p.readMigrations(&s, top); err != nil {
		return Source{}, err
	}
	return s, nil
}

func (p *parser) topLevel(text []byte) (block, error) {
	root, err := document(text)
	if err != nil {
		return nil, err
	}
	if len(root.Content) > 0 {
		if err := CheckPlain(text, root); err != nil {
			return nil, err
		}
	}
	return p.block(root, "services", requiresField, migrationsField)
}

// known returns the names of a service's fields.
func (p *parser) known() []string {
	names := []string{"name", "version", "from", "rollback", "timeout", "probe-timeout", "failure-threshold", "max-unavailable", "unit", "user"}
	for _, c := range allCommands {
		names = append(names, string(c))
	}
	names = append(names, "fronts", "stop-early", "unit-environment")
	if p.packed {
		return append(names, "platform", "paths")
	}
	if p.registered {
		names = append(names, "needs")
	}
	return append(names, "files")
}

// block reads a mapping that may hold the fields of a service and the extra ones.
func (p *parser) block(mapping *yaml.Node, extra ...string) (block, error) {
	fields, err := fieldsOf(mapping)
	if err != nil {
		return nil, err
	}
	b, known := block{}, append(p.known(), extra...)
	for _, f := range fields {
		switch {
		case slices.Contains(known, f.name):
			b[f.name] = f
		case f.name == migrationsField:
			return nil, f.errorf("migrations belong to the whole package: move the field to the top level")
		case p.packed:
			return nil, f.errorf("this version of Theseus does not know this field: build the package with `theseus package build` of this version, or upgrade Theseus first")
		case strings.HasPrefix(f.name, "/"):
			return nil, f.errorf("a host path belongs to the files field: indent it below that field")
		default:
			known = slices.DeleteFunc(known, func(name string) bool { return p.registered && slices.Contains(packageOnly, name) })
			return nil, f.errorf("there is no such field: use one of %s", strings.Join(known, ", "))
		}
	}
	return b, nil
}

// services reads the blocks of the services field, or the top level if there is no such field.
func (p *parser) services(top block) ([]Service, error) {
	list, several := top["services"]
	if !several {
		s, err := p.service(top, "")
		return []Service{s}, err
	}
	if n := len(list.value.Content); list.value.Kind != yaml.SequenceNode || n == 0 || n > maxServices {
		return nil, list.errorf(`expected a list of 1 to %d services, each beginning with "- name: NAME"`, maxServices)
	}
	var services []Service
	for _, item := range list.items() {
		if item.value.Kind != yaml.MappingNode {
			return nil, item.errorf(`expected the fields of a service, beginning with "- name: NAME"`)
		}
		own, err := p.block(item.value)
		if err != nil {
			return nil, err
		}
		b := inherit(top, own)
		s, err := p.service(b, fmt.Sprintf("line %d, ", item.line))
		if err != nil {
			return nil, err
		}
		for _, other := range services {
			if other.Name == s.Name {
				return nil, field{name: "name", line: item.line}.errorf("two services are called %s: give each its own name", s.Name)
			}
			if s.Unit != "" && other.Unit == s.Unit {
				return nil, b["unit"].errorf("%s and %s both have the unit %s: give each its own unit, or make them one service", other.Name, s.Name, s.Unit)
			}
		}
		services = append(services, s)
	}
	return services, nil
}

// inherit returns the top-level fields overlaid with a service's own. An empty value removes an inherited
// field. A service's own unit replaces inherited start and stop commands, and its own commands replace an
// inherited unit.
func inherit(top, own block) block {
	b := maps.Clone(top)
	if own.has("unit") {
		delete(b, "start")
		delete(b, "stop")
	}
	if own.has("start") || own.has("stop") {
		delete(b, "unit")
		delete(b, "unit-environment")
	}
	for name, f := range own {
		if b[name] = f; f.empty() && top.has(name) {
			delete(b, name)
		}
	}
	return b
}

func (b block) has(name string) bool {
	f, there := b[name]
	return there && !f.empty()
}

// service reads one service. where prefixes the error for a missing field.
func (p *parser) service(b block, where string) (Service, error) {
	s := Service{Timeout: DefaultTimeout, Commands: map[Command]string{}}
	names, required := p.known(), []string{"name", "version", "files", "running-version", "healthy"}
	switch {
	case p.packed:
		required[2] = "paths"
	case p.registered:
		names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(packageOnly, name) })
		required = []string{"name", "healthy"}
	}
	if err := p.read(&s, b, names...); err != nil {
		return s, err
	}
	if err := require(b, where, required...); err != nil {
		return s, err
	}
	if !p.packed && strings.HasPrefix(s.Commands[RunningVersion], debsComment) {
		return s, b[string(RunningVersion)].errorf("its first line is reserved for the package build: remove that line")
	}
	if err := s.ExtractDebs(); err != nil {
		return s, b[string(RunningVersion)].errorf("%v", err)
	}
	for _, c := range allCommands {
		if p.check == nil || s.Commands[c] == "" {
			continue
		}
		if err := p.check(string(c), s.Commands[c]); err != nil {
			return s, b[string(c)].errorf("%v", err)
		}
	}
	slices.Sort(s.Paths)
	return s, checkCommands(s, b, where)
}

// read sets each of the named fields that is present in b.
func (p *parser) read(s *Service, b block, names ...string) error {
	for _, name := range names {
		f, there := b[name]
		var err error
		switch {
		case !there:
		case name == "files":
			err = p.readFiles(s, f)
		case name == "needs":
			s.Needs, err = f.otherServices(s.Name)
		case name == "fronts":
			s.Fronts, err = f.otherServices(s.Name)
		case name == "paths":
			err = p.readPaths(s, f)
		default:
			err = s.set(f)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
