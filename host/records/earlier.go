package records

import (
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// This file says to which earlier releases a host may return. It trusts only the host's own records.

// HasLeft reports whether the service has run from a tree on this host, and now runs from another.
func (v View) HasLeft(image string) bool {
	return image != v.Current.Image && (image == v.Kept || slices.Contains(v.Superseded, image))
}

// Earlier returns the record of a tree that the service has left, if its signer is still trusted.
func (s Service) Earlier(v View, image string) (Tree, error) {
	t, err := s.Tree(image)
	if model.KindOf(err) == model.NotFound || err == nil && !v.HasLeft(image) {
		return t, host.Refused("this host does not keep %s as an earlier release of %s", image, s.Name)
	}
	if err != nil {
		return t, err
	}
	if err := s.admits(v.Adoption, t.Manifest); err != nil {
		return t, err
	}
	pinned, _, err := s.TrustedKeys(v.Adoption, nil)
	switch {
	case err != nil:
		return t, err
	case len(t.Signers) == 0 && revokes(pinned.Lists):
		return t, host.Refused("the signer of %s %s is not on record, and a key has been revoked: %s", s.Name, t.Manifest.Version, ShipAgain)
	case len(v.Keys) > 0:
		return t, s.CheckSigner(t, pinned.Keys)
	}
	return t, nil
}

// ShipAgain is the remedy for a tree that the host cannot return to.
const ShipAgain = "choose another version, or ship that code in a new package"

// CheckSigner refuses a tree that has signers, and none among the trusted keys.
func (s Service) CheckSigner(t Tree, trusted []string) error {
	hasSigned := func(key string) bool {
		return slices.ContainsFunc(t.Signers, func(signer string) bool { return staging.KeyBytes(signer) == staging.KeyBytes(key) })
	}
	if len(t.Signers) == 0 || slices.ContainsFunc(trusted, hasSigned) {
		return nil
	}
	return host.Refused("the key that has signed %s %s is no longer trusted: %s", s.Name, t.Manifest.Version, ShipAgain)
}

func revokes(lists []model.KeyList) bool {
	return slices.ContainsFunc(lists, func(signed model.KeyList) bool {
		l, err := staging.ParseKeyList(signed.List)
		return err != nil || len(l.Revoked) > 0
	})
}

// Usable returns the record of a tree whose commands may run: one that is Reachable or Earlier.
func (s Service) Usable(v View, image string) (Tree, error) {
	t, err := s.Reachable(v, image)
	if err != nil && v.HasLeft(image) {
		return s.Earlier(v, image)
	}
	return t, err
}

// TrustedKeys returns a service's keys after applying the stored and the offered key lists. changed is true if an
// offered list made a difference.
func (s Service) TrustedKeys(a Adoption, offered []model.KeyList) (p staging.PinnedKeys, changed bool, err error) {
	stored, err := disk.ReadOptional[[]model.KeyList](s.File(KeyListsFile))
	if err != nil {
		return p, false, err
	}
	p, err = staging.PinKeys(a.Keys, a.OwnKeys, slices.Concat(stored, offered))
	return p, !slices.Equal(p.Lists, stored), err
}
