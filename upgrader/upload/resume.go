package upload

import (
	"context"
	"errors"
	"io"

	"github.com/theseusd/theseus/store/blob"
	"github.com/theseusd/theseus/upgrader/peer"

	"github.com/theseusd/theseus/internal/progress"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// An upload that says its digest can be cut anywhere and continued through
// any member: what has come stays, and a member that has less fetches the rest
// from the one that has most. No byte is trusted for where it came from: the
// whole is hashed before the cluster learns of it.

// stageNamed is Stage for an upload that says its digest.
func (r *Receiver) stageNamed(ctx context.Context, in Request, exclude []string) (info model.BlobInfo, came Outcome, err error) {
	info.Path = "sha256:" + in.Digest
	if size, there, err := r.already(ctx, in.Digest); there || err != nil {
		info.Size = size
		return info, AlreadyStaged, err
	}
	spool, err := r.reach(ctx, in)
	if err != nil {
		return info, 0, err
	}
	defer spool.Drop()
	if err := r.inTurn(in.By, func() error { return r.takeIn(spool, in, exclude) }); err != nil {
		if kind := model.KindOf(err); kind == model.Refused || kind == model.TooLarge { // nobody is to continue it
			return info, 0, errors.Join(err, spool.Drop())
		}
		return info, 0, errors.Join(err, putAside(spool))
	}
	if info.Size = spool.Size(); in.Part != nil && info.Size < in.Total {
		return info, PartTaken, putAside(spool)
	}
	digest, size, err := spool.Finish()
	if err != nil {
		return info, 0, err
	}
	if digest != in.Digest {
		r.forget(context.WithoutCancel(ctx), in.name())
		return info, 0, model.Problemf(model.Refused,
			"the upload has %d bytes of sha256:%s, not sha256:%s: all of it was dropped; send it again from the beginning", size, digest, in.Digest)
	}
	return r.spread(ctx, spool, model.Archive{Digest: digest, Size: size}, in.By, exclude)
}

// already reports whether the archive is staged, before a byte of it is read; while
// it is on its way that is waited for. One whose staging comes to nothing is
// taken in again.
func (r *Receiver) already(ctx context.Context, digest string) (size int64, there bool, err error) {
	p, err := r.ledger.Look()
	if err != nil {
		return 0, false, err
	}
	if s := p.Staging; s != nil && s.Archive.Digest == digest {
		if err := r.distributor.await(ctx, s.ID); model.KindOf(err) != model.Conflict {
			return s.Archive.Size, true, err
		}
	}
	if there, err = r.attach(ctx, digest); !there || err != nil {
		return 0, there, err
	}
	if p, err = r.ledger.Look(); err == nil && p.Upgrade != nil {
		size = p.Upgrade.Archive.Size
	}
	return size, true, err
}

// reach opens the spool of an upload at the byte where its body begins.
func (r *Receiver) reach(ctx context.Context, in Request) (*blob.Spool, error) {
	if err := r.fits(in); err != nil {
		return nil, err
	}
	if in.Part == nil { // from the beginning, whatever had come
		if err := r.Records.Uploads().DropPartial(in.name()); err != nil {
			return nil, busy(in.Digest, err)
		}
	}
	if err := r.makeRoomFor(in.name()); err != nil {
		return nil, err
	}
	spool, err := r.Records.Uploads().Resume(in.name(), in.Total)
	if err != nil {
		return nil, busy(in.Digest, err)
	}
	if in.Part != nil {
		if err := r.catch(ctx, spool, in); err != nil {
			return nil, errors.Join(err, putAside(spool))
		}
	}
	return spool, nil
}

// fits refuses what is too large for the limit, for this disk, or other than
// what was said when the upload began.
func (r *Receiver) fits(in Request) error {
	if in.Total > r.Limit {
		return tooLarge(r.Limit)
	}
	have, err := r.Records.Uploads().Partial(in.name())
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

// sameTotal refuses a part of an upload of another size than was said when it began, here or
// on another member.
func sameTotal(total, first int64) error {
	if first > 0 && first != total {
		return model.Problemf(model.Malformed, "Content-Range: this request gives a total of %d bytes; the first one gave %d", total, first)
	}
	return nil
}

// busy says that the same user adds to the upload here already.
func busy(digest string, err error) error {
	if errors.Is(err, blob.ErrBusy) {
		return model.Problemf(model.Conflict, "this archive is being uploaded through this member now: wait until that ends, and ask for its progress").About("uploads", digest)
	}
	return err
}

// putAside keeps what has come, if anything has.
func putAside(spool *blob.Spool) error {
	if spool.Size() == 0 {
		return spool.Drop()
	}
	return spool.Suspend()
}

// catch brings a spool to where the body begins, with bytes that another member has.
func (r *Receiver) catch(ctx context.Context, spool *blob.Spool, in Request) error {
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

// fetchPause is how long a member that sends its part of an upload may send nothing.
const fetchPause = 2 * peer.Limit

// fetchMissing adds to a spool what the member that has most of the upload has beyond it.
func (r *Receiver) fetchMissing(ctx context.Context, spool *blob.Spool, in Request) error {
	most, err := r.mostOf(ctx, in.name())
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
	ctx, deadline := progress.Within(ctx, fetchPause)
	defer deadline.Stop()
	body, n, err := r.Peers.Fetch(ctx, most.member, pathPart, partQuestion{Digest: in.name(), From: size, Until: until})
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

// takeIn spools the body.
func (r *Receiver) takeIn(spool *blob.Spool, in Request, exclude []string) error {
	if in.Part == nil {
		return r.receive(spool, in.Body, exclude)
	}
	if in.Part.From == NoBytes {
		return nil
	}
	n, err := io.CopyN(spool, in.Body, in.Part.Until-in.Part.From)
	if err != nil {
		return cut(n, err)
	}
	more, err := io.CopyN(io.Discard, in.Body, 1)
	if more > 0 {
		return model.Problemf(model.Malformed, "Content-Range: the body is longer than it says")
	}
	if !errors.Is(err, io.EOF) { // the login may have ended meanwhile
		return cut(n, err)
	}
	return nil
}
