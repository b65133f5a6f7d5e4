package instance

import (
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/proc"
)

// TreeFinder returns a function that maps a path from /proc to the image of the tree that contains it, or "".
func TreeFinder(s records.Service) func(file string) string {
	dir, err := filepath.EvalSymlinks(s.Dir())
	return func(file string) string {
		below, inside := strings.CutPrefix(file, dir+"/")
		digest, _, _ := strings.Cut(below, "/")
		if image := "sha256:" + digest; err == nil && inside && records.ValidImage.MatchString(image) {
			return image
		}
		return ""
	}
}

// TreesInUse returns the images of the trees whose programs run, as far as this user can see.
func TreesInUse(s records.Service) (images []string) {
	treeOf := TreeFinder(s)
	for _, pid := range proc.All() {
		if image := treeOf(proc.Executable(pid).Path); image != "" {
			images = append(images, image)
		}
	}
	return images
}
