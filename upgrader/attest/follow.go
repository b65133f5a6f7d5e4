package attest

import (
	"context"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/blob"
)

// followEvery is the polling interval for new chunks, which change no record.
const followEvery = 20 * time.Millisecond

// follower hashes this member's copy of a package while its chunks arrive, so that little is left to
// do at the end.
type follower struct {
	staging string // its ID
	cancel  context.CancelFunc
	done    chan struct{}
	sum     blob.Sum // belongs to the goroutine until done is closed
}

// follow starts a follower for a staging, unless it has one.
func (a *Attester) follow(ctx context.Context, s *model.Staging) {
	if a.following != nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	f := &follower{staging: s.ID, cancel: cancel, done: make(chan struct{})}
	a.following = f
	go func() {
		defer close(f.done)
		for {
			// The file may not exist yet. An error that lasts is reported by verify, which reads on from here.
			if archive, err := a.Records.Archive(s.Archive.Digest); err == nil {
				_ = advance(ctx, &f.sum, archive)
			}
			select {
			case <-ctx.Done():
				return
			case <-time.After(followEvery):
			}
		}
	}()
}

// unfollow stops the follower, if there is one, and returns its work.
func (a *Attester) unfollow() *blob.Sum {
	f := a.following
	if f == nil {
		return &blob.Sum{}
	}
	a.following = nil
	f.cancel()
	<-f.done
	return &f.sum
}

// advance hashes the chunks that are on disk, up to the first that is not.
func advance(ctx context.Context, sum *blob.Sum, archive *blob.Archive) error {
	for ctx.Err() == nil {
		if found, err := sum.Next(archive); !found {
			return err
		}
	}
	return ctx.Err()
}
