package deploy

import (
	"archive/tar"
	"crypto/sha256"
	"io"
	"os"
	"path/filepath"
)

// Contents are the files of a package's tree, with the SHA-256 of the regular ones, by host path.
type Contents map[string][sha256.Size]byte

// ReadContents lists the tar of a tree.
func ReadContents(r io.Reader) (Contents, error) {
	c := Contents{}
	for entries := tar.NewReader(r); ; {
		h, err := entries.Next()
		if err == io.EOF {
			return c, nil
		}
		if err != nil {
			return nil, err
		}
		path := filepath.Join("/", h.Name)
		if c[path], err = sumOf(entries); err != nil {
			return nil, err
		}
		for dir := filepath.Dir(path); dir != "/"; dir = filepath.Dir(dir) {
			c[dir] = [sha256.Size]byte{}
		}
	}
}

// differs reports whether a file's contents differ from those that the package has for path.
func (c Contents) differs(path, file string) bool {
	f, err := os.Open(file)
	if err != nil {
		return true
	}
	defer f.Close()
	sum, err := sumOf(f)
	return err != nil || sum != c[path]
}

func sumOf(r io.Reader) ([sha256.Size]byte, error) {
	sum := sha256.New()
	_, err := io.Copy(sum, r)
	return [sha256.Size]byte(sum.Sum(nil)), err
}
