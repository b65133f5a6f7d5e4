package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
)

const (
	// stallLimit is how long a transfer may go without progress.
	stallLimit = time.Minute

	// A package is sent in one request. If a proxy refuses that as too large, it is sent in parts.
	// The first part size is nginx's default limit, and each refusal halves it.
	firstPart    = 1 << 20
	smallestPart = 64 << 10
)

// Upload describes a resumable upload for [Client.Upload]. Exclude, Patience and the callbacks are optional.
type Upload struct {
	Archive  io.ReaderAt
	Size     int64         // in bytes; must be positive
	Digest   string        // SHA-256 in lower-case hex
	Exclude  []string      // members to leave out
	Patience time.Duration // give up after this long without progress; default: no retry
	At       func(int64)   // called with the current offset, which may move back on a retry
	Lost     func(error)   // called before each retry
}

// Sent holds the statistics of an upload.
type Sent struct {
	Begin   int64 // bytes that the cluster already had at the start
	Resumed int64 // offset of the last resumption; 0 if none
	Bytes   int64 // bytes sent, including repeats
}

// Twice returns the number of bytes that were sent repeatedly, for a package of the given size.
func (s Sent) Twice(size int64) int64 { return max(0, s.Bytes-(size-s.Begin)) }

// Cut is the error for an upload that made no progress for [Upload.Patience], after sending At of Size bytes.
type Cut struct {
	At, Size int64
	Err      error // the last failure
}

func (e *Cut) Error() string {
	return fmt.Sprintf("the upload was interrupted after %d of %d bytes, and cannot be resumed now: %v: the same command resumes it within a day", e.At, e.Size, e.Err)
}

func (e *Cut) Unwrap() error { return e.Err }

// upload is the state of a running Upload.
type upload struct {
	Upload
	ask   []*Client // the members to upload to; the first is tried next
	tries int
	heard bool // a member has answered
	best  int64
	moved time.Time // time of the last progress
	sent  Sent
	part  int64 // size limit of one request
}

// Upload stages a package, and returns once every member has attested its copy. It sends only the
// bytes that the cluster lacks, and resumes after an interruption, if necessary through
// [Config.Others]. created is false if this package was already staged.
func (c *Client) Upload(ctx context.Context, u Upload) (blob model.BlobInfo, created bool, sent Sent, err error) {
	w := &upload{Upload: u, ask: append([]*Client{c}, c.others...), moved: time.Now(), part: u.Size}
	for pause := firstPause; ; pause = min(2*pause, longPause) {
		best := w.best
		blob, created, err = w.try(ctx)
		if err == nil || ctx.Err() != nil || !w.isTransient(err) {
			c.noteStaged(blob, err)
			return blob, created, w.sent, err
		}
		if time.Since(w.moved) > w.Patience {
			return blob, false, w.sent, &Cut{At: w.best, Size: w.Size, Err: err}
		}
		if w.Lost != nil {
			w.Lost(err)
		}
		if w.best > best {
			pause = firstPause
		}
		w.ask = append(w.ask[1:], w.ask[0])
		if !sleep.For(ctx, pause) {
			return blob, false, w.sent, ctx.Err()
		}
	}
}

// try asks for the cluster's offset and sends the rest.
func (w *upload) try(ctx context.Context) (blob model.BlobInfo, created bool, err error) {
	w.tries++
	at, err := w.received(ctx)
	if err != nil {
		return blob, false, err
	}
	if w.tries == 1 || !w.heard {
		w.sent.Begin = at
	}
	w.heard = true
	if at > w.best {
		w.best, w.moved = at, time.Now()
	}
	if at > 0 {
		w.sent.Resumed = at
	}
	return w.sendParts(ctx, at)
}

