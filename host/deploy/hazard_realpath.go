package deploy

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/host/tree"
)

// realPath reports an adopted link to a program in another directory, if that program may locate its files
// relative to its real path. In a tree, a copy of the program replaces the link, so those files would no
// longer be next to it.
func (s Adoptee) realPath(p place) []finding {
	root, _ := filepath.EvalSymlinks(s.Root + "/")
	beside, _ := filepath.EvalSymlinks(filepath.Dir(s.Root + p.path))
	trees, _ := filepath.EvalSymlinks(s.Root + s.Trees)
	dir := filepath.Dir(p.real)
	if p.files[p.path].IsDir() || dir == beside || trees != "" && tree.Within(dir, trees) || !hasNeighbours(p.real) || !findsItself(p.real) {
		return nil
	}
	return []finding{{path: p.path, why: fmt.Sprintf("is a link to %s, which may load other files from its own directory", p.real),
		remedy: fmt.Sprintf("in the manifest's files field, name %s instead; the link then follows every upgrade", filepath.Join("/", strings.TrimPrefix(p.real, root)))}}
}

func hasNeighbours(file string) bool {
	dir := filepath.Dir(file)
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if e.Name() != filepath.Base(file) && !isDocument("/"+e.Name()) {
			return true
		}
	}
	return strings.HasSuffix(dir, "bin") || strings.HasSuffix(dir, "/libexec")
}

// findsItself reports whether a file can learn its real path: it is a script or an archive, the
// dynamic loader searches from its $ORIGIN, or it reads /proc/self/exe.
func findsItself(file string) bool {
	raw, _ := os.ReadFile(file) // ignore the error: copying the file reports it later
	return !bytes.HasPrefix(raw, []byte("\x7fELF")) || bytes.Contains(raw, []byte("$ORIGIN")) || bytes.Contains(raw, []byte("${ORIGIN}")) || bytes.Contains(raw, []byte("/proc/self/exe"))
}
