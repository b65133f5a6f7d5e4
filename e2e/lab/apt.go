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
	Depends       string
	// Files holds contents by path. A file is executable if it is a script or a program, and those in /etc are
	// configuration files. Maintainer scripts have paths such as /DEBIAN/postinst.
	Files map[string]string
}

func (d Deb) control() string {
	text := fmt.Sprintf("Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: Nobody <nobody@example.com>\nDescription: a package for tests\n", d.Name, d.Version)
	if d.Depends != "" {
		text += "Depends: " + d.Depends + "\n"
	}
	return text
}

// Build writes the package to a directory, which it creates, and returns its path.
func (d Deb) Build(ctx context.Context, to string) (file string, err error) {
	file = filepath.Join(to, d.Name+"_"+d.Version+"_all.deb")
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
			return "", err
		}
	}
	_, err = Output(ctx, "/", nil, "dpkg-deb", "--build", "--root-owner-group", "-Znone", dir, file) // dpkg computes the checksums of the files
	return file, err
}

// Repository is a flat, unsigned apt repository in the shared directory of a Network.
type Repository struct {
	dir     string
	entries map[string]string // the entries of the package index, by package
	changed time.Time
	label   string // a line of its Release file
}

// RepositorySource is the line of sources.list for a Repository.
const RepositorySource = "deb [trusted=yes] file:" + SharedDir + "/apt ./"

// NewRepository returns the network's repository. It exists after the first Publish.
func (n *Network) NewRepository() *Repository {
	return &Repository{dir: filepath.Join(n.Shared, "apt"), entries: map[string]string{}, changed: time.Now().Add(-time.Hour)}
}

// NewSecurityRepository is like NewRepository, for a repository whose packages count as security updates.
func (n *Network) NewSecurityRepository() *Repository {
	r := n.NewRepository()
	r.label = "Label: Lab-Security\n"
	return r
}

// Publish builds packages, and offers them instead of their earlier versions.
func (r *Repository) Publish(ctx context.Context, debs ...Deb) error {
	for _, d := range debs {
		file, err := d.Build(ctx, r.dir)
		if err == nil {
			err = r.add(d.Name, d.control(), file)
		}
		if err != nil {
			return err
		}
	}
	return r.writeIndex()
}

// PublishFiles is like Publish for packages that are built already.
func (r *Repository) PublishFiles(ctx context.Context, files ...string) error {
	for _, file := range files {
		control, err := Output(ctx, "/", nil, "dpkg-deb", "--field", file)
		if err != nil {
			return err
		}
		name, _, _ := strings.Cut(filepath.Base(file), "_")
		to := filepath.Join(r.dir, strings.ReplaceAll(filepath.Base(file), "%", "_"))
		if err := errors.Join(os.MkdirAll(r.dir, 0o755), os.RemoveAll(to), CopyFile(file, to), r.add(name, control, to)); err != nil {
			return err
		}
	}
	return r.writeIndex()
}

// Rebuild offers an update of one of Debian's packages from InstallDebian, with +suffix after its version. change is a
// script that runs in the package's tree, with the suffix as $1.
func (r *Repository) Rebuild(ctx context.Context, name, suffix, change string) error {
	dir, err := os.MkdirTemp("", "rebuild-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	// A package is in both directories if another one depends on it.
	script := `dpkg-deb -R $(ls "$0"/base/"$3"_*.deb "$0"/newest/"$3"_*.deb 2>/dev/null | tail -n 1) tree; cd tree
		sed -i "/^Version:/s/$/+$1/" DEBIAN/control; rm DEBIAN/md5sums
		` + change + `; dpkg-deb -Znone --build . "$2"`
	file := filepath.Join(dir, name+"_"+suffix+".deb")
	if _, err := Output(ctx, dir, nil, "sh", "-ec", script, filepath.Join(r.dir, "../debs"), suffix, file, name); err != nil {
		return err
	}
	return r.PublishFiles(ctx, file)
}

func (r *Repository) add(name, control, file string) error {
	content, err := os.ReadFile(file)
	r.entries[name] = fmt.Sprintf("%sFilename: ./%s\nSize: %d\nSHA256: %x\n", control, filepath.Base(file), len(content), sha256.Sum256(content))
	return err
}

func (r *Repository) writeIndex() error {
	if err := os.MkdirAll(r.dir, 0o755); err != nil {
		return err
	}
	r.changed = r.changed.Add(time.Second) // apt assumes that a file with the same time is unchanged
	index := strings.Join(slices.Sorted(maps.Values(r.entries)), "\n")
	release := fmt.Sprintf("Origin: Lab\n%sDate: %s\nSHA256:\n %x %d Packages\n",
		r.label, r.changed.UTC().Format(time.RFC1123), sha256.Sum256([]byte(index)), len(index))
	return errors.Join(r.replace("Packages", index), r.replace("Release", release))
}

func (r *Repository) replace(name, text string) error {
	file := filepath.Join(r.dir, name)
	return errors.Join(os.WriteFile(file+".new", []byte(text), 0o644), os.Chtimes(file+".new", r.changed, r.changed), os.Rename(file+".new", file))
}

// DebianBuilds returns NAME=VERSION of the oldest and the newest build that this machine's apt offers of each package.
func DebianBuilds(ctx context.Context, names ...string) (oldest, newest []string, err error) {
	return buildsIn(ctx, os.Environ(), names)
}

func buildsIn(ctx context.Context, env, names []string) (oldest, newest []string, err error) {
	offers, err := Output(ctx, "/", env, "apt-cache", append([]string{"madison"}, names...)...)
	if err != nil {
		return nil, nil, err
	}
	builds := map[string][]string{} // newest first
	for line := range strings.Lines(offers) {
		if fields := strings.Split(line, "|"); strings.HasSuffix(strings.TrimSpace(line), "Packages") {
			name := strings.TrimSpace(fields[0])
			builds[name] = append(builds[name], name+"="+strings.TrimSpace(fields[1]))
		}
	}
	for _, name := range names {
		offered := builds[name]
		if len(offered) == 0 {
			return nil, nil, fmt.Errorf("apt offers no package %s: run apt-get update", name)
		}
		oldest = append(oldest, offered[len(offered)-1])
		newest = append(newest, offered[0])
	}
	return oldest, newest, nil
}
