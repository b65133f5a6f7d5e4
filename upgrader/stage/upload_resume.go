package stage

import (
	"context"
	"errors"
	"io"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/blob"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/peer"
)

// An upload that states its digest can be interrupted anywhere and resumed through any member.
// Received bytes are kept, and a member that lacks some fetches them from the member that has the
// most. No source is trusted: the whole package is hashed before it is announced.

// stageResumable is Stage for an upload that states its digest.
func (r *Receiver) stageResumable(ctx context.Context, in Request, exclude []string) (info model.BlobInfo, result Outcome, err error) {
	info.Path = "sha256:" + in.Digest
	if size, there, err := r.alreadyStaged(ctx, in.Digest); there || err != nil {
		info.Size = size
		return info, AlreadyStaged, err
	}
	spool, err := r.openSpool(ctx, in)
	if err != nil {
		return info, 0, err
	}
	defer spool.Drop()
	if err := r.withSlot(in.By, func() error { return r.spoolBody(spool, in, exclude) }); err != nil {
		if kind := model.KindOf(err); kind == model.Refused || kind == model.TooLarge { // a refused upload must not be resumed
			return info, 0, errors.Join(err, spool.Drop())
		}
		return info, 0, errors.Join(err, suspend(spool))
	}
	if info.Size = spool.Size(); in.Part != nil && info.Size < in.Total {
		return info, PartTaken, suspend(spool)
	}
	digest, size, err := spool.Finish()
	if err != nil {
		return info, 0, err
	}
	if digest != in.Digest {
		r.dropEverywhere(context.WithoutCancel(ctx), in.name())
		return info, 0, model.Problemf(model.Refused,
			"the %d uploaded bytes have digest sha256:%s, not sha256:%s: the whole upload was dropped; send it again from the beginning", size, digest, in.Digest)
	}
	return r.admitAndDistribute(ctx, spool, model.Archive{Digest: digest, Size: size}, in.By, exclude)
}

// alreadyStaged reports whether the package is staged, without reading the body. It waits for a staging in
// progress; if that staging fails, the upload is accepted again.
func (r *Receiver) alreadyStaged(ctx context.Context, digest string) (size int64, there bool, err error) {
	p, err := r.Look()
	if err != nil {
		return 0, false, err
	}
	if s := p.Staging; s != nil && s.Archive.Digest == digest {
		if err := r.await(ctx, s.ID); model.KindOf(err) != model.Conflict {
			return s.Archive.Size, true, err
		}
	}
	if there, err = r.lookForPlace(ctx, digest); !there || err != nil {
		return 0, there, err
	}
	if p, err = r.Look(); err == nil && p.WithDigest(digest) != nil {
		size = p.WithDigest(digest).Archive.Size
	}
	return size, true, err
}

// openSpool opens an upload's spool at the offset where the body starts.
func (r *Receiver) openSpool(ctx context.Context, in Request) (*blob.Spool, error) {
	if err := r.checkSize(in); err != nil {
		return nil, err
	}
	if in.Part == nil { // start over
		if err := r.Store.Uploads().DropPartial(in.name()); err != nil {
			return nil, busy(in.Digest, err)
		}
	}
	if err := r.makeRoomFor(in.name()); err != nil {
		return nil, err
	}
	spool, err := r.Store.Uploads().Resume(in.name(), in.Total)
	if err != nil {
		return nil, busy(in.Digest, err)
	}
	if in.Part != nil {
		if err := r.fillGap(ctx, spool, in); err != nil {
			return nil, errors.Join(err, suspend(spool))
		}
	}
	return spool, nil
}

