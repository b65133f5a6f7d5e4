package stage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"sync"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/blob"
	"github.com/theseusd/theseus/upgrader/node"
)

// The code in upload*.go takes a package from a client to every member. A Receiver spools the upload, has
// it admitted before any byte is replicated, sends it through the log, and waits for every member
// to attest its copy. An interrupted upload can be resumed through any member. Package store/blob
// stores the bytes.

// Receiver accepts uploads on this member. It is safe for concurrent use.
type Receiver struct {
	*node.Node
	Admission *Admission
	// Room returns the reasons why this member lacks space for a package.
	Room func(model.Archive) []string

	// first holds a value while an upload watches for the end of another's staging. The others wait behind it.
	first chan struct{}

	mu     sync.Mutex      // guards the fields below
	held   map[string]bool // digests of packages about to be announced
	active map[string]int  // uploads in progress, by user
}

// NewReceiver returns a Receiver and registers its handlers for calls from other members.
func NewReceiver(a *Admission, room func(model.Archive) []string) *Receiver {
	r := &Receiver{Node: a.Node, Admission: a, Room: room, first: make(chan struct{}, 1), held: map[string]bool{}, active: map[string]int{}}
	r.Cluster.Handle(pathPartial, r.handlePartial)
	r.Cluster.HandleStream(pathPart, r.handleRange)
	return r
}

// Stage spools an upload, verifies it, and only then replicates it. It returns once every member has attested
// its copy or, for a part other than the last, once that part is on disk.
//
// After the last byte is read, staging continues even if the client disconnects. A repeated upload of the
// same package waits for that staging.
func (r *Receiver) Stage(ctx context.Context, in Request) (model.BlobInfo, Outcome, error) {
	exclude, err := r.resolveExcluded(in.Exclude)
	if err != nil {
		return model.BlobInfo{}, 0, err
	}
	if in.Digest != "" {
		return r.stageResumable(ctx, in, exclude)
	}
	if in.Total > r.Limits.Size {
		return model.BlobInfo{}, 0, tooLarge(r.Limits.Size)
	}
	spool, err := r.Store.Uploads().Spool()
	if err != nil {
		return model.BlobInfo{}, 0, fmt.Errorf("stage: %w", err)
	}
	defer spool.Drop()
	if err := r.withSlot(in.By, func() error { return r.receive(spool, in.Body, exclude) }); err != nil {
		return model.BlobInfo{}, 0, err
	}
	digest, size, err := spool.Finish()
	if err != nil {
		return model.BlobInfo{}, 0, err
	}
	return r.admitAndDistribute(ctx, spool, model.Archive{Digest: digest, Size: size}, in.By, exclude)
}

// admitAndDistribute verifies a spooled package and replicates it.
func (r *Receiver) admitAndDistribute(ctx context.Context, spool *blob.Spool, a model.Archive, by string,
	exclude []string) (model.BlobInfo, Outcome, error) {
	ctx = context.WithoutCancel(ctx)
	info := model.BlobInfo{Path: "sha256:" + a.Digest, Size: a.Size}
	if there, err := r.lookForPlace(ctx, a.Digest); there || err != nil {
		return info, AlreadyStaged, err
	}
	a, err := r.Admission.Identify(ctx, spool, a)
	if err != nil {
		return info, 0, err
	}
	if there, err := r.awaitPlace(ctx, a); there || err != nil {
		return info, AlreadyStaged, err
	}
	if a, err = r.Admission.Admit(ctx, a, exclude); err != nil {
		return info, 0, err
	}
	r.Log.Info("verified an upload", "digest", a.Digest, "size", a.Size)
	r.hold(a.Digest, true)
	defer r.hold(a.Digest, false)
	replaced, err := r.replaceFailed(ctx, a, by)
	if err != nil {
		return info, 0, err
	}
	outcome, err := r.distribute(ctx, spool, a, by, exclude)
	return info, outcome, afterReplacing(replaced, err)
}

// resolveExcluded resolves the excluded members to IDs.
func (r *Receiver) resolveExcluded(named []string) (ids []string, err error) {
	if len(named) == 0 {
		return nil, nil
	}
	p, err := r.Look()
	if err != nil {
		return nil, err
	}
	left := maps.Clone(p.Members)
	for _, name := range named {
		m, known := p.Named(name)
		if !known {
			return nil, model.Problemf(model.Refused, "exclude: there is no member %q; `theseus system ha peers` lists the members", name)
		}
		ids = append(ids, m.ID)
		delete(left, m.ID)
	}
	if len(left) == 0 {
		return nil, model.Problemf(model.Refused, "exclude: no member would be left to upgrade")
	}
	return ids, nil
}

// Holds reports whether this member is about to announce a package that is not on record yet.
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

// receive spools a whole package, and refuses one over the size limit.
func (r *Receiver) receive(spool *blob.Spool, body io.Reader, exclude []string) error {
	n, err := io.Copy(io.MultiWriter(spool, r.Admission.Arriving(exclude)), io.LimitReader(body, r.Limits.Size+1))
	if err != nil {
		return truncatedError(n, err)
	}
	if n > r.Limits.Size {
		return tooLarge(r.Limits.Size)
	}
	return nil
}

func tooLarge(limit int64) error {
	return model.Problemf(model.TooLarge, "the package is larger than %d bytes, the limit", limit)
}

// truncatedError wraps the error of a truncated body, unless it is already a Problem.
func truncatedError(n int64, err error) error {
	if p, ok := errors.AsType[*model.Problem](err); ok {
		return p
	}
	return model.Problemf(model.Malformed, "receive the package: it ended after %d bytes: %v", n, err)
}
