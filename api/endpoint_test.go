package api

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
)

// watched is a body that records whether it was read.
type watched struct {
	io.Reader
	read bool
}

func (w *watched) Read(p []byte) (int, error) {
	w.read = true
	return w.Reader.Read(p)
}

func (w *watched) Close() error { return nil }

// through serves a request for route r with endpoint e in place of the route's own. It returns the log
// output, and whether the body was read.
func (m *member) through(r rest.Route, e rest.Endpoint) (logged string, read bool) {
	soloCluster := rest.New(newQuiet(), translated)
	soloCluster.Handle(r.Method, r.Path, e)
	body := &watched{Reader: strings.NewReader("{}")}
	q := httptest.NewRequest(r.Method, filled(r), body)
	if slices.Contains(e.Params, "once") {
		finite(q)
	}
	q.Header.Set("Authorization", m.basic)
	m.logged.Reset()
	soloCluster.ServeHTTP(httptest.NewRecorder(), q)
	return m.logged.String(), body.read
}

// A route declares exactly the inputs that its handler reads. The test removes each declaration and expects
// the handler to be caught reading it.
func TestRoutes_DeclareTheirInputs(t *testing.T) {
	const caught = "the handler reads the query parameter "
	m := readyMember(t)
	m.upgrader.profile = &model.Profile{}
	for _, r := range routes(t, m) {
		e := r.Endpoint
		if logged, _ := m.through(r, e); strings.Contains(logged, caught) {
			t.Errorf("%s %s: %s", r.Method, r.Path, logged)
		}
		for _, name := range e.Params {
			fewer := e
			fewer.Params = lists.Without(e.Params, func(p string) bool { return p == name })
			if logged, _ := m.through(r, fewer); !strings.Contains(logged, caught+name+",") {
				t.Errorf("%s %s takes %s, and its handler does not read it", r.Method, r.Path, name)
			}
		}
		e.Body = true                                                      // allow a body, so that nothing but the handler reads it
		reads := r.Method == http.MethodGet || r.Method == http.MethodHead // a read route may share its handler with a POST
		if _, read := m.through(r, e); read != r.Endpoint.Body && !reads {
			t.Errorf("%s %s: its body was read: %v", r.Method, r.Path, read)
		}
	}
}

// operation holds a route's inputs as openapi.yaml describes them.
type operation struct {
	ID          string `yaml:"operationId"` // its name in generated clients
	Parameters  []struct{ Name, In, Ref string }
	RequestBody any `yaml:"requestBody"`
}

func TestOpenAPI_MatchesRouteInputs(t *testing.T) {
	m := readyMember(t)
	text := strings.ReplaceAll(m.want(t, "GET", "/openapi.yaml", "", 200, "").Body.String(), "$ref", "ref")
	var doc struct {
		Paths map[string]map[string]yaml.Node
	}
	if err := yaml.Unmarshal([]byte(text), &doc); err != nil {
		t.Fatal(err)
	}
	for _, r := range routes(t, m) {
		e := r.Endpoint
		if r.Method == http.MethodHead {
			continue
		}
		var d operation
		node := doc.Paths[strings.Replace(r.Path, "*", "{key}", 1)][strings.ToLower(r.Method)]
		if err := node.Decode(&d); err != nil {
			t.Fatal(err)
		}
		if d.ID == "" {
			t.Errorf("%s %s: it has no operationId", r.Method, r.Path)
		}
		named, fields := []string{}, false
		for _, p := range d.Parameters {
			if of := strings.TrimPrefix(p.Ref, "#/components/parameters/"); of == "fields" {
				fields = true
			} else if !slices.Contains([]string{"", "name", "run", "upgrade", "confirm"}, of) { // these are in the path or a header
				named = append(named, of)
			} else if p.In == "query" {
				named = append(named, p.Name)
			}
		}
		if fields != (e.Fields != nil) {
			t.Errorf("%s %s: it takes filters: %v, and the description says otherwise", r.Method, r.Path, !fields)
		}
		slices.Sort(named)
		if diff := cmp.Diff(append([]string{}, slices.Sorted(slices.Values(e.Params))...), named); diff != "" {
			t.Errorf("%s %s: taken -, described +:\n%s", r.Method, r.Path, diff)
		}
		if (d.RequestBody != nil) != e.Body {
			t.Errorf("%s %s: it takes a body: %v, and the description says otherwise", r.Method, r.Path, e.Body)
		}
	}
}
