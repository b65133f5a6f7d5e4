package deploy

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
)

// Prune implements host.Host. It also keeps a tree that a process still runs from.
func Prune(ctx context.Context, l records.Local, name string, keep []string) error {
	s := l.Service(name)
	v, err := s.View()
	if err != nil {
		return err
	}
	unlockInstall, err := s.LockInstall(ctx, records.InstallWait)
	if err != nil {
		return err
	}
	defer unlockInstall()
	// Only the records are deleted under the switch lock, so that a switch does not wait while large trees
	// are deleted.
	unlockSwitch, err := s.LockSwitch(ctx, records.SwitchLimit(v.Current))
	if err != nil {
		return err
	}
	keep, err = retire(s, keep)
	unlockSwitch()
	if err != nil {
		return err
	}
	return deleteTrees(s, keep)
}

// retire removes the records of the trees that are no longer needed, and returns the images of the remaining
// trees.
func retire(s records.Service, keep []string) ([]string, error) {
	v, err := s.View()
	if err != nil {
		return nil, err
	}
	keep = slices.Concat(keep, []string{v.Current.Image, v.Kept}, instance.TreesInUse(s))
	if v.Current.Baseline {
		keep = append(keep, v.Retained...)
	}
	if v.Intent != nil {
		keep = append(keep, v.Intent.From, v.Intent.To)
	}
	images, err := s.Installed()
	for _, image := range images {
		if !slices.Contains(keep, image) {
			err = errors.Join(err, Forget(s, image))
		}
	}
	return keep, err
}

// deleteTrees deletes all trees except those in keep, and the remains of an interrupted install.
func deleteTrees(s records.Service, keep []string) error {
	entries, err := os.ReadDir(s.Dir())
	for _, e := range entries {
		digest, _, _ := strings.Cut(e.Name(), ".")
		if image := "sha256:" + digest; e.Name() == records.ScratchDir || records.ValidImage.MatchString(image) && !slices.Contains(keep, image) {
			if e.Name() == digest { // the tree's directory, which is listed before its index
				err = errors.Join(err, Discard(s, image))
			} else if err == nil {
				err = os.RemoveAll(s.File(e.Name()))
			}
		}
	}
	return err
}
