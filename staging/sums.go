package staging

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/staging/archivefile"
)

// sums maps a package's file names to their digests.
type sums map[string]archivefile.Digest

// parseSums parses sha256sum's format. Each line has 64 hex digits, a space, a second space or an
// asterisk, and the name.
func parseSums(text []byte) (sums, error) {
	all, err := readSums(text)
	if err != nil {
		return nil, archivefile.Refused("%s, %v; create it with sha256sum, or build the package with `theseus package build`", archivefile.SumsName, err)
	}
	return all, nil
}

// readSums is like parseSums, but its errors give only the line and the cause.
func readSums(text []byte) (all sums, err error) {
	all = sums{}
	for i, line := range strings.Split(strings.TrimSuffix(string(text), "\n"), "\n") {
		name, d, err := parseSum(line)
		if _, twice := all[name]; err == nil && twice {
			err = fmt.Errorf("it lists %q a second time", name)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		all[name] = d
	}
	return all, nil
}

func parseSum(line string) (name string, d archivefile.Digest, err error) {
	const digits = 2 * len(d)
	if len(line) < digits+3 || line[digits] != ' ' || line[digits+1] != ' ' && line[digits+1] != '*' {
		return "", d, errors.New("it is not 64 hex digits, two spaces and a name")
	}
	if _, err := hex.Decode(d[:], []byte(line[:digits])); err != nil {
		return "", d, fmt.Errorf("its digest cannot be read: %w", err)
	}
	name = line[digits+2:]
	if why := archivefile.Misnamed(name); why != "" {
		return "", d, fmt.Errorf("%q: %s", name, why)
	}
	if name == archivefile.SumsName || name == archivefile.SignatureName {
		return "", d, fmt.Errorf("it lists %s, which cannot have a checksum in this file", name)
	}
	return name, d, nil
}

// format returns the text that parseSums reads, sorted by name.
func (s sums) format() []byte {
	var text bytes.Buffer
	for _, name := range s.names() {
		d := s[name]
		fmt.Fprintf(&text, "%x  %s\n", d[:], name)
	}
	return text.Bytes()
}

func (s sums) names() []string {
	return slices.Sorted(maps.Keys(s))
}

// cover checks that s lists exactly the package's files, other than sha256sums and its signature.
func (s sums) cover(entries map[string]archivefile.Entry) error {
	for name := range entries {
		if _, covered := s[name]; !covered && name != archivefile.SumsName && name != archivefile.SignatureName {
			return archivefile.Refused("%s is not in %s, so no checksum covers it: add it there or leave it out", name, archivefile.SumsName)
		}
	}
	for _, name := range s.names() {
		if _, there := entries[name]; !there {
			return archivefile.Refused("%s names %s, which the package does not contain: build it again with `theseus package build`", archivefile.SumsName, name)
		}
	}
	return nil
}
