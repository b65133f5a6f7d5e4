package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
)

// driftLimit is the maximum number of changed files that Drift lists for a tree.
const driftLimit = 20

// Drift implements host.Host.
func Drift(_ context.Context, l records.Local, name string) ([]string, error) {
	s := l.Service(name)
	v, err := s.View()
	if err != nil || v.Current.Registered {
		return nil, err
	}
	dir := s.TreeDir(v.Current.Image)
	changes, err := tree.Changes(dir, s.Index(v.Current.Image))
	if err != nil {
		return nil, fmt.Errorf("check the tree of %s: %w", name, err)
	}
	found := s.ReplacedLinks(v.Paths)
	for _, change := range changes[:min(len(changes), driftLimit)] {
		if change.Written && isStray(s, change.Path, v.Adoption) {
			found = append(found, describeStray(s, dir, change.Path))
			continue
		}
		found = append(found, fmt.Sprintf("%s in the tree %s: if that is data or configuration, run `theseus service release %s%s`, which keeps it, and adopt only the programs. Otherwise undo the change; or, to keep the change, %s and then restart the service",
			change, dir, name, s.RootFlag(), s.AdoptAgain()))
	}
	if more := len(changes) - driftLimit; more > 0 {
		found = append(found, fmt.Sprintf("%d more files differ in the tree %s", more, dir))
	}
	return found, nil
}

// CheckStrays refuses a tree with new files outside the adopted paths. A program creates such files when it
// writes beside its real path, and would lose them in an upgrade or a release.
func CheckStrays(s records.Service, t records.Tree, a records.Adoption) error {
	if t.Image == "" || a.Unfinished != "" {
		return nil
	}
	written, _ := tree.Written(s.TreeDir(t.Image), s.Index(t.Image)) // ignore the error: adopting again is how a lost index is repaired
	for _, file := range written {
		if isStray(s, file, a) {
			return host.Refused("%s", describeStray(s, s.TreeDir(t.Image), file))
		}
	}
	return nil
}

func isStray(s records.Service, file string, a records.Adoption) bool {
	return !slices.ContainsFunc(a.Paths, func(path string) bool { return tree.Within(file, path) && s.Linked(path) })
}

// describeStray describes a file that was written outside the adopted paths, with a remedy. The remedy starts
// the service only after releasing it, because a service that runs from the tree would not find the moved
// file.
func describeStray(s records.Service, dir, file string) string {
	move := "move that file to " + s.Root + file
	if disk.Exists(s.Root + file) {
		move += " (keep a copy of the one that is there)"
	}
	return fmt.Sprintf("%s was written into the tree of %s, outside the adopted paths: stop the service, %s, run `theseus service release %[2]s%[4]s`, and only then start the service",
		dir+file, s.Name, move, s.RootFlag())
}
