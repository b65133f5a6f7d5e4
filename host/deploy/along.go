package deploy

import (
	"maps"

	"github.com/theseusd/theseus/staging"
)

// This file records which trees of several services belong to one release, so that a migration sees them all.

// otherImages returns the images of a package's other services by name, or nil.
func otherImages(facts staging.Facts, name string) (images map[string]string) {
	for _, b := range facts.Services {
		if b.Name == name {
			continue
		}
		if images == nil {
			images = map[string]string{}
		}
		images[b.Name] = b.Image
	}
	return images
}

// renewAlong updates the record of a tree that the host has already. A package that corrects only another service's
// files brings the same tree again.
func (in installation) renewAlong() error {
	if len(in.next.Along) == 0 {
		return nil
	}
	t, err := in.Tree(in.next.Image)
	if err != nil || maps.Equal(t.Along, in.next.Along) {
		return err
	}
	t.Along = in.next.Along
	return in.WriteTree(t)
}
