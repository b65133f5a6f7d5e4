package ledger

import (
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
)

// Targeted returns the run that ctx names, or else the default. The returned Picture lacks an upload that does not
// concern the named run.
func (p Picture) Targeted(ctx context.Context) (Picture, *model.Upgrade) {
	up := firstOf(p.Runs, func(up *model.Upgrade) bool { return target.Names(target.Name(ctx), up) })
	if up == nil {
		return p, p.Default()
	}
	if fsm.Keyed(p.Cluster.Level, up) && !up.Completed {
		p.Staging = nil
	}
	return p, up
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
