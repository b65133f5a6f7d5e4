package dnf

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/pkgmgr"
)

// Header describes an installed package, or an rpm file.
type Header struct {
	Name    string // as in a model.PackageChange
	Version string
	Arch    string
	Source  string // the name of the source package
	Size    int64  // of the installed files
	Built   time.Time
	Digest  string // of the whole header, which has the digests of the files

	// Installed leaves these out.
	Files    []string // without ghosts, which are not in the rpm
	Config   []string // the configuration files among them
	Provides []string // names without versions
	Wants    []string // likewise, what it requires or recommends
}

// Label returns the name under which rpm knows exactly this build.
func (h Header) Label() string { return label(h.Name, h.Version) + "." + h.Arch }

// label returns NAME-VERSION without an architecture.
func label(name, version string) string {
	bare, _, _ := strings.Cut(name, ":")
	return bare + "-" + version
}

// Spec returns the argument of dnf for one version of a package.
func Spec(name, version string) string {
	if _, arch, foreign := strings.Cut(name, ":"); foreign {
		return label(name, version) + "." + arch
	}
	return label(name, version)
}

// Each line of a query's answer begins with a word for its kind.
const (
	briefFormat = `package %{NAME} %{ARCH} %|EPOCH?{%{EPOCH}:}|%{VERSION}-%{RELEASE} %{SOURCERPM} %{LONGSIZE} %{BUILDTIME} ` +
		`%{SHA1HEADER}%{SHA256HEADER}\n`
	fullFormat = briefFormat + `[file %{FILEFLAGS} %{FILENAMES}\n][provides %{PROVIDENAME}\n]` +
		`[wants %{REQUIRENAME}\n][wants %{RECOMMENDNAME}\n]`
)

// The bits of FILEFLAGS.
const (
	configFlag = 1 << 0
	ghostFlag  = 1 << 6
)

// Installed returns all installed packages. A name comes several times for a kernel, and after an interrupted update.
func Installed(ctx context.Context) ([]Header, error) {
	return queryHeaders(ctx, briefFormat, "--all")
}

// Detailed returns some of the results of Installed again, with their files and relationships.
func Detailed(ctx context.Context, installed []Header) ([]Header, error) {
	if len(installed) == 0 {
		return nil, nil
	}
	args := []string{"--"}
	for _, h := range installed {
		args = append(args, h.Label())
	}
	return queryHeaders(ctx, fullFormat, args...)
}

// ReadRPM returns the header of an rpm file. It checks the header's digest, but neither the content nor a signature.
func ReadRPM(ctx context.Context, file string) (Header, error) {
	all, err := queryHeaders(ctx, fullFormat, "--nosignature", "--nomanifest", "--package", file)
	if err != nil || len(all) == 0 {
		return Header{}, err
	}
	return all[0], nil
}

// CameFrom reports whether an rpm file is intact, and is the very build that is installed. That proves more than its signature.
func (h Header) CameFrom(ctx context.Context, file string) bool {
	other, err := ReadRPM(ctx, file)
	if err != nil || other.Digest != h.Digest {
		return false
	}
	_, err = pkgmgr.Run(ctx, "rpm", "--checksig", "--nosignature", file)
	return err == nil
}

func queryHeaders(ctx context.Context, format string, args ...string) ([]Header, error) {
	out, err := pkgmgr.Run(ctx, "rpm", append([]string{"--query", "--queryformat", format}, args...)...)
	if err != nil {
		return nil, err
	}
	return parseHeaders(out), nil
}

func parseHeaders(text string) (all []Header) {
	h := &Header{} // takes the lines of a package that is left out
	for line := range strings.Lines(text) {
		kind, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		switch kind {
		case "package":
			h = &Header{}
			if f := strings.Fields(rest); len(f) == 7 && f[1] != "(none)" { // a GPG key has no architecture
				all = append(all, briefHeader(f))
				h = &all[len(all)-1]
			}
		case "file":
			flags, file, _ := strings.Cut(rest, " ")
			h.addFile(file, integer(flags))
		case "provides":
			h.Provides = append(h.Provides, rest)
		case "wants":
			h.Wants = append(h.Wants, capabilityNames(rest)...)
		}
	}
	return all
}

// briefHeader takes the fields of briefFormat.
func briefHeader(f []string) Header {
	h := Header{Name: rpmName(f[0], f[1]), Arch: f[1], Version: strings.TrimPrefix(f[2], "0:"), Source: f[0],
		Size: integer(f[4]), Built: time.Unix(integer(f[5]), 0), Digest: f[6]}
	if m := sourceRow.FindStringSubmatch(f[0] + " " + f[3]); m != nil {
		h.Source = m[2]
	}
	return h
}

func (h *Header) addFile(file string, flags int64) {
	if flags&ghostFlag != 0 {
		return
	}
	h.Files = append(h.Files, file)
	if flags&configFlag != 0 {
		h.Config = append(h.Config, file)
	}
}

func integer(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64) // "(none)" counts as 0
	return n
}
