package deploy

import (
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
)

// This file keeps the trees of earlier releases, and checks one before the service returns to it.

// checkEarlier returns an error unless the service may return to a tree.
func checkEarlier(l records.Local, s records.Service, v records.View, image string) error {
	t, err := s.Earlier(v, image)
	if err != nil {
		return err
	}
	if len(v.Keys) == 0 && l.Trust != nil {
		trust, err := l.Trust()
		if err != nil {
			return err
		}
		if err := s.CheckSigner(t, trust.Keys()); err != nil {
			return err
		}
	}
	dir := s.TreeDir(image)
	var changes []tree.Change
	var exposes bool
	var walks errgroup.Group // both at once, because a drained instance may be waiting
	walks.Go(func() (err error) {
		changes, err = tree.Changes(dir, s.Index(image))
		return err
	})
	walks.Go(func() (err error) {
		exposes, err = tree.Layout{Root: s.Root, Paths: v.Paths, Links: v.Links}.Exposes(s.TreeDir(v.Current.Image), dir)
		return err
	})
	err = walks.Wait() // a change explains an error of the other walk
	if len(changes) > 0 {
		return host.Refused("%s in the tree %s: undo that change, or %s", changes[0], dir, records.ShipAgain)
	}
	if err != nil {
		return fmt.Errorf("check the tree of %s %s: %w", s.Name, t.Manifest.Version, err)
	}
	if exposes {
		return host.Refused("the tree %s would expose a file that is private now: %s", dir, records.ShipAgain)
	}
	return s.KeepsTypes(v, dir, t.Manifest)
}

// earlierShare is the divisor of a disk's size that gives the room for the earlier releases of all services.
const earlierShare = 10

// Affordable implements host.Host. It needs only read access. The host's services have equal shares.
func Affordable(l records.Local, name string, images []string) ([]string, error) {
	s := l.Service(name)
	var disk unix.Statfs_t
	if err := unix.Statfs(s.Dir(), &disk); err != nil {
		return nil, fmt.Errorf("measure the disk of %s: %w", s.Dir(), err)
	}
	services, err := records.ServicesBelow(l.Root)
	if err != nil {
		return nil, err
	}
	room := int64(disk.Blocks) * int64(disk.Bsize) / earlierShare / int64(max(len(services), 1))
	return fitting(s, images, room), nil
}

// fitting returns the first of some trees, and the next ones while all fit into room bytes.
func fitting(s records.Service, images []string, room int64) []string {
	for i, image := range images {
		room -= treeSize(s.TreeDir(image))
		if room < 0 && i > 0 {
			return images[:i]
		}
	}
	return images
}

// treeSizes caches sizeOf by directory. The name of a tree fixes its contents.
var treeSizes sync.Map

func treeSize(dir string) int64 {
	size, known := treeSizes.Load(dir)
	if !known {
		size = sizeOf(dir)
		treeSizes.Store(dir, size)
	}
	return size.(int64)
}
