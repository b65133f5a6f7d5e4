package api

import (
	"context"
	"encoding/hex"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/stage"
)

// stageUpload streams in a package, or part of one, of any length and content type.
func (a *API) stageUpload(_ http.Header, r *http.Request) (int, any, error) {
	up, err := readUpload(r)
	if err != nil {
		return 0, nil, err
	}
	return receiveArchive(r, up, a.Uploads.Stage)
}

// receiveArchive passes the file in r to stage.
func receiveArchive(r *http.Request, up stage.Request, stage func(context.Context, stage.Request) (model.BlobInfo, stage.Outcome, error)) (int, any, error) {
	body, err := openUpload(r)
	if err != nil {
		return 0, nil, err
	}
	if up.Body = body; body.form {
		up.Total = 0 // Content-Length covers the whole form
	}
	blob, came, err := stage(r.Context(), up)
	return stagedStatus(came), blob, body.explain(err)
}

func stagedStatus(came stage.Outcome) int {
	switch came {
	case stage.NewlyStaged:
		return http.StatusCreated
	case stage.PartTaken:
		return http.StatusAccepted
	}
	return http.StatusOK
}

// uploadProgress returns an upload's progress.
func (a *API) uploadProgress(_ http.Header, r *http.Request) (int, any, error) {
	digest, err := requestedDigest(r)
	if err != nil {
		return 0, nil, err
	}
	if digest == "" {
		return 0, nil, model.Problemf(model.Malformed, "sha256: missing: identify the upload by the SHA-256 of the whole archive, in hex")
	}
	got, err := a.Uploads.Received(r.Context(), rest.User(r), digest)
	return http.StatusOK, got, err
}

// unstage deletes the upgrade, or returns 202 if a step must end first.
func (a *API) unstage(_ http.Header, r *http.Request) (int, any, error) {
	came, err := a.Control.Unstage(r.Context(), rest.User(r))
	if came.Pending {
		return http.StatusAccepted, came, err
	}
	return http.StatusOK, came, err
}

// inlineUpgrade is Digital Rebar's one-step upgrade. The response is sent before any restart, because a
// swap waits for open requests.
func (a *API) inlineUpgrade(_ http.Header, r *http.Request) (int, any, error) {
	return receiveArchive(r, stage.Request{By: rest.User(r), Total: max(0, r.ContentLength)}, a.Control.Inline)
}

// readUpload parses the query and headers that describe an upload.
func readUpload(r *http.Request) (up stage.Request, err error) {
	up = stage.Request{By: rest.User(r), Total: max(0, r.ContentLength), Exclude: rest.QueryList(r, "exclude")}
	if up.Digest, err = requestedDigest(r); err != nil {
		return up, err
	}
	if up.Digest != "" {
		rest.Resumable(r)
	}
	value := r.Header.Get("Content-Range")
	if value == "" {
		return up, nil
	}
	if up.Digest == "" {
		return up, model.Problemf(model.Malformed, "Content-Range: a partial upload is identified by its digest: add the query ?sha256=<hex of the whole archive>")
	}
	up.Part, up.Total, err = parseRange(value)
	if err == nil && up.Part.From != stage.NoBytes && r.ContentLength >= 0 && r.ContentLength != up.Part.Until-up.Part.From {
		err = model.Problemf(model.Malformed, "Content-Range: %s is %d bytes, but the body has %d", value, up.Part.Until-up.Part.From, r.ContentLength)
	}
	return up, err
}

// requestedDigest returns the hex SHA-256 that names an upload, or "".
func requestedDigest(r *http.Request) (string, error) {
	value, came, err := rest.QueryValue(r, "sha256")
	if !came || err != nil {
		return "", err
	}
	raw, err := hex.DecodeString(strings.TrimPrefix(value, "sha256:"))
	if err != nil || len(raw) != 32 {
		return "", model.Problemf(model.Malformed, "sha256: %q is not a SHA-256 in hex: expected 64 digits", value)
	}
	return hex.EncodeToString(raw), nil
}

// parseRange parses "bytes A-B/TOTAL", with both ends included (RFC 9110, 14.4), or "bytes */TOTAL"
// for an empty body.
func parseRange(value string) (*stage.Part, int64, error) {
	bad := func(why string) (*stage.Part, int64, error) {
		return nil, 0, model.Problemf(model.Malformed, "Content-Range: %q %s: expected bytes FIRST-LAST/TOTAL", value, why)
	}
	rest, isBytes := strings.CutPrefix(value, "bytes ")
	span, whole, cut := strings.Cut(rest, "/")
	total, err := strconv.ParseUint(whole, 10, 62)
	if !isBytes || !cut || err != nil || total == 0 {
		return bad("cannot be read")
	}
	if span == "*" {
		return &stage.Part{From: stage.NoBytes}, int64(total), nil
	}
	first, last, _ := strings.Cut(span, "-")
	from, err1 := strconv.ParseUint(first, 10, 62)
	to, err2 := strconv.ParseUint(last, 10, 62)
	switch {
	case err1 != nil || err2 != nil:
		return bad("cannot be read")
	case from > to:
		return bad("ends before it begins")
	case to >= total:
		return bad("ends after the end of the package")
	}
	return &stage.Part{From: int64(from), Until: int64(to) + 1}, int64(total), nil
}

// gapRefused is the response to a part that does not start where the received bytes end.
func gapRefused(gap *stage.Gap) error {
	refused := &rest.Refusal{Status: http.StatusRequestedRangeNotSatisfiable, Message: gap.Error()}
	if gap.Size > 0 {
		refused.Header = map[string]string{"Range": fmt.Sprintf("bytes=0-%d", gap.Size-1)}
	}
	return refused
}