// sendParts sends the package from offset at.
func (w *upload) sendParts(ctx context.Context, at int64) (blob model.BlobInfo, created bool, err error) {
	for {
		end := min(at+w.part, w.Size)
		a, err := w.send(ctx, at, end)
		switch {
		case tooLargeForProxy(err) && end-at > smallestPart:
			w.part = max(smallestPart, min(firstPart, (end-at)/2))
		case err != nil:
			return blob, false, err
		case a.status != http.StatusAccepted:
			return blob, a.status == http.StatusCreated, decode("system/upgrade/stage", a.body, &blob)
		case end == w.Size: // the last part was sent, but this member lacks an earlier part that went to another
			return blob, false, &Unreachable{Endpoint: w.ask[0].Endpoint(), Sent: true, Err: errors.New("the member has received only part of the package")}
		default:
			at, w.best, w.moved = end, max(w.best, end), time.Now()
		}
	}
}

// tooLargeForProxy reports whether err is a 413 from a proxy rather than a member.
func tooLargeForProxy(err error) bool {
	var e *model.Error
	return errors.As(err, &e) && e.Code == http.StatusRequestEntityTooLarge && e.Type == notTheseus
}

// received returns how many bytes of the package the cluster has.
func (w *upload) received(ctx context.Context) (int64, error) {
	asked := *w.ask[0]
	if w.heard || len(w.ask) > 1 {
		asked.retryFor = 0 // Upload already retries
	}
	var got struct{ Size int64 }
	_, err := asked.Read(ctx, "system/upgrade/stage", url.Values{"sha256": {w.Digest}}, &got)
	if missing(err) { // no member has any part
		return 0, nil
	}
	if err == nil && (got.Size < 0 || got.Size > w.Size) {
		err = fmt.Errorf("the cluster has %d bytes of a %d-byte package", got.Size, w.Size)
	}
	return got.Size, err
}

// send sends the byte range [at, end) in one request.
func (w *upload) send(ctx context.Context, at, end int64) (answer, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	body := &uploadBody{from: io.NewSectionReader(w.Archive, at, end-at), at: at, tell: w.At}
	body.stall = time.AfterFunc(stallLimit, func() { body.stalled.Store(true); cancel() })
	defer body.stall.Stop()
	r := uploadRequest(body, end-at)
	r.query = exclusion(w.Exclude)
	r.query.Set("sha256", w.Digest)
	switch {
	case at == w.Size:
		r.body, r.size = http.NoBody, 0
		r.header.Set("Content-Range", fmt.Sprintf("bytes */%d", w.Size))
		r.header.Del("Expect")
		body.stall.Stop()
	case at > 0 || end < w.Size:
		r.header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", at, end-1, w.Size))
	}
	a, err := w.ask[0].do(ctx, r)
	w.sent.Bytes += body.sent.Load()
	if body.stalled.Load() {
		err = &Unreachable{Endpoint: w.ask[0].Endpoint(), Sent: true, Err: fmt.Errorf("the member has accepted no data for %s", stallLimit)}
	}
	return a, err
}

// uploadRequest returns the request that carries a package. Expect: 100-continue lets the member refuse
// it before the first byte.
func uploadRequest(body io.Reader, size int64) request {
	return request{
		method: http.MethodPost, path: "system/upgrade/stage", query: url.Values{}, body: io.NopCloser(body), size: size,
		header: http.Header{"Content-Type": {"application/octet-stream"}, "Expect": {"100-continue"}},
	}
}

func exclusion(members []string) url.Values {
	if len(members) == 0 {
		return url.Values{}
	}
	return url.Values{"exclude": {strings.Join(members, ",")}}
}

// isTransient reports whether err is transient.
func (w *upload) isTransient(err error) bool {
	if e, ok := errors.AsType[*model.Error](err); ok {
		return e.Code == http.StatusRequestedRangeNotSatisfiable || e.Code == http.StatusConflict && e.Model == "uploads" ||
			e.Code == http.StatusBadGateway || e.Code == http.StatusServiceUnavailable || e.Code == http.StatusGatewayTimeout
	}
	return retryable(err) && (w.heard || w.tries < len(w.ask))
}
