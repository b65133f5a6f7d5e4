package stage

import (
	"context"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/blob"
)

// hashEvery is the polling interval for new chunks. It doubles up to hashAtLeast while none arrives. Polling is
// needed because a chunk's arrival changes no record.
const (
	hashEvery   = 20 * time.Millisecond
	hashAtLeast = time.Second
)

// hasher hashes this member's copy of a package while its chunks arrive, so that little is left to
// do at the end.
type hasher struct {
	staging string // ID of the staging
	cancel  context.CancelFunc
	done    chan struct{}
	sum     blob.Sum // belongs to the goroutine until done is closed
}

// startHasher starts a hasher for a staging, unless one is already running for it.
func (a *Attester) startHasher(ctx context.Context, s *model.Staging) {
	if a.hasher != nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	h := &hasher{staging: s.ID, cancel: cancel, done: make(chan struct{})}
	a.hasher = h
	go func() {
		defer close(h.done)
		for pause := hashEvery; ; pause = min(2*pause, hashAtLeast) {
			before := h.sum.Size()
			// The file may not exist yet, so ignore an error here. If it persists, verify reports it when it
			// continues the hash.
			if archive, err := a.Store.Archive(s.Archive.Digest); err == nil {
				_ = advance(ctx, &h.sum, archive)
			}
			if h.sum.Size() > before {
				pause = hashEvery
			}
			if !sleep.For(ctx, pause) {
				return
			}
		}
	}()
}

// stopHasher stops the hasher, if there is one, and returns its partial sum.
func (a *Attester) stopHasher() *blob.Sum {
	h := a.hasher
	if h == nil {
		return &blob.Sum{}
	}
	a.hasher = nil
	h.cancel()
	<-h.done
	return &h.sum
}

// advance hashes the chunks that are on disk, and stops at the first missing one.
func advance(ctx context.Context, sum *blob.Sum, archive *blob.Archive) error {
	for ctx.Err() == nil {
		if found, err := sum.Next(archive); !found {
			return err
		}
	}
	return ctx.Err()
}
