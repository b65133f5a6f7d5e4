package buildstamp

import (
	"bytes"
	"regexp"
	"runtime/debug"
	"strings"
)

// A program from `go install MODULE/cmd/...@v1.2.3` has no stamp. Go's build information names its
// version instead.

// modulePath begins the build information of both programs. It is assembled at run time, so that
// this package does not put a copy of it into them.
var modulePath = strings.Join([]string{"path", "github.com/theseusd/theseus/cmd/"}, "\t")

var (
	moduleLines = regexp.MustCompile(`^([a-z]+)\nmod\t[^\t]+\t([^\t\n]+)[\t\n]`)
	release     = regexp.MustCompile(`^v\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$`)
	pseudo      = regexp.MustCompile(`[-.]\d{14}-[0-9a-f]{12}$`)
)

// tagged returns the version that a module's version names. An untagged commit and a changed
// checkout have none.
func tagged(version string) (_ string, is bool) {
	return strings.TrimPrefix(version, "v"), release.MatchString(version) && !pseudo.MatchString(version)
}

// moduleVersion is the version of the running program by its build information.
func moduleVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		if version, is := tagged(info.Main.Version); is {
			return version
		}
	}
	return None
}

// parseModule finds a program's name and version in the build information among some bytes.
// debug/buildinfo needs the whole file, and packages are read as streams.
func parseModule(data []byte) (s Stamp, is bool) {
	_, rest, found := bytes.Cut(data, []byte(modulePath))
	if !found {
		return s, false
	}
	lines := moduleLines.FindSubmatch(rest[:min(len(rest), limit)])
	if lines == nil {
		return s, false
	}
	s.Program = string(lines[1])
	s.Version, is = tagged(string(lines[2]))
	return s, is
}

// Relabel returns a copy of a program that states another version. Both versions must be equally
// long. The demo makes its packages this way.
func Relabel(binary []byte, from Stamp, version string) []byte {
	module := func(version string) []byte { return []byte("\nmod\tgithub.com/theseusd/theseus\tv" + version + "\t") }
	binary = bytes.ReplaceAll(binary, []byte(Text(from.Program, from.Version)), []byte(Text(from.Program, version)))
	return bytes.ReplaceAll(binary, module(from.Version), module(version))
}
