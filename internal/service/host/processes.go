package host

import (
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/internal/service/host/proc"
)

// treeFinder returns a function that maps a path from /proc to the image of the tree that contains it, or "".
func (s service) treeFinder() func(file string) string {
	dir, err := filepath.EvalSymlinks(s.dir())
	return func(file string) string {
		below, inside := strings.CutPrefix(file, dir+"/")
		digest, _, _ := strings.Cut(below, "/")
		if image := "sha256:" + digest; err == nil && inside && validImage().MatchString(image) {
			return image
		}
		return ""
	}
}

// treesInUse returns the images of the trees whose programs run, as far as this user can see.
func (s service) treesInUse() (images []string) {
	treeOf := s.treeFinder()
	for _, pid := range proc.All() {
		if image := treeOf(proc.Executable(pid).Path); image != "" {
			images = append(images, image)
		}
	}
	return images
}

// realPlace resolves the symlinks in a file's parent directories, as far as those exist. It does not resolve
// the file itself.
func realPlace(file string) string {
	dir, err := filepath.EvalSymlinks(filepath.Dir(file))
	if err != nil && file != "/" {
		dir = realPlace(filepath.Dir(file))
	}
	return filepath.Join(dir, filepath.Base(file))
}