// checkSize refuses an upload that exceeds the size limit or the free space, or whose total size has changed.
func (r *Receiver) checkSize(in Request) error {
	if in.Total > r.Limits.Size {
		return tooLarge(r.Limits.Size)
	}
	have, err := r.Store.Uploads().Partial(in.name())
	if err != nil && !errors.Is(err, fsm.ErrNotFound) {
		return err
	}
	if in.Part != nil {
		if err := sameTotal(in.Total, have.Total); err != nil {
			return err
		}
	}
	if lack := in.Total - have.Size; lack > 0 {
		if reasons := r.Room(model.Archive{Digest: in.Digest, Size: lack}); len(reasons) > 0 {
			return &model.Problem{Kind: model.Refused, Messages: []string{r.Self.Name + ": " + reasons[0]}}
		}
	}
	return nil
}

// sameTotal refuses a part that states a different total size than the upload's first request did, whichever
// member received that request.
func sameTotal(total, first int64) error {
	if first > 0 && first != total {
		return model.Problemf(model.Malformed, "Content-Range: this request gives a total of %d bytes; the first one gave %d", total, first)
	}
	return nil
}

// busy explains that the same user is already writing to this upload here.
func busy(digest string, err error) error {
	if errors.Is(err, blob.ErrBusy) {
		return model.Problemf(model.Conflict, "this package is being uploaded through this member now: wait until that ends, and ask for its progress").About("uploads", digest)
	}
	return err
}

// suspend keeps a spool for resuming, unless it is empty.
func suspend(spool *blob.Spool) error {
	if spool.Size() == 0 {
		return spool.Drop()
	}
	return spool.Suspend()
}

// fillGap fills a spool up to the start of the body, with bytes from another member.
func (r *Receiver) fillGap(ctx context.Context, spool *blob.Spool, in Request) error {
	size, from := spool.Size(), in.Part.From
	if from > size || from == NoBytes && size < in.Total {
		if err := r.fetchMissing(ctx, spool, in); err != nil {
			return err
		}
		size = spool.Size()
	}
	if from != NoBytes && from != size {
		return &Gap{From: from, Size: size}
	}
	return nil
}

// fetchIdleTimeout is how long the fetch of a partial upload from another member may stall.
const fetchIdleTimeout = 2 * peer.Limit

// fetchMissing appends the bytes that the spool lacks, from the member that has the most.
func (r *Receiver) fetchMissing(ctx context.Context, spool *blob.Spool, in Request) error {
	most, err := r.largestPartial(ctx, in.name())
	if err != nil {
		return err
	}
	if err := sameTotal(in.Total, most.Total); err != nil {
		return err
	}
	size, until := spool.Size(), in.Part.From
	if until == NoBytes {
		until = min(most.Size, in.Total)
	}
	if most.Size < until || until <= size {
		return &Gap{From: in.Part.From, Size: max(size, most.Size)}
	}
	ctx, deadline := peer.WithIdleLimit(ctx, fetchIdleTimeout)
	defer deadline.Stop()
	body, n, err := r.Cluster.Fetch(ctx, most.member, pathPart, rangeRequest{Digest: in.name(), From: size, Until: until})
	if err == nil {
		defer body.Close()
		_, err = io.CopyN(spool, deadline.Reader(body), n)
	}
	if err != nil {
		return model.Problemf(model.Unavailable, "fetch bytes %d to %d of the upload from %s, which has them: %v: ask for the progress of the upload, and continue from there", size, until, most.name, err)
	}
	r.Log.Info("fetched a partial upload from another member", "digest", in.Digest, "from", most.name, "bytes", n)
	return nil
}

// spoolBody appends the request body to the spool.
func (r *Receiver) spoolBody(spool *blob.Spool, in Request, exclude []string) error {
	if in.Part == nil {
		return r.receive(spool, in.Body, exclude)
	}
	if in.Part.From == NoBytes {
		return nil
	}
	n, err := io.CopyN(spool, in.Body, in.Part.Until-in.Part.From)
	if err != nil {
		return truncatedError(n, err)
	}
	more, err := io.CopyN(io.Discard, in.Body, 1)
	if more > 0 {
		return model.Problemf(model.Malformed, "Content-Range: the body is longer than the range")
	}
	if !errors.Is(err, io.EOF) { // the login may have expired meanwhile
		return truncatedError(n, err)
	}
	return nil
}
