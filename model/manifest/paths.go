package manifest

import (
	"path"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
)

// maxPaths bounds the host paths of one manifest. A directory counts as one.
const maxPaths = 1000

// reservedPaths may not be adopted, nor may a path inside or above one of them.
var reservedPaths = []string{"/usr/lib/theseus-services", "/etc/theseus", "/opt/theseus", "/dev", "/proc", "/sys"}

// claim is a host path that a service names.
type claim struct {
	service, path string
	at            field
}

func (p *parser) readFiles(s *Service, f field) error {
	if f.value.Kind != yaml.MappingNode || len(f.value.Content) == 0 {
		return f.errorf("%s", remedies["files"])
	}
	entries, err := fieldsOf(f.value)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if err := p.claim(s, entry.name, field{name: f.name, line: entry.line}); err != nil {
			return err
		}
		if entry.empty() || len(entry.items()) == 0 {
			return entry.errorf("it has no source: name a file, a directory or an archive, relative to the manifest")
		}
		for _, item := range entry.items() {
			text, err := item.text()
			if err != nil {
				return err
			}
			p.files[entry.name] = append(p.files[entry.name], Origin{text, item.line})
		}
	}
	return nil
}

func (p *parser) readPaths(s *Service, f field) error {
	if len(f.items()) == 0 {
		return f.errorf("it is empty: %s", remedies["paths"])
	}
	for _, item := range f.items() {
		text, err := item.text()
		if err == nil {
			err = p.claim(s, text, item)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// claim adds a host path to a service, or returns an error if the path is invalid or reserved.
func (p *parser) claim(s *Service, hostPath string, at field) error {
	switch {
	case !path.IsAbs(hostPath):
		return at.errorf("%q is not absolute: write the path on the host first, as in `/usr/bin/etcd: dist/etcd`", hostPath)
	case path.Clean(hostPath) != hostPath:
		return at.errorf("%q is not in its shortest form: write %q", hostPath, path.Clean(hostPath))
	case strings.ContainsFunc(hostPath, func(r rune) bool { return !unicode.IsPrint(r) }) || len(hostPath) > 1024:
		return at.errorf("%.100q is not a usable path: use at most 1024 bytes of printable characters", hostPath)
	case len(p.claims) == maxPaths:
		return at.errorf("there are more than %d host paths: name the directories that hold them", maxPaths)
	}
	for _, reserved := range reservedPaths {
		if within(hostPath, reserved) || within(reserved, hostPath) {
			return at.errorf("%s overlaps %s, which no service can adopt: name only the service's own files and directories", hostPath, reserved)
		}
	}
	s.Paths = append(s.Paths, hostPath)
	p.claims = append(p.claims, claim{s.Name, hostPath, at})
	return nil
}

// checkClaims refuses host paths that are equal or nested.
func checkClaims(claims []claim) error {
	for i, c := range claims {
		for _, earlier := range claims[:i] {
			switch {
			case c.path == earlier.path:
				return c.at.errorf("%s already belongs to %s: a host path has one service, so give each service its own files", c.path, earlier.service)
			case within(c.path, earlier.path) || within(earlier.path, c.path):
				return c.at.errorf("%s overlaps %s of line %d: keep one of them", c.path, earlier.path, earlier.at.line)
			}
		}
	}
	return nil
}

// within reports whether name is dir or lies below it.
func within(name, dir string) bool {
	return name == dir || dir == "/" || strings.HasPrefix(name, dir+"/")
}
