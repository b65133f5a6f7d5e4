//go:build !race || sweep

package api

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestProfile_SizeLimits(t *testing.T) {
	m := readyMember(t)
	m.want(t, "POST", "/api/v3/profiles", `{"Name":"p1"}`, 201, "")
	const params = "/api/v3/profiles/p1/params"
	refused := func(method, path, body, why string) {
		t.Helper()
		before := m.do("GET", "/api/v3/profiles", "").Body.String()
		if w := m.want(t, method, path, body, 413, ""); !strings.Contains(w.Body.String(), why) {
			t.Errorf("%s %s: %s, want %q", method, path, w.Body, why)
		}
		if m.do("GET", "/api/v3/profiles", "").Body.String() != before {
			t.Errorf("%s %s: something was changed", method, path)
		}
	}
	const large = "param k: its value has 524289 bytes as JSON, over the limit of 524288"
	value := text(apiParamLimit + 1)
	refused("POST", params+"/k", value, large)
	refused("POST", params, `{"k":`+value+`}`, large)
	refused("PUT", "/api/v3/profiles/p1", `{"Params":{"k":`+value+`}}`, large)
	refused("POST", "/api/v3/profiles", `{"Name":"p2","Params":{"k":`+value+`}}`, large)
	refused("PATCH", "/api/v3/profiles", `{"Changes":[{"Profile":"p1","Key":"k","Now":`+value+`}]}`, large)

	m.want(t, "POST", params+"/k", text(apiParamLimit), 200, "")
	full := fmt.Sprintf("bytes as JSON, over the limit of %d", model.ProfileLimit)
	refused("POST", params+"/l", text(apiParamLimit), full)
	refused("PATCH", "/api/v3/profiles", `{"Changes":[{"Profile":"p1","Key":"l","Now":`+text(apiParamLimit)+`}]}`, full)
	m.want(t, "POST", params+"/k", "1", 200, "")
	m.want(t, "POST", params+"/l", text(apiParamLimit), 200, "")
}

// The profile predates the limit.
func TestProfile_OversizedCanShrink(t *testing.T) {
	m := readyMember(t)
	p := model.Profile{Name: "p1", Params: map[string]any{"a": strings.Repeat("x", 2*model.ProfileLimit), "b": strings.Repeat("x", 1000)}}
	p.Fill()
	must(t, m.cluster, fsm.OpProfileCreate, fsm.ProfileCreate{Profile: p})
	const params = "/api/v3/profiles/p1/params"
	m.want(t, "GET", "/api/v3/profiles/p1", "", 200, "")
	m.want(t, "POST", params+"/c", "1", 413, "")
	m.want(t, "POST", params+"/b", "1", 200, "")
	m.want(t, "DELETE", params+"/b", "", 200, "1")
	m.want(t, "POST", params+"/a", text(1000), 200, "")
	m.want(t, "POST", params+"/c", "1", 200, "")
}

// pieces is a response writer that records the size of its writes.
type pieces struct {
	*httptest.ResponseRecorder
	largest int
}

func (p *pieces) Write(b []byte) (int, error) {
	p.largest = max(p.largest, len(b))
	return p.ResponseRecorder.Write(b)
}

func TestProfiles_LongListWrittenInChunks(t *testing.T) {
	m := readyMember(t)
	m.upgrader.profile = &model.Profile{Name: model.TrackingProfile, Params: map[string]any{"status": "staged"}}
	var names []string
	for i := range 20 {
		name := fmt.Sprintf("%c%02d", 'p'+i/10*5, i) // names that sort before and after the tracking profile
		p := model.Profile{Name: name, Params: map[string]any{"k": strings.Repeat("x", apiListPiece/4)}}
		must(t, m.cluster, fsm.OpProfileCreate, fsm.ProfileCreate{Profile: p})
		if names = append(names, name); i == 9 {
			names = append(names, model.TrackingProfile)
		}
	}
	for path, want := range map[string][]string{
		"/api/v3/profiles":                   names,
		"/api/v3/profiles?limit=3&after=p03": {"p04", "p05", "p06"},
		"/api/v3/profiles?limit=8&after=p03": {"p04", "p05", "p06", "p07", "p08", "p09", "u10", "u11"},
	} {
		w := &pieces{ResponseRecorder: httptest.NewRecorder()}
		r := httptest.NewRequest(http.MethodGet, path, nil)
		r.Header.Set("Authorization", m.basic)
		m.ServeHTTP(w, r)
		var got []model.Profile
		raw, _ := io.ReadAll(w.Body)
		if err := json.Unmarshal(raw, &got); err != nil || len(got) != len(want) {
			t.Fatalf("%s: %d profiles, want %d: %v", path, len(got), len(want), err)
		}
		for i, p := range got {
			if p.Name != want[i] {
				t.Errorf("%s: %s at %d, want %s", path, p.Name, i, want[i])
			}
		}
		if n := w.Header().Get("X-DRP-LIST-FILTER-COUNT"); n != fmt.Sprint(len(want)) {
			t.Errorf("%s: it says %s profiles, and has %d", path, n, len(want))
		}
		if w.largest > 2*apiListPiece {
			t.Errorf("%s: %d bytes at once", path, w.largest)
		}
	}
}
