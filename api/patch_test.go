package api

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// patching returns a member that supports patches and has the profile p1.
func patching(t testing.TB) *member {
	t.Helper()
	m := newMemberOf(t, model.Cluster{ID: "c1", Version: "1.0.0", Level: fsm.Level})
	m.SetReady(m.deps())
	if w := m.do("POST", "/api/v3/profiles", sent); w.Code != 201 {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	return m
}

// Digital Rebar's client v4.8.0 sends all four keys in each operation, with "from":"" and "value":null for
// unused ones. Its patch begins with a "test" operation on the object that it read.
func TestPatch_DrpcliProfile(t *testing.T) {
	m := patching(t)
	const p1 = "/api/v3/profiles/p1"
	changed := strings.Replace(answered, `"d1"`, `"e"`, 1)
	for _, row := range []struct{ what, body, answer string }{
		{"update", `[{"op":"test","path":"/Description","from":"","value":"d1"},{"op":"replace","path":"/Description","from":"","value":"e"}]`, changed},
		{"nothing to change", `[]`, changed},
		{"a new param", `[{"op":"add","path":"/Params/n~1m","from":"","value":"q"}]`, strings.Replace(changed, `{"a/b":1}`, `{"a/b":1,"n/m":"q"}`, 1)},
		{"no more", `[{"op":"test","path":"/Params/n~1m","from":"","value":"q"},{"op":"remove","path":"/Params/n~1m","from":"","value":null}]`, changed},
		{"update --ref", `[{"op":"test","path":"","from":"","value":` + changed + `},{"op":"replace","path":"/Description","from":"","value":"d1"}]`, answered},
		{"addprofile", `[{"op":"test","path":"/Profiles","from":"","value":[]},{"op":"replace","path":"/Profiles","from":"","value":["global"]}]`, strings.Replace(answered, `"Profiles":[]`, `"Profiles":["global"]`, 1)},
		{"null for a list", `[{"op":"replace","path":"/Profiles","from":"","value":null}]`, answered},
		{"server-owned fields", `[{"op":"replace","path":"/ReadOnly","from":"","value":true},{"op":"replace","path":"/Available","from":"","value":false}]`, answered},
	} {
		m.want(t, "PATCH", p1, row.body, 200, row.answer)
		m.want(t, "GET", p1, "", 200, row.answer)
	}
	m.want(t, "PATCH", p1+"/params", `[{"op":"test","path":"","from":"","value":{"a/b":1}},{"op":"add","path":"/t","from":"","value":5}]`, 200, `{"a/b":1,"t":5}`)
	m.want(t, "GET", p1+"/params", "", 200, `{"a/b":1,"t":5}`)
}

func TestPatch_FailureChangesNothing(t *testing.T) {
	m := patching(t)
	const p1, tracking = "/api/v3/profiles/p1", "/api/v3/profiles/" + model.TrackingProfile
	const failed = `{"Model":"profiles","Key":"p1","Type":"PATCH","Messages":["Patch error at line 0: Test op failed.","Patch: [\n  {\n    \"op\": \"test\"`
	before := m.stateSnapshot()
	for _, row := range []struct {
		path, body string
		status     int
		says       string
	}{
		{p1, `[{"op":"test","path":"/Description","from":"","value":"d2"},{"op":"replace","path":"/Description","from":"","value":"e"}]`, 409, failed},
		{p1, `[{"op":"test","path":"/Params/none/at/all","from":"","value":1}]`, 409, failed},
		{p1 + "/params", `[{"op":"test","path":"","from":"","value":{}},{"op":"add","path":"/t","from":"","value":5}]`, 409, failed},
		{p1, `[{"op":"test","path":""}]`, 400, "test without a value"},
		{p1, `[{"op":"replace","path":"/Name","from":"","value":"p2"}]`, 422, "cannot be renamed"},
		{p1, `[{"op":"add","path":"/Colour","from":"","value":"red"}]`, 400, "Colour"},
		{p1 + "/params", `[{"op":"replace","path":"","from":"","value":[1]}]`, 400, "cannot be used"},
		{"/api/v3/profiles/p2", `[]`, 404, "Not Found"},
		{"/api/v3/profiles/p2/params", `[]`, 404, "Not Found"},
		{tracking, `[]`, 403, "read-only"},
		{tracking + "/params", `[]`, 403, "read-only"},
	} {
		if got := m.want(t, "PATCH", row.path, row.body, row.status, "").Body.String(); !strings.Contains(got, row.says) {
			t.Errorf("%s: %s, want %q", row.body, got, row.says)
		}
	}
	if after := m.stateSnapshot(); after != before {
		t.Errorf("changed from %s to %s", before, after)
	}
}

// The client decodes numbers as 64-bit floats, and sends them back rounded.
func TestPatch_TestOpAcceptsRoundedNumbers(t *testing.T) {
	m := patching(t)
	const params = "/api/v3/profiles/p1/params"
	m.want(t, "POST", params, `{"a":1.50,"b":12345678901234567890,"c":"1.0"}`, 200, "")
	m.want(t, "PATCH", params, `[{"op":"test","path":"","from":"","value":{"a":1.5,"b":12345678901234567000,"c":"1.0"}},{"op":"add","path":"/d","from":"","value":1}]`,
		200, `{"a":1.50,"b":12345678901234567890,"c":"1.0","d":1}`)
	m.want(t, "PATCH", params, `[{"op":"test","path":"/a","from":"","value":1.51}]`, 409, "")
	m.want(t, "PATCH", params, `[{"op":"test","path":"/c","from":"","value":"1"}]`, 409, "")
}

// contendedCluster is a cluster that applies a competing write before each proposal, until it runs out of
// such writes.
type contendedCluster struct {
	*soloCluster
	others []func()
}

func (h *contendedCluster) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	if len(h.others) > 0 {
		first := h.others[0]
		h.others = h.others[1:]
		first()
	}
	return h.soloCluster.Propose(ctx, c)
}

func TestPatch_ConcurrentChange(t *testing.T) {
	m := newMemberOf(t, model.Cluster{ID: "c1", Version: "1.0.0", Level: fsm.Level})
	busy := &contendedCluster{soloCluster: m.cluster}
	d := m.deps()
	d.Cluster = busy
	m.SetReady(d)
	m.want(t, "POST", "/api/v3/profiles", `{"Name":"p1"}`, 201, "")
	others := 0
	other := func() {
		others++
		must(t, m.cluster, fsm.OpParamSet, fsm.ParamSet{Profile: "p1", Key: "other", Value: others})
	}
	const params = "/api/v3/profiles/p1/params"
	busy.others = []func(){other}
	m.want(t, "PATCH", params, `[{"op":"add","path":"/a","from":"","value":1}]`, 200, `{"a":1,"other":1}`)
	busy.others = []func(){other}
	m.want(t, "PATCH", params, `[{"op":"test","path":"","from":"","value":{"a":1,"other":1}},{"op":"add","path":"/b","from":"","value":1}]`, 409, "")
	busy.others = slices.Repeat([]func(){other}, 100)
	if w := m.want(t, "PATCH", params, `[{"op":"add","path":"/b","from":"","value":1}]`, 409, ""); !strings.Contains(w.Body.String(), "try again") {
		t.Errorf("%s", w.Body)
	}
	m.want(t, "GET", params, "", 200, fmt.Sprintf(`{"a":1,"other":%d}`, others))
}
