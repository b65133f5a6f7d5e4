package tree

import (
	"archive/tar"
	"io"
	"path/filepath"
)

// OutwardLinks returns the links in a tree's tar that point outside the layout's paths, in the form of Layout.Links.
func (l Layout) OutwardLinks(r io.Reader) (map[string]string, error) {
	links := map[string]string{}
	for entries := tar.NewReader(r); ; {
		h, err := entries.Next()
		if err == io.EOF {
			return links, nil
		}
		if err != nil {
			return nil, refuse("its tree cannot be read (%v)", err)
		}
		path := filepath.Join("/", h.Name)
		if h.Typeflag == tar.TypeSymlink && !l.staysInside(path, h.Linkname) {
			links[path] = absolute(filepath.Dir(l.Root+path), h.Linkname)
		}
	}
}
