package manifest

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
)

// Format returns the manifest.yaml of a package, with every service written out in full.
func (m Manifest) Format() []byte {
	// Go's quoted form of valid UTF-8 is a YAML double-quoted scalar.
	var text bytes.Buffer
	optional := func(name, value string) {
		if value != "" {
			fmt.Fprintf(&text, "    %s: %q\n", name, value)
		}
	}
	fmt.Fprintf(&text, "name: %q\nversion: %q\n", m.Name, m.Version)
	formatRequires(&text, m.Requires)
	text.WriteString("services:\n")
	for _, s := range m.Services {
		fmt.Fprintf(&text, "  - name: %q\n", s.Name)
		optional("version", s.Version)
		optional("platform", s.Platform)
		optional("from", s.From)
		optional("rollback", string(s.Rollback))
		optional("timeout", s.Timeout.String())
		if s.ProbeTimeout != 0 {
			optional("probe-timeout", s.ProbeTimeout.String())
		}
		if s.FailureThreshold != 0 {
			optional("failure-threshold", strconv.Itoa(s.FailureThreshold))
		}
		optional("max-unavailable", s.MaxUnavailable)
		optional("unit", s.Unit)
		optional("user", s.User)
		if s.UnitEnvironment {
			optional("unit-environment", "true")
		}
		if s.StopEarly {
			optional("stop-early", "true")
		}
		if len(s.Fronts) > 0 {
			fmt.Fprintf(&text, "    fronts: [%s]\n", strings.Join(s.Fronts, ", "))
		}
		text.WriteString("    paths:\n")
		for _, path := range s.Paths {
			fmt.Fprintf(&text, "      - %q\n", path)
		}
		for _, c := range allCommands {
			optional(string(c), s.packedCommand(c))
		}
	}
	formatMigrations(&text, m.Migrations)
	return text.Bytes()
}
