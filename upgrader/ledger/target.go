package ledger

import (
	"cmp"
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
)

// Targeted returns the run that ctx names. Otherwise it returns the one that shows best why there is none: another version of
// that package, or else the default. The returned Picture lacks an upload that does not concern the named run.
func (p Picture) Targeted(ctx context.Context) (Picture, *model.Upgrade) {
	name := target.Name(ctx)
	if name == "" {
		return p, p.Default()
	}
	up := firstOf(p.Runs, func(up *model.Upgrade) bool { return target.Names(name, up) })
	if p.Staging != nil && !p.uploadConcerns(name, up) {
		p.Staging = nil
	}
	if up != nil {
		return p, up
	}
	if p.Release != nil && target.Names(name, p.Release) && p.Default() != nil && p.Separate(p.Default().Archive) {
		return p, nil // see OrRelease
	}
	otherVersion := firstOf(p.Runs, func(up *model.Upgrade) bool { return target.CheckVersion(name, up.Archive) != nil })
	return p, cmp.Or(otherVersion, p.Default())
}

// uploadConcerns reports whether the package that is being staged has a name, or would take the place of up, the run with that
// name. up may be nil.
func (p Picture) uploadConcerns(name string, up *model.Upgrade) bool {
	upload := p.Staging.Archive
	switch {
	case up == nil:
		return !p.Separate(upload) || target.NamesArchive(name, upload)
	case p.Separate(upload), p.Separate(up.Archive):
		return target.NamesArchive(name, upload)
	}
	return !fsm.Keyed(p.Cluster.Level, up) || up.Completed
}

// Target is like Targeted, but returns no other run than the named one. It fails unless that is on record, being staged,
// or the release that OrRelease would return.
func (p Picture) Target(ctx context.Context) (Picture, *model.Upgrade, error) {
	name := target.Name(ctx)
	p, up := p.Targeted(ctx)
	if name == "" {
		return p, up, nil
	}
	if s := p.Staging; s != nil {
		if !target.NamesArchive(name, s.Archive) {
			return p, nil, refuseName(name, s.Archive)
		}
		if up != nil && target.IsDigest(name) && target.Names(name, up) {
			return p, up, nil // the same package is staged again
		}
		return p, nil, nil
	}
	shown := p.OrRelease(up)
	switch {
	case shown == nil && target.IsPackage(name):
		return p, nil, NotOpen{target.NotOpen(name)}
	case shown != nil && !target.Names(name, shown):
		return p, nil, refuseName(name, shown.Archive)
	}
	return p, up, nil
}

// refuseName returns the error for a name that no open run has. found is what the cluster has instead.
func refuseName(name string, found model.Archive) error {
	if err := target.CheckVersion(name, found); err != nil {
		return err
	}
	return NotOpen{target.Mismatch(name, found)}
}

// NotOpen is the error for a request whose run has ended, or never existed.
type NotOpen struct{ error }

func (e NotOpen) Unwrap() error { return e.error }
