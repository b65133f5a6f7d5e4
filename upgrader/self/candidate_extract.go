package self

import (
	"context"
	"errors"
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Unpack checks the prerequisites and extracts this member's new binary. It returns the problems found, if
// any.
func (e *Examiner) Unpack(ctx context.Context, a model.Archive) []string {
	if found := e.Prerequisites(ctx); len(found) > 0 {
		return found
	}
	if _, err := e.Extract(ctx, a); err != nil {
		return []string{err.Error()}
	}
	return nil
}

// Extract extracts this member's new binary beside the old one. If the package has been unstaged, it fetches
// the binary from a peer that runs it.
func (e *Examiner) Extract(ctx context.Context, a model.Archive) (path string, err error) {
	pkg, err := e.OpenPackage(ctx, a)
	if errors.Is(err, fsm.ErrNotFound) {
		return e.Releases.Fetch(ctx, a.Images[e.Self.Platform])
	}
	if err != nil {
		return "", err
	}
	if err := e.Keys.Vouch(pkg, a); err != nil {
		return "", err
	}
	bin, _, err := pkg.Binary(e.Self.Platform)
	if err != nil {
		return "", fmt.Errorf("find the binary for %s: %w", e.Self.Platform, err)
	}
	defer bin.Close()
	return e.Own.Extract(ctx, bin, a.Images[e.Self.Platform])
}

// Vouched returns an error unless a currently trusted key has signed a package.
func (e *Examiner) Vouched(ctx context.Context, a model.Archive) error { return e.Keys.Check(ctx, a) }
