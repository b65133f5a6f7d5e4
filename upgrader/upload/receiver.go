package upload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/blob"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Records are this member's, and its archives.
type Records interface {
	ledger.Records
	// Changed is closed when the records change.
	Changed() <-chan struct{}
	Archive(digest string) (*blob.Archive, error)
	Uploads() *blob.Uploads
}

// Cluster is what a Receiver asks of the member's place in the cluster.
type Cluster interface {
	ledger.Proposer
	// ProposeChunk commits a piece of an archive.
	ProposeChunk(ctx context.Context, c fsm.Chunk) error
	// Unable are the members that cannot do their part in the cluster, by id, with
	// the reason and what to do.
	Unable() map[string]string
}

// Peers are the members, over the member-to-member port.
type Peers interface {
	Call(ctx context.Context, member, path string, in, out any) error
	// Fetch asks for what is too large for an answer. The caller closes the body.
	Fetch(ctx context.Context, member, path string, in any) (body io.ReadCloser, size int64, err error)
	Handle(path string, answer func(context.Context, json.RawMessage) (any, error))
	HandleStream(path string, answer func(context.Context, json.RawMessage) (io.ReadCloser, int64, error))
}

// Config is what a Receiver is made of.
type Config struct {
	Self    model.Member
	Records Records
	Cluster Cluster
	Peers   Peers
	Limit   int64 // bytes of an archive

	// Admit decides whether an archive may go to the cluster, but for the members in
	// exclude, and completes what is known of it.
	Admit func(ctx context.Context, spool *blob.Spool, a model.Archive, exclude []string) (model.Archive, error)
	// Arriving takes an upload from its first byte on, and fails when the archive can only be
	// refused, whatever comes behind.
	Arriving func(exclude []string) io.Writer
	// Room returns why this member has no room for an archive.
	Room func(model.Archive) []string
	// Completed refuses the next archive until the upgrade before it is completed.
	Completed func(context.Context) error
	Log       *slog.Logger
}

// Receiver takes uploads in on its member. It may be called at any time.
type Receiver struct {
	Config
	ledger      ledger.Ledger
	distributor distributor

	mu     sync.Mutex      // held for what follows
	held   map[string]bool // archives that are about to be announced
	taking map[string]int  // uploads that are being received, by uploader
}

// New makes a Receiver and registers what it answers to other members.
func New(c Config) *Receiver {
	l := ledger.Ledger{Records: c.Records, Proposer: c.Cluster}
	r := &Receiver{Config: c, ledger: l, distributor: distributor{Config: c, ledger: l}, held: map[string]bool{}, taking: map[string]int{}}
	c.Peers.Handle(pathPartial, r.answerPartial)
	c.Peers.HandleStream(pathPart, r.answerPart)
	return r
}

// Stage takes an upload that came in on this member: it spools it, verifies it
// before the cluster sees a byte, and brings it onto every member. It returns
// when every member has attested its own copy, or, of a part that is not the
// last, when it is on disk. Once the whole is read it goes on without the
// client: the same archive, sent again, attaches to it.
func (r *Receiver) Stage(ctx context.Context, in Request) (model.BlobInfo, Outcome, error) {
	exclude, err := r.leaveOut(in.Exclude)
	if err != nil {
		return model.BlobInfo{}, 0, err
	}
	if in.Digest != "" {
		return r.stageNamed(ctx, in, exclude)
	}
	if in.Total > r.Limit {
		return model.BlobInfo{}, 0, tooLarge(r.Limit)
	}
	spool, err := r.Records.Uploads().Spool()
	if err != nil {
		return model.BlobInfo{}, 0, fmt.Errorf("stage: %w", err)
	}
	defer spool.Drop()
	if err := r.inTurn(in.By, func() error { return r.receive(spool, in.Body, exclude) }); err != nil {
		return model.BlobInfo{}, 0, err
	}
	digest, size, err := spool.Finish()
	if err != nil {
		return model.BlobInfo{}, 0, err
	}
	return r.spread(ctx, spool, model.Archive{Digest: digest, Size: size}, in.By, exclude)
}

// spread verifies what is in a spool and brings it onto every member.
func (r *Receiver) spread(ctx context.Context, spool *blob.Spool, a model.Archive, by string, exclude []string) (model.BlobInfo, Outcome, error) {
	ctx = context.WithoutCancel(ctx)
	info := model.BlobInfo{Path: "sha256:" + a.Digest, Size: a.Size}
	if there, err := r.attach(ctx, a.Digest); there || err != nil {
		return info, AlreadyStaged, err
	}
	a, err := r.Admit(ctx, spool, a, exclude)
	if err != nil {
		return info, 0, err
	}
	r.Log.Info("verified an upload", "digest", a.Digest, "size", a.Size)
	r.hold(a.Digest, true)
	defer r.hold(a.Digest, false)
	if err := spool.Keep(); err != nil {
		return info, 0, fmt.Errorf("stage: keep the upload: %w", err)
	}
	return info, NewlyStaged, r.distributor.distribute(ctx, a, by, exclude)
}

