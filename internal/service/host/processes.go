package host

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/internal/service/host/tree"
	"github.com/theseusd/theseus/internal/service/host/unit"
)

// treeFinder returns a function that names the image of the tree that a file in /proc leads
// into, or "".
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
	processes, _ := os.ReadDir("/proc")
	for _, p := range processes {
		if _, err := strconv.Atoi(p.Name()); err != nil {
			continue
		}
		exe, _ := os.Readlink("/proc/" + p.Name() + "/exe")
		if image := treeOf(exe); image != "" && !slices.Contains(images, image) {
			images = append(images, image)
		}
	}
	return images
}

// stale describes a process of the unit that runs other files than those of the current tree.
// For an interpreter, which is in no tree, the files that it has open count, such as its script.
func (s service) stale(ctx context.Context, current treeRecord) (string, error) {
	m := current.Manifest
	pids, err := unit.Unit{Name: m.Unit, Timeout: m.Timeout}.Processes(ctx)
	if err != nil {
		return "", err
	}
	treeOf := s.treeFinder()
	for _, pid := range pids {
		proc := "/proc/" + strconv.Itoa(pid)
		exe, _ := os.Readlink(proc + "/exe") // the process may have ended
		files := []string{exe}
		if treeOf(exe) == "" && pid == pids[0] {
			files = append(files, openFiles(proc)...)
		}
		for _, file := range files {
			image := treeOf(file)
			if image != "" && image != current.Image || !current.Baseline && s.replacedAtAdoption(m.Paths, file) {
				return fmt.Sprintf("process %d of %s runs %s, which is not in the current tree %s", pid, m.Unit, file, s.treeDir(current.Image)), nil
			}
		}
	}
	return "", nil
}

func openFiles(proc string) (files []string) {
	entries, _ := os.ReadDir(proc + "/fd")
	for _, e := range entries {
		if file, err := os.Readlink(proc + "/fd/" + e.Name()); err == nil {
			files = append(files, file)
		}
	}
	return files
}

// replacedAtAdoption reports whether a file in /proc is one that adoption copied and deleted.
func (s service) replacedAtAdoption(paths []string, file string) bool {
	file, deleted := strings.CutSuffix(file, " (deleted)")
	return deleted && slices.ContainsFunc(paths, func(path string) bool {
		place := realPlace(s.root + path)
		return tree.Within(file, place) || tree.Within(file, spare(place))
	})
}

// realPlace resolves the links above a file, as far as its directories exist.
func realPlace(file string) string {
	dir, err := filepath.EvalSymlinks(filepath.Dir(file))
	if err != nil && file != "/" {
		dir = realPlace(filepath.Dir(file))
	}
	return filepath.Join(dir, filepath.Base(file))
}
