package rest

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
)

// Endpoint is a handler with a declaration of its allowed inputs. Any other input is refused before
// the handler runs.
type Endpoint struct {
	serve   http.HandlerFunc
	Params  []string // allowed query parameters
	Fields  *Fields  // fields that the query may filter by; may be nil
	Body    bool     // it reads a body
	parts   bool     // the body may be part of an upload (Content-Range)
	options bool     // POST takes run options in the body
	costly  bool     // reading has side effects, so Shapes skips this endpoint

	shapeless bool // Shapes skips it
}

func (e Endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	requestOf(r).at = e
	e.serve(w, r)
}

// Asks returns a copy of e that also accepts these query parameters.
func (e Endpoint) Asks(params ...string) Endpoint {
	e.Params = append(slices.Clip(e.Params), params...)
	return e
}

// Fields lists the fields that a list can be filtered by.
type Fields struct {
	Names []string
	Other func(values []string) bool // reports whether to accept a name that is not in Names
}

// AsksFields returns a copy of e that accepts field filters in the query.
func (e Endpoint) AsksFields(f Fields) Endpoint {
	e.Fields = &f
	return e
}

func (e Endpoint) WithBody() Endpoint {
	e.Body = true
	return e
}

// WithOptions returns a copy of e that accepts run options in the request body.
func (e Endpoint) WithOptions() Endpoint {
	e.options = true
	return e.WithBody()
}

// WithoutOptions marks e as sharing its path with a POST that takes run options. e itself takes none.
func (e Endpoint) WithoutOptions() Endpoint {
	e.options = true
	return e
}

// ThatIsCostly marks a read that changes records or loads every member. Cross-site browser requests
// to it are refused.
func (e Endpoint) ThatIsCostly() Endpoint {
	e.costly = true
	return e
}

// WithoutShape excludes e from Shapes, because its response differs between calls or versions.
func (e Endpoint) WithoutShape() Endpoint {
	e.shapeless = true
	return e
}

// WithParts returns a copy of e that accepts one part of an upload (Content-Range) as its body.
func (e Endpoint) WithParts() Endpoint {
	e.parts = true
	return e.WithBody()
}

// sameSite refuses cross-site reads of costly endpoints. http.CrossOriginProtection allows all
// reads, so the request is checked as if it were a POST.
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

// checkInputs refuses inputs that the endpoint does not declare. Ignoring them would suggest that they
// had been honoured.
func checkInputs(next Handler) Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		v := requestOf(r)
		if err := v.takeQuery(r); err != nil {
			return 0, nil, err
		}
		if err := v.at.checkHeaders(r); err != nil {
			return 0, nil, err
		}
		if err := v.at.takeBody(r); err != nil {
			return 0, nil, err
		}
		return next(h, r)
	}
}

// takeBody refuses a body that the endpoint does not read. Without a login, it reads the whole body
// before the handler can act or wait.
func (e Endpoint) takeBody(r *http.Request) error {
	if !e.Body {
		err := NoBody(r)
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

// checkHeaders refuses unsupported headers that are unsafe to ignore: conditions on a write, a method
// override, and an encoded or partial body. Range and Prefer are allowed, because a client can tell from the
// response that they were ignored.
func (e Endpoint) checkHeaders(r *http.Request) error {
	refuse := func(name, why string) error {
		return model.Problemf(model.Malformed, "the header %s is not supported here: %s; nothing was changed", name, why)
	}
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	for _, name := range []string{"If-Match", "If-None-Match", "If-Unmodified-Since"} {
		if !reads && r.Header.Get(name) != "" {
			return refuse(name, "the only conditional write is PATCH /api/v3/profiles, with the expected value in the field \"Was\"")
		}
	}
	// The names are in canonical form, so that net/http need not convert them for each request.
	for _, name := range []string{"X-Http-Method-Override", "X-Http-Method", "X-Method-Override"} {
		if other := r.Header.Get(name); other != "" && !strings.EqualFold(other, r.Method) {
			return refuse(strings.Replace(name, "Http", "HTTP", 1), "send the request with the HTTP method that the header names")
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

// NoBody refuses a body unless it is empty or {}, which some clients always send.
func NoBody(r *http.Request) error {
	if r.Body == nil || r.Body == http.NoBody {
		return nil
	}
	raw, err := receive(r, emptyLimit)
	text := textfile.Normalize(raw)
	if err != nil || len(bytes.TrimSpace(text)) == 0 && len(raw) <= emptyLimit {
		return err
	}
	if len(raw) > emptyLimit || strictjson.Decode(text, &Empty{}) != nil {
		return model.Problemf(model.Malformed, "%s %s takes no body, but the request has one: nothing was changed", r.Method, r.URL.Path)
	}
	return nil
}
