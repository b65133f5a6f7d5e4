package release

import (
	"bytes"
	"runtime/debug"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// A program from `go install MODULE/cmd/...@v1.2.3` has no stamp. Go's build information names its
// version instead.

// modulePath starts the build information of both binaries. It is assembled at run time so that the binaries
// do not contain a second copy of it.
var modulePath = strings.Join([]string{"path", "github.com/theseusd/theseus/cmd/"}, "\t")

var (
	moduleLines = lazyregexp.New(`^([a-z]+)\nmod\t[^\t]+\t([^\t\n]+)[\t\n]`)
	release     = lazyregexp.New(`^v\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$`)
	pseudo      = lazyregexp.New(`[-.]\d{14}-[0-9a-f]{12}$`)
)

// tagged returns a module version without its "v", and whether it is a release tag. The version of an
// untagged commit or a modified checkout is not a release tag.
func tagged(version string) (_ string, ok bool) {
	return strings.TrimPrefix(version, "v"), release.MatchString(version) && !pseudo.MatchString(version)
}

// moduleVersion returns the running binary's version from its build information, or NoVersion.
func moduleVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		if version, ok := tagged(info.Main.Version); ok {
			return version
		}
	}
	return NoVersion
}

// parseModule searches data for build information and returns the program's name and version. debug/buildinfo
// needs the whole file, but packages are read as streams.
func parseModule(data []byte) (s Stamp, ok bool) {
	_, rest, found := bytes.Cut(data, []byte(modulePath))
	if !found {
		return s, false
	}
	lines := moduleLines.FindSubmatch(rest[:min(len(rest), limit)])
	if lines == nil {
		return s, false
	}
	s.Program = string(lines[1])
	s.Version, ok = tagged(string(lines[2]))
	return s, ok
}

// Relabel returns a copy of a binary that reports another version. Both versions must have the same length.
// The demo builds its packages this way.
func Relabel(binary []byte, from Stamp, version string) []byte {
	module := func(version string) []byte { return []byte("\nmod\tgithub.com/theseusd/theseus\tv" + version + "\t") }
	binary = bytes.ReplaceAll(binary, []byte(StampText(from.Program, from.Version)), []byte(StampText(from.Program, version)))
	return bytes.ReplaceAll(binary, module(from.Version), module(version))
}
