package stage

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/blob"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// Calls between members about interrupted uploads.
const (
	pathPartial = "/upgrade/partial"
	pathPart    = "/upgrade/part"
)

const partialTTL = 24 * time.Hour // since the last byte

// Received is an upload's progress on the member that has received the most bytes.
type Received struct {
	Path  string
	Size  int64 // bytes received, from the start
	Total int64 // 0 if unknown
}

// Received returns the progress of a user's upload anywhere in the cluster, or a NotFound problem.
// A staged package counts as fully received.
func (r *Receiver) Received(ctx context.Context, by, digest string) (Received, error) {
	got := Received{Path: "sha256:" + digest}
	p, err := r.Look()
	if err != nil {
		return got, err
	}
	for _, a := range archivesOf(p) {
		if a.Digest == digest {
			got.Size, got.Total = a.Size, a.Size
			return got, nil
		}
	}
	most, err := r.largestPartial(ctx, nameOf(by, digest))
	if err == nil && most.Size == 0 {
		err = model.Problemf(model.NotFound, "no member has any part of the upload sha256:%s", digest).About("uploads", digest)
	}
	got.Size, got.Total = most.Size, most.Total
	return got, err
}

// archivesOf returns the packages that are staged or being staged.
func archivesOf(p ledger.Picture) (all []model.Archive) {
	if p.Staging != nil {
		all = append(all, p.Staging.Archive)
	}
	// A package must be uploaded again if it is about to be deleted, or if some hosts have missed it.
	for _, up := range p.Runs {
		if !up.Stop && !service.MissesHosts(up, p.Members) {
			all = append(all, up.Archive)
		}
	}
	return all
}

// partialRequest asks a member for the size of its part of an upload, or to drop it.
type partialRequest struct {
	Digest string `json:"digest"` // the name of the upload, see nameOf
	Drop   bool   `json:"drop,omitempty"`
}

type partialResponse struct {
	Size  int64 `json:"size"`
	Total int64 `json:"total"`
}

func (r *Receiver) handlePartial(_ context.Context, in json.RawMessage) (any, error) {
	var q partialRequest
	if err := json.Unmarshal(in, &q); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the request: %v", err)
	}
	if q.Drop {
		if err := r.Store.Uploads().DropPartial(q.Digest); err != nil && !errors.Is(err, blob.ErrBusy) {
			return nil, err
		}
		return partialResponse{}, nil
	}
	p, err := r.Store.Uploads().Partial(q.Digest)
	if errors.Is(err, fsm.ErrNotFound) {
		return partialResponse{}, nil
	}
	return partialResponse{Size: p.Size, Total: p.Total}, err
}

// rangeRequest requests the byte range [From, Until) of an upload.
type rangeRequest struct {
	Digest string `json:"digest"` // the name of the upload, see nameOf
	From   int64  `json:"from"`
	Until  int64  `json:"until"`
}

func (r *Receiver) handleRange(_ context.Context, in json.RawMessage) (io.ReadCloser, int64, error) {
	var q rangeRequest
	if err := json.Unmarshal(in, &q); err != nil {
		return nil, 0, model.Problemf(model.Malformed, "decode the request: %v", err)
	}
	p, err := r.Store.Uploads().Partial(q.Digest)
	if err != nil {
		return nil, 0, err
	}
	if q.From < 0 || q.Until < q.From || q.Until > p.Size {
		return nil, 0, model.Problemf(model.NotFound, "%s has %d bytes of the upload, so it cannot send bytes %d to %d", r.Self.Name, p.Size, q.From, q.Until)
	}
	size := q.Until - q.From
	part := io.NewSectionReader(partialReader{r.Store.Uploads(), q.Digest}, q.From, size)
	return io.NopCloser(part), size, nil
}

// partialReader reads the received part of an upload.
type partialReader struct {
	uploads *blob.Uploads
	digest  string
}

func (p partialReader) ReadAt(b []byte, off int64) (int, error) {
	return p.uploads.ReadPartial(p.digest, b, off)
}

// memberPart is one member's part of an upload.
type memberPart struct {
	partialResponse
	member, name string
}

// largestPartial returns the member with the largest part of an upload. Members that do not respond are
// ignored.
func (r *Receiver) largestPartial(ctx context.Context, digest string) (most memberPart, err error) {
	p, err := r.Look()
	if err != nil {
		return most, err
	}
	var mu sync.Mutex // guards most
	peer.Everyone(ctx, p.Members, func(ctx context.Context, m model.Member) []string {
		var a partialResponse
		if err := r.Cluster.Call(ctx, m.ID, pathPartial, partialRequest{Digest: digest}, &a); err != nil {
			r.Log.Debug("could not query the progress of an upload", "member", m.Name, "error", err)
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		if a.Size > most.Size || a.Size == most.Size && m.ID == r.Self.ID {
			most = memberPart{a, m.ID, m.Name}
		}
		return nil
	})
	return most, nil
}

// dropEverywhere asks all members to drop an upload whose content did not match its digest.
func (r *Receiver) dropEverywhere(ctx context.Context, digest string) {
	p, err := r.Look()
	if err != nil {
		r.Log.Warn("could not drop an upload on another member", "error", err)
		return
	}
	peer.Everyone(ctx, p.Members, func(ctx context.Context, m model.Member) []string {
		if err := r.Cluster.Call(ctx, m.ID, pathPartial, partialRequest{Digest: digest, Drop: true}, &partialResponse{}); err != nil {
			r.Log.Warn("could not drop an upload on another member", "member", m.Name, "error", err)
		}
		return nil
	})
}

// Sweep drops partial uploads that have since been staged, or have been idle for a day.
func (r *Receiver) Sweep(_ context.Context, p ledger.Picture) error {
	all, err := r.Store.Uploads().Partials()
	if err != nil {
		return err
	}
	for _, one := range all {
		why := ""
		if up := p.Own(); up != nil && hasDigest(one.Digest, up.Archive.Digest) {
			why = "it is staged"
		}
		if time.Since(one.Touched) > partialTTL {
			why = "no data for a day"
		}
		if why == "" {
			continue
		}
		if err := r.dropPartial(one.Digest, why); err != nil {
			return err
		}
	}
	return nil
}

func (r *Receiver) dropPartial(digest, why string) error {
	err := r.Store.Uploads().DropPartial(digest)
	if errors.Is(err, blob.ErrBusy) {
		return nil
	}
	if err == nil {
		r.Log.Info("dropped an interrupted upload", "digest", digest, "why", why)
	}
	return err
}
