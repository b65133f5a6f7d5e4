package admission

import (
	"io"
	"maps"
	"reflect"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// arriving is an upload of which only the beginning is there.
type arriving struct {
	control *Control
	exclude []string
	opening staging.Opening
}

// Arriving takes an upload from its first byte on. A write fails when Admit would refuse the archive
// whatever comes behind: over a slow line that is known minutes before the last byte. What it lets pass
// is not admitted.
func (c *Control) Arriving(exclude []string) io.Writer {
	return &arriving{control: c, exclude: exclude}
}

func (a *arriving) Write(b []byte) (int, error) {
	if proof, found := a.opening.Add(b); found {
		if err := a.control.foresee(proof, a.exclude); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

// foresee judges a package by its proof, but for what may change until all of it is here: members
// come back, disks get room, and an upgrade in progress ends.
func (c *Control) foresee(proof staging.Proof, exclude []string) error {
	facts, err := proof.Verify(staging.Trust{AllowUnsigned: true})
	if err != nil {
		return err
	}
	p, err := c.look()
	if err != nil || recorded(p, facts) {
		return err
	}
	if proof.Signature != nil { // otherwise it may stand behind the programs
		trust, err := c.Trust()
		if err != nil {
			return err
		}
		if _, err := proof.Verify(trust); err != nil {
			return err
		}
	}
	if moving(p) {
		return nil
	}
	return fits(p.Without(exclude...), stated(model.Archive{}, facts))
}

// recorded reports whether a package may be the one that is on record: that is no error.
func recorded(p ledger.Picture, facts staging.Facts) bool {
	return p.Upgrade != nil && maps.Equal(p.Upgrade.Archive.Images, facts.Images) && reflect.DeepEqual(p.Upgrade.Archive.Services, facts.Services)
}

// moving reports whether the cluster may come to another version automatically.
func moving(p ledger.Picture) bool {
	unfinished := func(up *model.Upgrade) bool { return up != nil && !up.Completed }
	return unfinished(p.Upgrade) || unfinished(p.Release)
}
