package pack

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model/manifest"
)

// sources resolves the values of the files field. It unpacks each archive once.
type sources struct {
	dir      string              // of the manifest
	archives map[string]*archive // by file
	local    privacy             // of the sources that are no archives
}

func (s *sources) close() {
	for _, a := range s.archives {
		a.spool.Close()
	}
}

// tree collects and measures the files of a service.
func (s *sources) tree(ctx context.Context, service manifest.Service, files map[string][]manifest.Origin) (*tree, error) {
	t := &tree{service: service.Name, nodes: map[string]node{}}
	for _, hostPath := range service.Paths {
		for _, origin := range files[hostPath] {
			text := strings.ReplaceAll(origin.Text, "$VERSION", service.Version)
			if err := s.collect(ctx, t, hostPath[1:], text); err != nil {
				return nil, fmt.Errorf("line %d, field %q: %w", origin.Line, hostPath, err)
			}
		}
	}
	return t, t.measure(ctx)
}

// collect adds one source to a tree under name.
func (s *sources) collect(ctx context.Context, t *tree, name, origin string) error {
	pattern, inside, isArchive := splitArchive(origin, name)
	if !isArchive {
		if err := checkNotPacked(origin, name); err != nil {
			return err
		}
		return s.collectLocal(t, name, s.resolve(origin))
	}
	file, err := matchOne(s.resolve(pattern))
	if err != nil {
		return err
	}
	if s.archives[file] == nil {
		a, err := readArchive(ctx, file)
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		s.archives[file] = a
	}
	if err := s.archives[file].collect(t, name, inside); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}

func (s *sources) resolve(file string) string {
	if filepath.IsAbs(file) {
		return file
	}
	return filepath.Join(s.dir, file)
}

// epoch matches a Debian epoch such as "1:", which may be present in only one of $VERSION and a file's name.
var epoch = lazyregexp.New(`\d+(:|%3a)`)

// repacked matches the mark, before the revision, of a version from whose source Debian has removed files.
var repacked = lazyregexp.New(`([+~.](ds|dfsg|repack)(\.?\d+)*)+-`)

// matchOne returns the one file that matches a path whose last element may be a glob.
func matchOne(pattern string) (string, error) {
	dir, base := filepath.Dir(pattern), filepath.Base(pattern)
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	fits := func(name string) bool {
		ok, _ := path.Match(epoch.ReplaceAllString(base, ""), epoch.ReplaceAllString(name, ""))
		return ok || name == base
	}
	var matches, marked []string
	for _, e := range entries {
		if fits(e.Name()) {
			matches = append(matches, e.Name())
		} else if fits(repacked.ReplaceAllString(e.Name(), "-")) {
			marked = append(marked, e.Name())
		}
	}
	if len(matches) == 0 {
		matches = marked
	}
	switch len(matches) {
	case 0:
		return "", fmt.Errorf("no file matches %s: put the archive there, or correct its name or the version in the manifest", pattern)
	case 1:
		return filepath.Join(dir, matches[0]), nil
	}
	return "", fmt.Errorf("%s matches %s: keep one of these files, or write its full name", pattern, strings.Join(matches, " and "))
}

// collectLocal adds a file or directory of this machine. A link is followed only if it is the source itself.
func (s *sources) collectLocal(t *tree, name, source string) error {
	root, err := filepath.EvalSymlinks(source)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s does not exist: name a file, a directory or an archive, relative to the manifest", source)
	}
	if err != nil {
		return err
	}
	top, err := os.Stat(root)
	if err != nil {
		return err
	}
	judged := !closedByUmask(top.Mode())
	return filepath.Walk(root, func(file string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		n := node{mode: info.Mode()}
		if n.mode.IsRegular() {
			n.file, n.size = file, info.Size()
		}
		if n.mode&fs.ModeSymlink != 0 {
			if n.link, err = os.Readlink(file); err != nil {
				return err
			}
		}
		below, err := filepath.Rel(root, file)
		if err != nil {
			return err
		}
		inTree := path.Join(name, filepath.ToSlash(below))
		if judged {
			s.local.note(name, inTree, n)
		}
		return t.add(inTree, n)
	})
}
