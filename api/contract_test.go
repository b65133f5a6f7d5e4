package api

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/theseusd/theseus/api/apitest"
	"github.com/theseusd/theseus/internal/text/textfile"
)

// contract is openapi.yaml. Every request and response in the tests is validated against it.
var contract = sync.OnceValues(func() (*apitest.Contract, error) { return apitest.Read(openAPI) })

// ServeHTTP serves a request, and validates it and the response.
func (m *member) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	answer, whole := w.(*httptest.ResponseRecorder)
	if _, measured := m.t.(*testing.B); measured || !whole {
		m.API.ServeHTTP(w, r)
		return
	}
	asked, sent := r.Clone(context.Background()), &bytes.Buffer{}
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = struct {
			io.Reader
			io.Closer
		}{io.TeeReader(r.Body, sent), r.Body}
	}
	m.API.ServeHTTP(w, r)
	// openapi.yaml describes encodings and forms only in prose, so that generated clients have one body type.
	asked.Body = io.NopCloser(bytes.NewReader(textfile.Normalize(sent.Bytes())))
	if strings.HasPrefix(asked.Header.Get("Content-Type"), "multipart/form-data") {
		asked.Header.Set("Content-Type", "application/octet-stream")
	}
	c, err := contract()
	if err == nil {
		err = c.Compare(asked, apitest.Answer{Status: answer.Code, Header: answer.Header(), Body: answer.Body.Bytes()})
	}
	if err != nil {
		m.t.Errorf("openapi.yaml does not describe %s %s, answered %d %.1000s: %v", asked.Method, asked.URL, answer.Code, answer.Body, err)
	}
}