// leaveOut finds the ids of the members that the operator does not wait for.
func (r *Receiver) leaveOut(named []string) (ids []string, err error) {
	if len(named) == 0 {
		return nil, nil
	}
	p, err := r.ledger.Look()
	if err != nil {
		return nil, err
	}
	left := maps.Clone(p.Members)
	for _, name := range named {
		m, known := p.Named(name)
		if !known {
			return nil, model.Problemf(model.Refused, "exclude: there is no member %q; `theseus system ha peers` names all", name)
		}
		ids = append(ids, m.ID)
		delete(left, m.ID)
	}
	if len(left) == 0 {
		return nil, model.Problemf(model.Refused, "exclude: nobody would be left to upgrade")
	}
	return ids, nil
}

// Holds reports whether an archive is about to be announced here: the record does not speak
// of it yet.
func (r *Receiver) Holds(digest string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.held[digest]
}

func (r *Receiver) hold(digest string, on bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if on {
		r.held[digest] = true
	} else {
		delete(r.held, digest)
	}
}

// receive spools a body that holds a whole archive; one byte over the limit and
// it is refused.
func (r *Receiver) receive(spool *blob.Spool, body io.Reader, exclude []string) error {
	n, err := io.Copy(io.MultiWriter(spool, r.Arriving(exclude)), io.LimitReader(body, r.Limit+1))
	if err != nil {
		return cut(n, err)
	}
	if n > r.Limit {
		return tooLarge(r.Limit)
	}
	return nil
}

func tooLarge(limit int64) error {
	return model.Problemf(model.TooLarge, "the archive is larger than %d bytes, the limit", limit)
}

// cut puts in words that a body ended too soon, unless whoever cut it did.
func cut(n int64, err error) error {
	var p *model.Problem
	if errors.As(err, &p) {
		return p
	}
	return model.Problemf(model.Malformed, "receive the archive: it ended after %d bytes: %v", n, err)
}

// deletionLimit is how long an upload waits for an upgrade that is being deleted.
const deletionLimit = 10 * time.Second

// afterDeletion is the picture without an upgrade that is being deleted. Its archive goes
// with it, so that a stage of the same archive must begin anew.
func (r *Receiver) afterDeletion(ctx context.Context) (ledger.Picture, error) {
	ctx, cancel := context.WithTimeout(ctx, deletionLimit)
	defer cancel()
	for {
		changed := r.Records.Changed()
		p, err := r.ledger.Look()
		if err != nil || p.Upgrade == nil || !p.Upgrade.Stop {
			return p, err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return p, model.Problemf(model.Conflict, "the upgrade to %s is being deleted, and its archive too, as soon as the current step has ended: "+
				"stage again when `theseus system upgrade status` shows no upgrade any more", p.Upgrade.Archive.Version)
		}
	}
}

// attach finds out whether this archive is staged or on its way already, and in
// the latter case waits for what becomes of it. Another archive in the way is
// a conflict.
func (r *Receiver) attach(ctx context.Context, digest string) (there bool, err error) {
	p, err := r.afterDeletion(ctx)
	if err != nil {
		return false, err
	}
	switch up, s := p.Upgrade, p.Staging; {
	case s != nil && s.Archive.Digest == digest:
		return true, r.distributor.await(ctx, s.ID)
	case s != nil:
		return false, model.Problemf(model.Conflict,
			"another archive (%s, sha256:%s) is being staged by %s through %s since %s: wait for it, or unstage it with `theseus system upgrade unstage`",
			s.Archive.Version, s.Archive.Digest, s.Uploader, p.Members[s.Receiver].Name, s.Started)
	case up == nil:
		return false, r.Completed(ctx)
	case up.Archive.Digest == digest:
		return true, nil
	case up.Phase != model.PhaseFinished:
		return false, taken(up)
	}
	return false, r.Completed(ctx)
}

// taken refuses another archive than that of an upgrade that has not finished.
func taken(up *model.Upgrade) error {
	const unstage = "unstage it first with `theseus system upgrade unstage` (DELETE /api/v3/system/upgrade/stage)"
	switch up.Status() {
	case "working":
		return model.Problemf(model.Conflict, "the upgrade to %s is in progress: wait for its end, `theseus system upgrade status --follow` shows it; if you unstage it now, members may stay on two versions", up.Archive.Version)
	case "failed":
		if up.Back == model.BackDone {
			return model.Problemf(model.Conflict, "the upgrade to %s was rolled back: "+unstage, up.Archive.Version)
		}
		return model.Problemf(model.Conflict, "the upgrade to %s has failed: "+unstage, up.Archive.Version)
	}
	return model.Problemf(model.Conflict, "%s is staged already: "+unstage, up.Archive.Version)
}
