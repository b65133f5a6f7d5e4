package api

import (
	"context"
	"errors"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

func TestGate_WaitsForStore(t *testing.T) {
	m := newMember(t)
	m.want(t, "GET", "/healthz", "", 200, `{"status":"ok"}`)
	m.want(t, "GET", "/readyz", "", 503, "")
	early := make(chan int)
	go func() { early <- m.do("GET", "/api/v3/info", "").Code }()
	select {
	case code := <-early:
		t.Fatalf("answered %d before the store was open", code)
	default:
	}
	m.SetReady(m.deps())
	if code := <-early; code != 200 {
		t.Errorf("answered %d", code)
	}
	m.want(t, "GET", "/readyz", "", 200, `{"status":"ready"}`)
}

func TestGate_Returns503IfClientDisconnects(t *testing.T) {
	m := newMember(t)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	w := httptest.NewRecorder()
	m.ServeHTTP(w, httptest.NewRequest("GET", "/api/v3/info", nil).WithContext(ctx))
	if w.Code != 503 {
		t.Errorf("answered %d", w.Code)
	}
}

func TestReadyz_NamesFailedChecks(t *testing.T) {
	m := readyMember(t)
	m.want(t, "GET", "/readyz?verbose", "", 200, `{"status":"ready","checks":["serving: ok","started: ok","store: ok","log: ok","leader: ok"]}`)
	m.cluster.unable = map[string]string{"m1": "cannot write to its log", "m2": "neither can another"}
	w := m.want(t, "GET", "/readyz", "", 503, "")
	if !strings.Contains(w.Body.String(), `"Messages":["this member cannot write to its log"]`) {
		t.Errorf("%s", w.Body)
	}
	m.cluster.unable, m.cluster.noLead = nil, true
	w = m.want(t, "GET", "/readyz", "", 503, "")
	if !strings.Contains(w.Body.String(), `"Messages":["there is no leader"]`) || w.Header().Get("Retry-After") == "" {
		t.Errorf("%s", w.Body)
	}
	w = m.want(t, "GET", "/readyz?verbose", "", 503, "")
	if !strings.Contains(w.Body.String(), `"serving: ok","started: ok","store: ok","log: ok","leader: there is no leader"`) {
		t.Errorf("%s", w.Body)
	}
	m.cluster.unled = "there is no leader: n2 does not answer"
	if w = m.want(t, "GET", "/readyz", "", 503, ""); !strings.Contains(w.Body.String(), `"Messages":["there is no leader: n2 does not answer"]`) {
		t.Errorf("%s", w.Body)
	}
	m.cluster.removed = true
	if w = m.want(t, "GET", "/readyz", "", 503, ""); !strings.Contains(w.Body.String(), "this member was removed from the cluster") {
		t.Errorf("%s", w.Body)
	}
}

func TestGate_ReportsStartupReason(t *testing.T) {
	m := newMember(t)
	for _, what := range []string{"its store is not open yet", "it waits for the leader"} {
		if w := m.want(t, "GET", "/readyz", "", 503, ""); !strings.Contains(w.Body.String(), "this member is starting: "+what) {
			t.Errorf("%s", w.Body)
		}
		m.Awaits("it waits for the leader")
	}
}

func TestRead_ReportsIndex(t *testing.T) {
	m := readyMember(t)
	before := m.want(t, "GET", "/api/v3/profiles", "", 200, "").Header().Get("X-Theseus-Index")
	wrote := m.want(t, "POST", "/api/v3/profiles", sent, 201, "").Header().Get("X-Theseus-Index")
	after := m.want(t, "GET", "/api/v3/profiles", "", 200, "").Header().Get("X-Theseus-Index")
	if before != "1" || wrote != "2" || after != "2" {
		t.Errorf("%s, %s, %s", before, wrote, after)
	}
}

func TestRead_Consistent(t *testing.T) {
	m := readyMember(t)
	for query, reads := range map[string]int{"": 0, "?consistent=false": 0, "?consistent=true": 1} {
		m.cluster.reads = 0
		m.want(t, "GET", "/api/v3/profiles"+query, "", 200, "")
		if m.cluster.reads != reads {
			t.Errorf("%q: %d consistent reads", query, m.cluster.reads)
		}
	}
	m.cluster.noIndex = context.DeadlineExceeded
	m.want(t, "GET", "/api/v3/profiles?consistent=true", "", 503, "")
	m.cluster.noIndex = model.Problemf(model.Unavailable, "no leader")
	m.want(t, "GET", "/api/v3/system/upgrade/status?consistent=true", "", 503, "")
}

// By its old records, a member might answer that a run is already paused, resumed or running, and do nothing.
func TestSteering_Returns503IfMemberCannotCatchUp(t *testing.T) {
	m := readyMember(t)
	m.cluster.noIndex = model.Problemf(model.Unavailable, "no leader")
	for method, actions := range map[string][]string{
		"POST":   {"run", "pause", "resume", "rollback", "complete"},
		"DELETE": {"run", "stage"},
	} {
		for _, action := range actions {
			if w := m.do(method, "/api/v3/system/upgrade/"+action, ""); w.Code != 503 {
				t.Errorf("%s %s: %d %s", method, action, w.Code, w.Body)
			}
		}
	}
}

// The member may be behind or cut off from the others, so it must catch up before it answers 404.
func TestDelete_Returns503IfMemberCannotCatchUp(t *testing.T) {
	m := memberWithUsers(t)
	for _, path := range []string{users + "/nobody", "/api/v3/profiles/none/params/k", "/api/v3/jobs/none"} {
		m.cluster.noIndex = nil
		m.want(t, "DELETE", path, "", 404, "")
		m.cluster.noIndex = model.Problemf(model.Unavailable, "no leader")
		if w := m.do("DELETE", path, ""); w.Code != 503 {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}

// S11: a member whose store has stopped returns that error on every route, except those needed for repair.
func TestGate_RefusesIfStoreStopped(t *testing.T) {
	m := readyMember(t)
	m.upgrader.profile = &model.Profile{Params: map[string]any{"status": "staged"}}
	m.cluster.apply([]byte(`{"op":"from.the.future","id":"1","at":"","body":{}}`))
	if m.cluster.store.Fault() == nil {
		t.Fatal("the store did not stop")
	}
	m.want(t, "GET", "/readyz", "", 503, "")
	for _, path := range []string{"/healthz", "/api/v3/info", "/api/v3/system/consensus/peers", "/api/v3/system/upgrade/status", "/metrics"} {
		m.want(t, "GET", path, "", 200, "")
	}
	if w := m.want(t, "GET", "/api/v3/info", "", 200, ""); !strings.Contains(w.Body.String(), "from.the.future") {
		t.Errorf("info does not report the stopped store: %s", w.Body)
	}
	for _, r := range routes(t, m) {
		w := m.do(r.Method, filled(r), "{}")
		if w.Code == 503 && r.Method != "HEAD" && !strings.Contains(w.Body.String(), "from.the.future") {
			t.Errorf("%s %s hides the reason: %s", r.Method, r.Path, w.Body)
		}
		vital := slices.Contains(strings.Fields("/ /healthz /livez /metrics /openapi.yaml /openapi.json /api/v3/info /api/v3/logs /api/v3/system/support-bundle /api/v3/system/consensus/peers /api/v3/system/upgrade/status"), r.Path)
		if vital != (w.Code == 200) {
			t.Errorf("%s %s: %d", r.Method, r.Path, w.Code)
		}
	}
	if err := translated(&store.StoppedError{Index: 7, Reason: "x"}); model.KindOf(err) != model.Unavailable {
		t.Errorf("with a stopped store: %v", err)
	}
}

func TestErrors_StoreConflict(t *testing.T) {
	for err, kind := range map[error]model.Kind{fsm.ErrConflict: model.Conflict, fsm.ErrGate: model.Conflict,
		fsm.ErrNotFound: model.NotFound, context.Canceled: model.Unavailable} {
		if problem := translated(errors.Join(errors.New("propose"), err)); model.KindOf(problem) != kind {
			t.Errorf("%v: %v", err, problem)
		}
	}
	if problem := translated(strconv.ErrRange); model.KindOf(problem) != "" {
		t.Errorf("an internal error is exposed: %v", problem)
	}
}
