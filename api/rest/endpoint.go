package rest

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/strictjson"
	"github.com/theseusd/theseus/internal/textfile"
	"github.com/theseusd/theseus/model"
)

// Endpoint is a handler with all that a request may bring besides its path and its
// login. Whatever else comes is refused before the handler runs, and the handler
// cannot read it.
type Endpoint struct {
	serve   http.HandlerFunc
	Params  []string // of the query
	Fields  *Fields  // that the query may name too; nil: none
	Body    bool     // one is read
	parts   bool     // it may be a part of an upload (Content-Range)
	options bool     // POST takes run options in the body
	costly  bool     // reading does something, and is not for looking at the answer's shape

	shapeless bool // its answer is left out of Shapes
}

func (e Endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	requestOf(r).at = e
	e.serve(w, r)
}

// Asks is e with further query parameters.
func (e Endpoint) Asks(params ...string) Endpoint {
	e.Params = append(slices.Clip(e.Params), params...)
	return e
}

// Fields are those of objects that a list can be filtered by.
type Fields struct {
	Names []string
	Other func(values []string) bool // whether another name may have these values
}

// AsksFields is e where the query may name fields.
func (e Endpoint) AsksFields(f Fields) Endpoint {
	e.Fields = &f
	return e
}

func (e Endpoint) WithBody() Endpoint {
	e.Body = true
	return e
}

// WithOptions is e with run options in its body.
func (e Endpoint) WithOptions() Endpoint {
	e.options = true
	return e.WithBody()
}

// WithoutOptions is e where only POST takes run options.
func (e Endpoint) WithoutOptions() Endpoint {
	e.options = true
	return e
}

// ThatIsCostly is e where reading does something: it changes records, or has every member
// work. No page of another site may have a browser send it.
func (e Endpoint) ThatIsCostly() Endpoint {
	e.costly = true
	return e
}

// WithoutShape is e where the shape of the answer is left out of Shapes: it differs each time, or
// with each version.
func (e Endpoint) WithoutShape() Endpoint {
	e.shapeless = true
	return e
}

// WithParts is e with a body that may come in parts.
func (e Endpoint) WithParts() Endpoint {
	e.parts = true
	return e.WithBody()
}

// sameSite refuses what a page of another site has a browser read, where that does something.
// http.CrossOriginProtection lets all reading through, so it is asked as if this were a POST.
func (s *Router) sameSite(next Handler) Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		if requestOf(r).at.costly {
			as := *r
			as.Method = http.MethodPost
			if s.origins.Check(&as) != nil {
				return crossOrigin(h, r)
			}
		}
		return next(h, r)
	}
}

// fitting refuses a request that asks for something that next does not do: it would
// be answered as if it had been done.
func fitting(next Handler) Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		v := requestOf(r)
		if err := v.takeQuery(r); err != nil {
			return 0, nil, err
		}
		if err := v.at.headersFit(r); err != nil {
			return 0, nil, err
		}
		if err := v.at.takeBody(r); err != nil {
			return 0, nil, err
		}
		return next(h, r)
	}
}

// takeBody leaves next the body that it reads, and none else. Of one who has not logged in
// all has to be here before anything is done with it, or waits for something.
func (e Endpoint) takeBody(r *http.Request) error {
	if !e.Body {
		err := noBody(r)
		r.Body = http.NoBody
		return err
	}
	if User(r) != "" {
		return nil
	}
	raw, err := readLimited(r)
	r.Body = io.NopCloser(bytes.NewReader(raw))
	return err
}

// headersFit refuses a header that asks for what is not done, where doing the rest
// could harm: conditions on a write, another method, an encoded or partial body.
// Range and Prefer may be ignored by any server, and the answer tells.
func (e Endpoint) headersFit(r *http.Request) error {
	refuse := func(name, why string) error {
		return model.Problemf(model.Malformed, "the header %s is not supported here: %s; nothing was changed", name, why)
	}
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	for _, name := range []string{"If-Match", "If-None-Match", "If-Unmodified-Since"} {
		if !reads && r.Header.Get(name) != "" {
			return refuse(name, "the only conditional write is PATCH /api/v3/profiles, with the expected value in Was")
		}
	}
	// As net/http has them: it would make them so for each request.
	for _, name := range []string{"X-Http-Method-Override", "X-Http-Method", "X-Method-Override"} {
		if other := r.Header.Get(name); other != "" && !strings.EqualFold(other, r.Method) {
			return refuse(strings.Replace(name, "Http", "HTTP", 1), "send the request with that method itself")
		}
	}
	if code := r.Header.Get("Content-Encoding"); code != "" && !strings.EqualFold(code, "identity") {
		return refuse("Content-Encoding", "send the body without an encoding")
	}
	if !e.parts && r.Header.Get("Content-Range") != "" {
		return refuse("Content-Range", "only POST /api/v3/system/upgrade/stage takes a body in parts")
	}
	return nil
}

// emptyLimit is how much of a body is read to see that it is empty.
const emptyLimit = 1024 // bytes

// noBody refuses a body that says something, and one whose end was not seen. Some clients
// send {} always.
func noBody(r *http.Request) error {
	if r.Body == nil || r.Body == http.NoBody {
		return nil
	}
	raw, err := receive(r, emptyLimit)
	text := textfile.Normalize(raw)
	if err != nil || len(bytes.TrimSpace(text)) == 0 && len(raw) <= emptyLimit {
		return err
	}
	if len(raw) > emptyLimit || strictjson.Decode(text, &Empty{}) != nil {
		return model.Problemf(model.Malformed, "%s %s takes no body, and the request has one: nothing was changed", r.Method, r.URL.Path)
	}
	return nil
}
