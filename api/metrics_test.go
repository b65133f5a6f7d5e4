package api

import (
	"net/http"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/report"
)

// Routes are counted by pattern. Unknown paths share one label.
func TestMetrics_RequestsByRoute(t *testing.T) {
	m := readyMember(t)
	m.want(t, "GET", "/api/v3/profiles/nobody", "", http.StatusNotFound, "")
	m.want(t, "GET", "/made/up", "", http.StatusNotFound, "")
	m.want(t, "DELETE", "/healthz", "", http.StatusMethodNotAllowed, "")
	text := m.want(t, "GET", "/metrics", "", http.StatusOK, "").Body.String()
	for _, want := range []string{
		`theseus_http_requests_total{code="404",method="GET",route="/api/v3/profiles/{name}"} 1`,
		`theseus_http_requests_total{code="404",method="other",route="other"} 1`,
		`theseus_http_requests_total{code="405",method="other",route="other"} 1`,
		"theseus_http_requests_in_flight 1",
		`theseus_ready_check{check="leader"} 1`,
		"theseus_raft_term 1",
		"process_open_fds ",
		"go_goroutines ",
	} {
		if !strings.Contains(text, "\n"+want) {
			t.Errorf("it lacks %s", want)
		}
	}
	if strings.Contains(text, "nobody") || strings.Contains(text, "made") {
		t.Errorf("the metrics contain a client-chosen label:\n%s", text)
	}
}

func TestMetrics_RequireLoginUnlessPublic(t *testing.T) {
	for _, public := range []bool{false, true} {
		m := newMember(t)
		d := m.deps()
		d.MetricsPublic = public
		m.SetReady(d)
		want := http.StatusUnauthorized
		if public {
			want = http.StatusOK
		}
		if got := m.do("GET", "/metrics", "", "Authorization", ""); got.Code != want {
			t.Errorf("public: %t; without a login it answers %d %s", public, got.Code, got.Body)
		}
	}
}

// An upgrade leaves no gap: a scrape that arrives during the restart is served by the new binary.
func TestMetrics_ScrapeWaitsForStart(t *testing.T) {
	m := newMember(t)
	answer := make(chan int)
	go func() { answer <- m.do("GET", "/metrics", "").Code }()
	m.want(t, "GET", "/livez", "", http.StatusOK, `{"status":"ok"}`)
	m.SetReady(m.deps())
	if got := <-answer; got != http.StatusOK {
		t.Errorf("the scrape returned %d", got)
	}
}

// figures is a Status that signals calls of Figures.
type figures struct {
	Status
	asked func()
}

func (f figures) Figures() (report.Figures, error) {
	f.asked()
	return f.Status.Figures()
}

// The reported downtime must not exceed what a client observes.
func TestMetrics_DowntimeEndsBeforeServing(t *testing.T) {
	m := newMember(t)
	d, asked := m.deps(), false
	d.Status = figures{d.Status, func() {
		select {
		case <-m.started:
			t.Error("the gate opened before the metrics")
		default:
			asked = true
		}
	}}
	m.SetReady(d)
	if !asked {
		t.Error("the downtime was not measured")
	}
}

// Metrics matter most when a member is unhealthy, so a scrape must work without a leader.
func TestMetrics_ServedWithoutLeader(t *testing.T) {
	m := readyMember(t)
	m.cluster.noLead, m.cluster.noIndex = true, model.Problemf(model.Unavailable, "nobody leads")
	text := m.want(t, "GET", "/metrics", "", http.StatusOK, "").Body.String()
	for _, want := range []string{`theseus_ready_check{check="leader"} 0`, "theseus_ready 0", "theseus_raft_quorum_reachable 0"} {
		if !strings.Contains(text, "\n"+want) {
			t.Errorf("it lacks %s", want)
		}
	}
	if m.cluster.reads != 0 {
		t.Error("the member asked the leader")
	}
}
