package manifest

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// packageOnly are the fields that have no meaning for a registered service.
var packageOnly = []string{"version", "files", "from", "rollback", string(Backup), string(BeforeRollback), string(Finalize),
	requiresField, migrationsField}

func registrationParser(check func(command string) error) *parser {
	p := &parser{registered: true}
	if check != nil {
		p.check = func(_, command string) error { return check(command) }
	}
	return p
}

// ParseRegistered parses the manifest of a registered service. name is the service's name according to the
// file name. check, if not nil, validates each command. Errors name the line and the field.
func ParseRegistered(text []byte, name string, check func(command string) error) (Service, error) {
	p := registrationParser(check)
	top, err := p.topLevel(text)
	if err != nil {
		return Service{}, err
	}
	for _, field := range append([]string{"services"}, packageOnly...) {
		if f, has := top[field]; has {
			return Service{}, f.errorf("only a package's manifest may have this field: remove it, or let `theseus service register FILE` convert the manifest")
		}
	}
	if !top.has("name") {
		top["name"] = textField("name", name)
	}
	s, err := p.service(top, "")
	if err == nil && s.Name != name {
		err = top["name"].errorf("this name differs from the file's name, %s: rename the file, or remove this field", name)
	}
	return s, err
}

// ParseForRegistration returns the services in a manifest, which may have been written for a registration or
// for a package. It drops the fields that only a package has. name is used if the manifest has none.
func ParseForRegistration(text []byte, name string, check func(command string) error) ([]Service, error) {
	p := registrationParser(check)
	top, err := p.topLevel(text)
	if err != nil {
		return nil, err
	}
	if !top.has("name") {
		top["name"] = textField("name", name)
	}
	return p.services(top)
}

// otherServices reads a list of names, none of which may be own.
func (f field) otherServices(own string) (names []string, err error) {
	for _, item := range f.items() {
		text, err := item.text()
		if err != nil {
			return nil, err
		}
		if !namePattern.MatchString(text) || text == own {
			return nil, item.errorf("%q is not the name of another service: write a list such as [etcd]", text)
		}
		names = append(names, text)
	}
	return names, nil
}

// literal matches a command that can be written as a YAML block scalar without escaping.
var literal = lazyregexp.New(`^[!-~][\t\n -~]*[!-~]\n?$`)

// FormatRegistered returns the manifest of a registered service.
func (s Service) FormatRegistered() []byte {
	var text bytes.Buffer
	add := func(name, value string, isSet bool) {
		if isSet {
			fmt.Fprintf(&text, "%s: %q\n", name, value)
		}
	}
	add("name", s.Name, true)
	add("unit", s.Unit, s.Unit != "")
	add("user", s.User, s.User != "")
	add("timeout", s.Timeout.String(), s.Timeout != DefaultTimeout)
	add("probe-timeout", s.ProbeTimeout.String(), s.ProbeTimeout != 0)
	add("failure-threshold", fmt.Sprint(s.FailureThreshold), s.FailureThreshold != 0)
	add("max-unavailable", s.MaxUnavailable, s.MaxUnavailable != "")
	add("unit-environment", "true", s.UnitEnvironment)
	add("stop-early", "true", s.StopEarly)
	if len(s.Needs) > 0 {
		fmt.Fprintf(&text, "needs: [%s]\n", strings.Join(s.Needs, ", "))
	}
	if len(s.Fronts) > 0 {
		fmt.Fprintf(&text, "fronts: [%s]\n", strings.Join(s.Fronts, ", "))
	}
	for _, c := range allCommands {
		command := s.Commands[c]
		if !literal.MatchString(command) {
			add(string(c), command, command != "")
			continue
		}
		body, endsLine := strings.CutSuffix(command, "\n")
		fmt.Fprintf(&text, "%s: %s\n  %s\n", c, map[bool]string{true: "|", false: "|-"}[endsLine], strings.ReplaceAll(body, "\n", "\n  "))
	}
	return text.Bytes()
}
