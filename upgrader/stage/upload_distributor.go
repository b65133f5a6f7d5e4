package stage

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/blob"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

const (
	answerLimit = 10 * time.Second
	renewEvery  = Lease / 6
)

// distribute announces a package, sends its chunks, records that all are sent, and waits for each member to
// attest its copy. A failed staging is dropped on every member. Each step has a deadline, but the total time
// depends on the network.
func (r *Receiver) distribute(ctx context.Context, spool *blob.Spool, a model.Archive, by string, exclude []string) (Outcome, error) {
	s := model.Staging{Archive: a, Receiver: r.Self.ID, Uploader: by, Exclude: exclude}
	if there, err := r.announce(ctx, &s); there || err != nil {
		return AlreadyStaged, err
	}
	stop := r.renew(ctx, s.ID)
	defer stop()
	err := r.replicate(ctx, spool, s)
	if err != nil {
		r.drop(context.WithoutCancel(ctx), s.ID)
	}
	return NewlyStaged, err
}

// announce begins a staging, and sets its ID and time. If there are several places, it tries again when others have come first.
// there is set if one of them has staged the same package.
func (r *Receiver) announce(ctx context.Context, s *model.Staging) (there bool, err error) {
	for began := time.Now(); ; {
		s.ID, s.Started = fsm.New(fsm.OpStageAnnounce, nil).ID, ledger.Stamp()
		err := r.Propose(ctx, fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: *s})
		if !errors.Is(err, fsm.ErrConflict) {
			return false, err
		}
		p, err := r.Look()
		if err != nil {
			return false, err
		}
		if !hasSeveralPlaces(p) || time.Since(began) > placeLimit {
			return false, model.Problemf(model.Conflict, "another upload finished first, or a member that was down is catching up "+
				"right now: see `theseus run list`, and try again")
		}
		if p.Staging == nil && !sleep.For(ctx, pollInterval) { // a host catches up
			return false, ctx.Err()
		}
		if there, err := r.awaitPlace(ctx, s.Archive); there || err != nil {
			return there, err
		}
	}
}

func (r *Receiver) replicate(ctx context.Context, spool *blob.Spool, s model.Staging) error {
	if err := r.awaitVotes(ctx, s.ID, answerLimit, "report free space for the package",
		func(s *model.Staging) map[string]model.Vote { return s.Answers }); err != nil {
		return err
	}
	if err := r.send(ctx, spool, s.Archive); err != nil {
		return r.orDropped(s.ID, err)
	}
	sealed, err := r.seal(ctx, s.ID)
	if err != nil {
		return err
	}
	if err := r.awaitAttests(ctx, s.ID, sealed); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, AttestLimit)
	defer cancel()
	return r.await(ctx, s.ID)
}

// seal records that all chunks are sent, and returns that entry's index. The entry may not be
// applied here yet, because this member may be the one behind a slow link.
func (r *Receiver) seal(ctx context.Context, id string) (index uint64, err error) {
	a, err := r.Cluster.Propose(ctx, fsm.New(fsm.OpStageSeal, fsm.StageRef{ID: id}))
	if err != nil && a.Index != 0 { // committed, but this member is lagging or out of service
		_, err = peer.Ask(ctx, r.Cluster, r.Self.ID)
	}
	if err != nil {
		return 0, fmt.Errorf("propose %s: %w", fsm.OpStageSeal, err)
	}
	return a.Index, a.Err()
}

// orDropped returns err or, if the staging has ended, the staging's outcome. That outcome is the real cause,
// since members refuse the chunks of an ended staging.
func (r *Receiver) orDropped(id string, err error) error {
	p, lookErr := r.Look()
	if lookErr != nil || p.Staging != nil && p.Staging.ID == id {
		return err
	}
	return outcome(p, id)
}

// keep makes an upload this member's copy of the package, and begins a read of it. A snapshot from the leader replaces that copy
// with the chunks that the leader has, and the leader compacts its log whenever it deletes another package. So keep is called
// as late as possible, and the read outlasts a snapshot.
func (r *Receiver) keep(spool *blob.Spool, digest string) (*blob.Pinned, error) {
	if err := spool.Keep(); err != nil {
		return nil, err
	}
	archive, err := r.Store.Archive(digest)
	if err != nil {
		return nil, err
	}
	return archive.Pin()
}

// send proposes the chunks, several at a time. The leader may change meanwhile.
func (r *Receiver) send(ctx context.Context, spool *blob.Spool, a model.Archive) error {
	archive, err := r.keep(spool, a.Digest)
	if err != nil {
		return fmt.Errorf("store the upload: %w", err)
	}
	defer archive.End()
	var digest [32]byte
	if _, err := hex.Decode(digest[:], []byte(a.Digest)); err != nil {
		return fmt.Errorf("send the package: %w", err)
	}
	g, ctx := errgroup.WithContext(ctx)
	inFlight := newWindow()
	for off := int64(0); off < a.Size && ctx.Err() == nil; off += fsm.ChunkSize {
		free := inFlight.take()
		payload := make([]byte, min(fsm.ChunkSize, a.Size-off))
		_, err := archive.ReadAt(payload, off)
		g.Go(func() error {
			defer free()
			if err != nil && !errors.Is(err, io.EOF) {
				return fmt.Errorf("send the package: %w", err)
			}
			return r.Cluster.ProposeChunk(ctx, fsm.Chunk{Digest: digest, Number: uint32(off / fsm.ChunkSize), Payload: payload})
		})
	}
	return g.Wait()
}

// renew renews a staging's lease until stop is called.
func (r *Receiver) renew(ctx context.Context, id string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for tick := time.Tick(renewEvery); ; {
			select {
			case <-ctx.Done():
				return
			case <-tick:
				if err := r.Propose(ctx, fsm.OpStageRenew, fsm.StageRef{ID: id}); err != nil && ctx.Err() == nil {
					r.Log.Warn("could not renew the staging lease", "error", err)
				}
			}
		}
	}()
	return func() { cancel(); <-done }
}

func (r *Receiver) drop(ctx context.Context, id string) {
	err := r.Propose(ctx, fsm.OpStageDrop, fsm.StageRef{ID: id})
	if err != nil && !errors.Is(err, fsm.ErrConflict) {
		r.Log.Warn("could not cancel staging; it ends when its lease expires", "error", err)
	}
}
