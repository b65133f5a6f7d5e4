package stage

import (
	"context"
	"fmt"
	"io"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/store/fsm"
)

// attestOnce is like attest, but remembers a good result.
func (a *Attester) attestOnce(ctx context.Context, s *model.Staging) (reasons []string) {
	if a.verified == s.ID {
		return nil
	}
	if reasons = a.attest(ctx, s.Archive); len(reasons) == 0 {
		a.verified = s.ID
	}
	return reasons
}

// attest verifies this member's copy of the package, checks that the member can replace its binary, and
// unpacks the new one.
func (a *Attester) attest(ctx context.Context, of model.Archive) []string {
	a.Loop.Busy(AttestLimit)
	if err := a.verify(ctx, of); err != nil { // verify even if this member already runs the image, since it may pass the package on
		return []string{err.Error()}
	}
	if of.RunsOn(a.Self) {
		return nil
	}
	return a.Unpack(ctx, of)
}

// verify reads this member's copy from disk. The copy must match the announced digest and be signed
// by keys that this member trusts, since the receiver may be compromised.
func (a *Attester) verify(ctx context.Context, of model.Archive) error {
	sum := a.stopHasher()
	archive, err := a.Store.Archive(of.Digest)
	if err != nil {
		return fmt.Errorf("open its copy of the archive: %w", err)
	}
	if err := advance(ctx, sum, archive); err != nil {
		return fmt.Errorf("read its copy of the archive: %w", err)
	}
	size, err := archive.Size()
	if err != nil {
		return fmt.Errorf("read its copy of the archive: %w", err)
	}
	switch digest, hashed := sum.Digest(); {
	case hashed != size:
		return fmt.Errorf("read its copy of the archive: chunk %d is missing or incomplete", hashed/fsm.ChunkSize)
	case size != of.Size || digest != of.Digest:
		return fmt.Errorf("its copy of the archive is %d bytes with digest sha256:%s, expected %d bytes with digest sha256:%s", size, digest, of.Size, of.Digest)
	}
	return a.signed(ctx, archive, size, a.Uploads.Holds(of.Digest))
}

// signed verifies the package against this member's trusted keys. If this process has already admitted the
// package, its files are not hashed again: the package's digest shows that they are unchanged.
func (a *Attester) signed(ctx context.Context, archive io.ReaderAt, size int64, admitted bool) error {
	pkg, err := staging.OpenContext(ctx, archive, size, a.Limits)
	if err != nil {
		return err
	}
	trust, err := a.Uploads.Admission.Keys.Now()
	if err != nil {
		return err
	}
	if !admitted {
		_, err = pkg.Verify(ctx, trust)
		return err
	}
	proof, err := pkg.Proof()
	if err == nil {
		_, err = proof.Verify(trust)
	}
	return err
}
