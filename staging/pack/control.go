package pack

import (
	"archive/tar"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/model/manifest"
)

const (
	maxControl    = 1 << 20
	maxControlTar = 256 << 20 // large, because control.tar holds a checksum for every file
)

// readControl reads the control file in a deb's control.tar.
func readControl(r io.Reader, compression string) (p deb.Package, err error) {
	data, err := decompress(r, compression)
	if err != nil {
		return p, err
	}
	defer data.Close()
	in := tar.NewReader(io.LimitReader(data, maxControlTar))
	for {
		h, err := in.Next()
		switch {
		case err != nil:
			return p, err
		case relative(h.Name) != "control":
			continue
		case h.Size > maxControl:
			return p, fmt.Errorf("too large: %d bytes", h.Size)
		}
		text, err := io.ReadAll(in)
		if err != nil {
			return p, err
		}
		if p, err = deb.ParseControl(text); err != nil {
			return p, err
		}
		return p, p.Check()
	}
}

// addDeb notes that some files of the tree come from a Debian package.
func (t *tree) addDeb(p deb.Package) error {
	i, found := slices.BinarySearchFunc(t.debs, p, func(a, b deb.Package) int { return cmp.Compare(a.Name, b.Name) })
	switch {
	case !found:
		t.debs = slices.Insert(t.debs, i, p)
	case t.debs[i].Version != p.Version:
		return fmt.Errorf("this file is the Debian package %s, but service %s also takes files from %s: take all files from one version", p, t.service, t.debs[i])
	}
	return nil
}

// debsOf returns the Debian packages of the tree t, and those of the package's other trees.
func debsOf(t *tree, all []*tree) manifest.Debs {
	d := manifest.Debs{Own: t.debs}
	for _, other := range all {
		for _, p := range other.debs {
			if !slices.ContainsFunc(slices.Concat(d.Own, d.Along), func(have deb.Package) bool { return have.Name == p.Name }) {
				p.Depends = "" // p's dependencies are checked with the service that p belongs to
				d.Along = append(d.Along, p)
			}
		}
	}
	return d
}

// debVersionWarning returns a warning if none of a service's Debian packages has the service's version, or
// "".
func debVersionWarning(s manifest.Service) string {
	if len(s.Debs.Own) == 0 || s.Debs.Version(s.Version) != "" {
		return ""
	}
	var names []string
	for _, p := range s.Debs.Own {
		names = append(names, p.String())
	}
	return fmt.Sprintf("the manifest gives %s the version %s, and its files come from %s: the upgrade fails on the first host unless running-version prints %[2]s",
		s.Name, s.Version, strings.Join(names, ", "))
}
