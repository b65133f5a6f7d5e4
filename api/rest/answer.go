package rest

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Handler handles one request. It may set headers. The body is written as JSON, unless it is one of
// this package's body types, such as Page or Stream. With an error, status and body are ignored.
type Handler func(h http.Header, r *http.Request) (status int, body any, err error)

// Page is a body that is already rendered.
type Page struct {
	Kind string // content type
	Data []byte
	etag string // optional
}

// JSON returns a Page of JSON data.
func JSON(data []byte) Page { return Page{Kind: jsonKind, Data: data} }

const (
	jsonKind   = "application/json"
	writeLimit = 30 * time.Second // time for a client to read a response
)

// Empty is the body {}.
type Empty struct{}

// answer adapts h to an http.HandlerFunc that writes its result or error.
func (s *Router) answer(h Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		v := requestOf(r)
		status, body, err := s.call(h, w.Header(), r)
		if err != nil {
			status, body = s.explain(w.Header(), r, err)
		}
		s.write(w, r, v, status, body)
	}
}

// call runs h, and turns a panic into an internal error.
func (s *Router) call(h Handler, header http.Header, r *http.Request) (status int, body any, err error) {
	defer func() {
		if what := recover(); what != nil {
			err = panicked(what)
		}
	}()
	return h(header, r)
}

// write sends every response.
func (s *Router) write(w http.ResponseWriter, r *http.Request, v *request, status int, body any) {
	v.status = status // set early, in case the body is aborted
	if f, ok := body.(Download); ok {
		s.logAccess(r, v, status, s.send(w, r, f))
		return
	}
	if pieces, ok := body.(Stream); ok {
		s.logAccess(r, v, status, s.writeStream(w, r, pieces))
		return
	}
	if t, ok := body.(Takeover); ok {
		s.handOver(w, r, t)
		s.logAccess(r, v, status, 0)
		return
	}
	if l, ok := body.(Long); ok {
		s.logAccess(r, v, status, s.sendLong(w, r, l))
		return
	}
	p, err := render(status, body)
	if err != nil {
		status, body = s.explain(w.Header(), r, err)
		p, _ = render(status, body) // a model.Error always encodes
	}
	if unchanged(r, p.etag) {
		status, p.Data = http.StatusNotModified, nil
	}
	h := w.Header()
	s.gzip.compress(h, r, &p)
	h.Set("Content-Type", p.Kind)
	h.Set("Content-Length", strconv.Itoa(len(p.Data)))
	if p.etag != "" {
		h.Set("ETag", p.etag)
	}
	control := http.NewResponseController(w)
	control.SetWriteDeadline(time.Now().Add(writeLimit))
	if s.drain.isOn() {
		h.Set("Connection", "close")
	}
	hangUp := s.interrupt(h, v, control)
	w.WriteHeader(status)
	if r.Method != http.MethodHead && len(p.Data) > 0 {
		w.Write(p.Data) // ignore a client that has disconnected
	}
	hangUp()
	s.logAccess(r, v, status, len(p.Data))
}

func render(status int, body any) (Page, error) {
	if p, ok := body.(Page); ok {
		return p, nil
	}
	if status == http.StatusNoContent {
		return Page{Kind: jsonKind}, nil
	}
	raw, err := json.Marshal(body)
	if err != nil {
		return Page{}, err
	}
	return Page{Kind: jsonKind, Data: append(raw, '\n')}, nil
}

// Rendered returns the JSON of a handler's body.
func Rendered(body any) ([]byte, error) {
	p, err := render(http.StatusOK, body)
	return p.Data, err
}

// Tagged renders v with an ETag of its contents.
func Tagged(v any) (Page, error) {
	raw, err := Rendered(v)
	return TaggedJSON(raw), err
}

// TaggedJSON returns a Page of JSON data with an ETag.
func TaggedJSON(raw []byte) Page { return TaggedPage(jsonKind, raw) }

// TaggedPage returns a Page of any content type with an ETag.
func TaggedPage(kind string, data []byte) Page {
	sum := sha256.Sum256(data)
	return Page{Kind: kind, Data: data, etag: `"` + hex.EncodeToString(sum[:16]) + `"`}
}

// unchanged reports whether the client already has the response with this ETag.
func unchanged(r *http.Request, etag string) bool {
	known := r.Header.Get("If-None-Match")
	if etag == "" || known == "" || r.Method != http.MethodGet && r.Method != http.MethodHead {
		return false
	}
	for _, one := range strings.Split(known, ",") {
		if one = strings.TrimSpace(one); one == etag || one == "W/"+etag || one == "*" {
			return true
		}
	}
	return false
}
