package apt

import (
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/deb"
)

// The code in repack*.go builds a deb from the files of an installed package, and compares a deb with that package.

// Paragraph is one paragraph of dpkg's database or of apt's index.
type Paragraph struct {
	deb.Package
	fields []string // each with its name and its continuation lines
}

// ParseParagraphs returns paragraphs by the names that apt uses on a host whose architecture is native.
func ParseParagraphs(text, native string) map[string]Paragraph {
	all := map[string]Paragraph{}
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		var e Paragraph
		for line := range strings.Lines(strings.TrimSpace(paragraph) + "\n") {
			if line[0] == ' ' || line[0] == '\t' {
				e.fields[len(e.fields)-1] += line
			} else {
				e.fields = append(e.fields, line)
			}
		}
		e.Package = deb.FromFields(e.Field)
		if e.Arch == native || e.Arch == "all" {
			all[e.Name] = e
		} else if e.Name != "" {
			all[e.Name+":"+e.Arch] = e
		}
	}
	return all
}

// Field returns the value of a field, or "".
func (e Paragraph) Field(name string) string {
	for _, field := range e.fields {
		if key, value, _ := strings.Cut(field, ":"); key == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// Is reports whether one of the words is in the package's status, such as "hold ok installed".
func (e Paragraph) Is(words ...string) bool {
	return slices.ContainsFunc(strings.Fields(e.Field("Status")), func(word string) bool { return slices.Contains(words, word) })
}

// Present reports whether the package is installed, at least in part.
func (e Paragraph) Present() bool { return e.Name != "" && !e.Is("config-files", "not-installed") }

// Info returns the path of a control file, such as "postrm", in dpkg's database.
func (e Paragraph) Info(name string) string {
	if e.MultiArch == "same" {
		return "/var/lib/dpkg/info/" + e.Name + ":" + e.Arch + "." + name
	}
	return "/var/lib/dpkg/info/" + e.Name + "." + name
}

// Conffile is dpkg's record of a configuration file.
type Conffile struct {
	Default string // the MD5 sum of the package's version
	Retired bool   // the package no longer has it
}

// Conffiles returns the configuration files by path.
func (e Paragraph) Conffiles() map[string]Conffile {
	all := map[string]Conffile{}
	for line := range strings.Lines(e.Field("Conffiles")) {
		line = strings.TrimSpace(line)
		bare := strings.TrimSuffix(strings.TrimSuffix(line, " remove-on-upgrade"), " obsolete")
		if i := strings.LastIndex(bare, " "); i > 0 {
			all[bare[:i]] = Conffile{Default: bare[i+1:], Retired: bare != line}
		}
	}
	return all
}

// PackageFile is a path of a package. Place differs from Path if a diversion has moved it.
type PackageFile struct{ Path, Place string }

// Files returns the paths of an installed package in the order of its deb.
func (e Paragraph) Files() (all []PackageFile, err error) {
	diversions, err := readLines("/var/lib/dpkg/diversions")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	paths, err := readLines(e.Info("list"))
	for _, path := range paths {
		f := PackageFile{path, path}
		for d := range slices.Chunk(diversions, 3) { // from, to, and the package that is exempt
			if len(d) == 3 && d[0] == path && d[2] != e.Name {
				f.Place = d[1]
			}
		}
		all = append(all, f)
	}
	return all, err
}

func readLines(file string) ([]string, error) {
	text, err := os.ReadFile(file)
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' }), err
}

// sums returns the MD5 sums of the package's files by path, without the configuration files.
func (e Paragraph) sums() (map[string]string, error) {
	lines, err := readLines(e.Info("md5sums"))
	all := map[string]string{}
	for _, line := range lines {
		sum, path, _ := strings.Cut(line, "  ")
		all[absolute(path)] = sum
	}
	for path := range e.Conffiles() {
		delete(all, path)
	}
	return all, err
}

// MD5Sum returns the MD5 sum of a regular file, or "" for any other and for one that cannot be read.
func MD5Sum(file string) string {
	if info, err := os.Lstat(file); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer f.Close()
	return sumOf(f)
}

func sumOf(r io.Reader) string {
	hash := md5.New()
	if _, err := io.Copy(hash, r); err != nil {
		return ""
	}
	return hex.EncodeToString(hash.Sum(nil))
}

// Verify does the check of `dpkg --verify`, but accepts edited configuration files and missing files, as path-exclude
// leaves them. Any other changed file may be damaged, or hold data that an undo must not rewind.
func (e Paragraph) Verify() error {
	sums, err := e.sums()
	if err != nil {
		return err
	}
	files, err := e.Files()
	for _, f := range files {
		if _, err := os.Lstat(f.Place); sums[f.Path] != "" && !errors.Is(err, fs.ErrNotExist) && MD5Sum(f.Place) != sums[f.Path] {
			return fmt.Errorf("%s was changed since its installation", f.Place)
		}
	}
	return err
}
