package deploy

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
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

// renewRecord updates the record of a tree that the host has already. A package that corrects only another service's
// files brings the same tree again, and so does one that is signed anew.
func (in installation) renewRecord() error {
	t, err := in.Tree(in.next.Image)
	if model.KindOf(err) == model.NotFound { // the switch to it reports that
		return nil
	}
	if err != nil || maps.Equal(t.Along, in.next.Along) && slices.Equal(t.Signers, in.next.Signers) {
		return err
	}
	if len(in.next.Along) > 0 {
		t.Along = in.next.Along
	}
	t.Signers = in.next.Signers
	return in.WriteTree(t)
}
