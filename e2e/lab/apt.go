package lab

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Deb describes a Debian package.
type Deb struct {
	Name, Version string
	// Files holds contents by path. A file is executable if it is a script or a program, and those in /etc are
	// configuration files. Maintainer scripts have paths such as /DEBIAN/postinst.
	Files map[string]string
}

func (d Deb) control() string {
	return fmt.Sprintf("Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: Nobody <nobody@example.com>\nDescription: a package for tests\n", d.Name, d.Version)
}

func (d Deb) build(ctx context.Context, file string) error {
	dir := file + ".files"
	defer os.RemoveAll(dir)
	files := map[string]string{"/DEBIAN/control": d.control()}
	for path, content := range d.Files {
		if files[path] = content; strings.HasPrefix(path, "/etc/") {
			files["/DEBIAN/conffiles"] += path + "\n"
		}
	}
	for path, content := range files {
		mode := os.FileMode(0o644)
		if strings.HasPrefix(content, "#!") || strings.HasPrefix(content, "\x7fELF") {
			mode = 0o755
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(dir+path), 0o755), os.WriteFile(dir+path, []byte(content), mode)); err != nil {
			return err
		}
	}
	_, err := Output(ctx, "/", nil, "dpkg-deb", "--build", "--root-owner-group", "-Znone", dir, file) // dpkg computes the checksums of the files
	return err
}

// Repository is a flat, unsigned apt repository in the shared directory of a Network.
type Repository struct {
	dir     string
	entries map[string]string // of the index, by package
	changed time.Time
}

// RepositorySource is the line of sources.list for a Repository.
const RepositorySource = "deb [trusted=yes] file:" + SharedDir + "/apt ./"

// NewRepository returns the network's repository. It exists after the first Publish.
func (n *Network) NewRepository() *Repository {
	return &Repository{dir: filepath.Join(n.Shared, "apt"), entries: map[string]string{}, changed: time.Now().Add(-time.Hour)}
}

// Publish builds packages, and offers them instead of their earlier versions.
func (r *Repository) Publish(ctx context.Context, debs ...Deb) error {
	for _, d := range debs {
		name := d.Name + "_" + d.Version + "_all.deb"
		if err := d.build(ctx, filepath.Join(r.dir, name)); err != nil {
			return err
		}
		content, err := os.ReadFile(filepath.Join(r.dir, name))
		if err != nil {
			return err
		}
		r.entries[d.Name] = fmt.Sprintf("%sFilename: ./%s\nSize: %d\nSHA256: %x\n", d.control(), name, len(content), sha256.Sum256(content))
	}
	r.changed = r.changed.Add(time.Second) // apt takes a file with the same time for unchanged
	index := strings.Join(slices.Sorted(maps.Values(r.entries)), "\n")
	release := fmt.Sprintf("Origin: Lab\nDate: %s\nSHA256:\n %x %d Packages\n", r.changed.UTC().Format(time.RFC1123), sha256.Sum256([]byte(index)), len(index))
	return errors.Join(r.replace("Packages", index), r.replace("Release", release))
}

func (r *Repository) replace(name, text string) error {
	file := filepath.Join(r.dir, name)
	return errors.Join(os.WriteFile(file+".new", []byte(text), 0o644), os.Chtimes(file+".new", r.changed, r.changed), os.Rename(file+".new", file))
}
