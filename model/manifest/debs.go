package manifest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/deb"
)

// Debs are the Debian packages that a service's files come from.
type Debs struct {
	Own []deb.Package `json:"own"` // sorted by name
	// Along lists the Debian packages of the other services in the same Theseus package. They count when
	// dependencies are checked.
	Along []deb.Package `json:"along,omitempty"`
}

// debsComment is the prefix of a comment line that stores the Debs as JSON, at the top of the packed
// running-version command. A manifest field would not work: the root helper of protocol level 7 refuses
// unknown fields and drops YAML comments. It does keep commands in a tree's record, where later releases find
// this line.
const debsComment = "# theseus-debs "

// Version returns the version of the service's main Debian package, which is the one whose upstream version
// is the service's. It returns "" if there is none.
func (d Debs) Version(service string) string {
	for _, p := range d.Own {
		if IsVersionOf(p, service) {
			return p.Version
		}
	}
	return ""
}

// IsVersionOf reports whether a service's version is the upstream version of a Debian package.
func IsVersionOf(p deb.Package, service string) bool {
	return slices.ContainsFunc(deb.Upstream(p.Version), func(v string) bool { return SameVersion(v, service) })
}

// packedCommand returns a command as it is written in the packed manifest.
func (s Service) packedCommand(c Command) string {
	if c != RunningVersion || len(s.Debs.Own) == 0 {
		return s.Commands[c]
	}
	line := bytes.NewBufferString(debsComment)
	e := json.NewEncoder(line)
	e.SetEscapeHTML(false)
	e.Encode(s.Debs) // cannot fail: it encodes only strings, into memory
	return line.String() + s.Commands[c]
}

// ExtractDebs moves the Debs of a packed manifest from the running-version command to their field.
func (s *Service) ExtractDebs() error {
	text, found := strings.CutPrefix(s.Commands[RunningVersion], debsComment)
	if !found {
		return nil
	}
	line, command, _ := strings.Cut(text, "\n")
	err := json.Unmarshal([]byte(line), &s.Debs)
	for _, p := range slices.Concat(s.Debs.Own, s.Debs.Along) {
		err = cmp.Or(err, p.Check())
	}
	if err == nil && (len(s.Debs.Own) == 0 || strings.TrimSpace(command) == "") {
		err = errors.New("the list or the command is empty")
	}
	if err != nil {
		return fmt.Errorf("its list of Debian packages cannot be read (%w): build the package with `theseus package build`", err)
	}
	s.Commands[RunningVersion] = command
	return nil
}
