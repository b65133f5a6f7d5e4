// Package deb holds Debian's rules for the versions and relationships of packages. It does no I/O.
package deb

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/textproto"
	"strings"

	"pault.ag/go/debian/version"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// Package holds the fields of a binary package's control file that the rules need; see deb-control(5).
type Package struct {
	Name      string `json:"name"`
	Version   string `json:"version"` // with epoch and revision
	Arch      string `json:"arch,omitempty"`
	MultiArch string `json:"multi-arch,omitempty"`
	Source    string `json:"source,omitempty"`  // the source package's name, if it differs from this package's
	Depends   string `json:"depends,omitempty"` // includes Pre-Depends
	Breaks    string `json:"breaks,omitempty"`
	Provides  string `json:"provides,omitempty"`
}

func (p Package) String() string { return p.Name + " " + p.Version }

// ParseControl reads a control file, or one paragraph of dpkg's database. It does not check the values.
func ParseControl(text []byte) (Package, error) {
	fields, err := textproto.NewReader(bufio.NewReader(bytes.NewReader(bytes.TrimSpace(text)))).ReadMIMEHeader()
	if err != nil && !errors.Is(err, io.EOF) {
		return Package{}, fmt.Errorf("not a list of control fields: %.200q", err)
	}
	return FromFields(fields.Get), nil
}

// FromFields returns the package whose control fields get returns.
func FromFields(get func(name string) string) Package {
	source, _, _ := strings.Cut(get("Source"), " ") // a version may follow
	return Package{Name: strings.ToLower(get("Package")), Version: get("Version"), Arch: get("Architecture"),
		MultiArch: get("Multi-Arch"), Source: source, Breaks: get("Breaks"), Provides: get("Provides"),
		Depends: strings.Trim(get("Pre-Depends")+", "+get("Depends"), ", ")}
}

var (
	validName = lazyregexp.New(`^[a-z0-9][a-z0-9+._-]*$`)
	printable = lazyregexp.New(`^[ -~\t]*$`)
)

// Check returns an error if a package's fields are not valid.
func (p Package) Check() error {
	if !validName.MatchString(p.Name) {
		return fmt.Errorf("%.80q is not the name of a package", p.Name)
	}
	if !printable.MatchString(p.Version + p.Arch + p.MultiArch + p.Source + p.Depends + p.Breaks + p.Provides) {
		return fmt.Errorf("a field of %s is not plain ASCII", p.Name)
	}
	if _, err := version.Parse(p.Version); err != nil {
		return fmt.Errorf("the version %.80q of %s: %w", p.Version, p.Name, err)
	}
	for _, field := range []string{p.Depends, p.Breaks, p.Provides} {
		if _, err := parseRelations(field); err != nil {
			return fmt.Errorf("the relationships of %s: %w", p.Name, err)
		}
	}
	return nil
}

func (p Package) source() string { return cmp.Or(p.Source, p.Name) }

// parsed returns the parts of a version. They are usable even for a version that dpkg warns about.
func parsed(text string) version.Version {
	v, _ := version.Parse(text)
	return v
}

// Compare orders two versions as dpkg does; see deb-version(7).
func Compare(a, b string) int { return version.Compare(parsed(a), parsed(b)) }

// repacked matches the suffix that Debian appends to an upstream version.
var repacked = lazyregexp.New(`([+~]|\.dfsg|\.ds).*`)

// Upstream returns the forms that the software itself may report for a package's version.
func Upstream(text string) []string {
	v := parsed(text)
	if _, really, found := strings.Cut(v.Version, "really"); found { // as in 2.0+really1.9
		v.Version = strings.TrimLeft(really, ".-")
	}
	return []string{v.Version, repacked.ReplaceAllString(v.Version, ""), strings.Replace(v.Version, "~", "-", 1), v.StringWithoutEpoch()}
}

// Older returns the error for a package or version that would replace a higher version.
func Older(next, inUse string) error {
	return fmt.Errorf("%s is lower than %s, which the host has, and may undo a security update: build the package from %[2]s or later; "+
		"to go back on purpose, unpack the .deb with `dpkg-deb -x` and name those files in the manifest", next, inUse)
}
