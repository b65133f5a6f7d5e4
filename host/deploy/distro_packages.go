package deploy

import (
	"context"
	"crypto/md5"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/deb"
)

// DistroPackage is a package in dpkg's database.
type DistroPackage struct {
	deb.Package
	Held bool
}

// paragraph is the output format for dpkg-query --show: a line with the package's state, followed by control
// file fields.
const paragraph = `${db:Status-Want} ${db:Status-Status}\nPackage: ${Package}\nVersion: ${Version}\nArchitecture: ${Architecture}\n` +
	`Multi-Arch: ${Multi-Arch}\nSource: ${Source}\nBreaks: ${Breaks}\nProvides: ${Provides}\n\n`

// show calls each for every named package, or for all packages if there are no names.
func (s Distro) show(ctx context.Context, each func(p DistroPackage, state string), names ...string) error {
	out, err := s.query(ctx, append([]string{"--show", "--showformat=" + paragraph, "--"}, names...)...)
	for text := range strings.SplitSeq(out, "\n\n") {
		status, control, found := strings.Cut(text, "\n")
		if !found || err != nil {
			break
		}
		want, state, _ := strings.Cut(status, " ")
		p := DistroPackage{Held: want == "hold"}
		if p.Package, err = deb.ParseControl([]byte(control)); err == nil {
			each(p, state)
		}
	}
	return err
}

// Package describes one of dpkg's packages. The version is "" if dpkg does not know it.
func (s Distro) Package(ctx context.Context, name string) (found DistroPackage, err error) {
	err = s.show(ctx, func(p DistroPackage, _ string) { found = p }, name)
	return found, err
}

// Installed returns the packages that can meet a dependency, which excludes removed and unconfigured ones.
func (s Distro) Installed(ctx context.Context) (all []deb.Package, err error) {
	err = s.show(ctx, func(p DistroPackage, state string) {
		if state == "installed" || strings.HasPrefix(state, "triggers-") {
			all = append(all, p.Package)
		}
	})
	return all, err
}

// Files returns the paths of the installed package with the same name as p, or none if there is no such
// package.
func (s Distro) Files(ctx context.Context, p deb.Package) ([]string, error) {
	name := p.Name
	if p.MultiArch == "same" { // dpkg may have several packages of that name installed
		name += ":" + p.Arch
	}
	listed, err := s.query(ctx, "--listfiles", "--", name)
	return strings.FieldsFunc(listed, func(r rune) bool { return r == '\n' }), err
}

// DistroSums is a set of MD5 sums, which dpkg keeps of the files that it installed.
type DistroSums map[string]bool

// Sums returns the checksums of the files of the named packages. A package without checksums is skipped.
func (s Distro) Sums(ctx context.Context, names []string) (DistroSums, error) {
	sums := DistroSums{}
	for _, name := range names {
		file, err := s.query(ctx, "--control-path", "--", name, "md5sums")
		if err != nil {
			return nil, err
		}
		if file = strings.TrimSpace(file); file == "" {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(text)) {
			sum, _, _ := strings.Cut(line, " ")
			sums[sum] = true
		}
	}
	return sums, nil
}

// Cover reports whether the sums include every one of the files. It compares only contents, because an
// adopted link has become a copy of its target, which may belong to another package.
func (sums DistroSums) Cover(dir string, paths []string) bool {
	return !slices.ContainsFunc(paths, func(path string) bool {
		if _, err := os.Readlink(dir + path); err == nil {
			return false
		}
		f, err := os.Open(dir + path)
		if err != nil {
			return true
		}
		defer f.Close()
		sum := md5.New()
		_, err = io.Copy(sum, f)
		return err != nil || !sums[fmt.Sprintf("%x", sum.Sum(nil))]
	})
}
