package stage

import (
	"io"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// admissionArriving inspects the start of an upload.
type admissionArriving struct {
	control *Admission
	exclude []string
	opening staging.Opening
}

// Arriving returns a writer for an upload's bytes from the start. A write fails as soon as Admit is
// certain to refuse the package, which on a slow link saves minutes. The upload still needs Admit
// at the end.
func (c *Admission) Arriving(exclude []string) io.Writer {
	return &admissionArriving{control: c, exclude: exclude}
}

func (a *admissionArriving) Write(b []byte) (int, error) {
	if proof, found := a.opening.Add(b); found {
		if err := a.control.checkEarly(proof, a.exclude); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

// checkEarly returns an error if a package's signed manifest and checksums already show that it will be
// refused. It skips conditions that may change during the upload: members' availability and disk space. Of an upgrade
// in the way it knows only what depends on the package's name; see lookForPlace for the rest.
func (c *Admission) checkEarly(proof staging.Proof, exclude []string) error {
	facts, err := proof.Verify(staging.Trust{AllowUnsigned: true})
	if err != nil {
		return err
	}
	p, err := c.snapshot()
	if err != nil || recorded(p, facts) {
		return err
	}
	if proof.Signature != nil { // a missing signature may still arrive, after the binaries
		trust, err := c.Keys.Now()
		if err != nil {
			return err
		}
		if _, err := proof.Verify(trust); err != nil {
			return err
		}
	}
	a := withFacts(model.Archive{}, facts)
	if wait, refusal := obstacle(p, a); hasSeveralPlaces(p) && wait == 0 && refusal != nil {
		return refusal
	}
	if upgradePending(p, a) {
		return nil
	}
	return checkCompatible(p.Without(exclude...), a)
}

// recorded reports whether the package seems to be the one already on record. Uploading that package again
// is not an error.
func recorded(p ledger.Picture, facts staging.Facts) bool {
	isSame := func(a model.Archive) bool {
		return maps.Equal(a.Images, facts.Images) && service.SameBuilds(a.Services, facts.Services)
	}
	isBeingStaged := p.Staging != nil && isSame(p.Staging.Archive)
	return isBeingStaged || slices.ContainsFunc(p.Runs, func(up *model.Upgrade) bool { return isSame(up.Archive) })
}

// upgradePending reports whether an uncompleted upgrade may still change the version that a package starts from.
func upgradePending(p ledger.Picture, a model.Archive) bool {
	return slices.ContainsFunc(p.RunsAndRelease(), func(up *model.Upgrade) bool {
		return !up.Completed && fsm.Rivals(p.Cluster.Level, up.Archive, a)
	})
}
