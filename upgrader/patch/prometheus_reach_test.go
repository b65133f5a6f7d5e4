package patch

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

// quietRules never fire. The first gives the server a series with a label, which the alerts can inherit.
const quietRules = `  - {record: load, expr: vector(1), labels: {env: production}}
  - {alert: Slow, expr: load > 1, labels: {severity: critical}}
  - {alert: Full, expr: load > 2, labels: {severity: warning, team: "{{ $labels.owner }}"}}
  - {alert: TheseusStuck, expr: load > 3, labels: {severity: page}}
`

// verdict returns a QueryReach as one text.
func verdict(r QueryReach) string {
	switch {
	case r.Never != "":
		return "never: " + r.Never
	case r.Failed:
		return "failed: " + r.Doubt
	case r.Doubt != "":
		return "doubt: " + r.Doubt
	}
	return "all is well"
}

func examineQuietRules(t *testing.T, s model.AlertServer) {
	for query, want := range map[string]string{
		`ALERTS`: "well",
		`ALERTS{alertstate="firing",severity="critical"}`:               "well",
		`ALERTS{severity=~'page|critical', env="production",}`:          "well",
		`ALERTS{team="shop"}`:                                           "well",
		`ALERTS{severity!="page"} unless ALERTS{alertname="None"}`:      "doubt",
		`ALERTS{alertstate="firing",severity="page"}`:                   "(their severities: critical, warning)",
		`ALERTS{severity="critical",env="prod"}`:                        "never",
		`ALERTS{alertname="Slow",severity="warning"}`:                   "never",
		`ALERTS{alertgroup="all"}`:                                      "never",
		`ALERTS{alertname="TheseusStuck"}`:                              "never",
		`ALERTS{alertstate="fireing"}`:                                  "never",
		`{__name__="ALERTS",severity="page"}`:                           "never",
		`sum by (job) (max_over_time(ALERTS{severity="page"}[5m])) > 0`: "never",
		`ALERTS{severity="page"} and on() hour() > 8 # or load`:         "never",
		`ALERTS{severity="page"} or ALERTS{severity="sms"}`:             "never",
		`ALERTS{severity="page"} or load > 1`:                           "doubt",
		`ALERTS{severity="page"} or vector(0) > 1`:                      "well",
		`absent(ALERTS{severity="page"})`:                               "well",
		`{__name__=~"ALERTS",severity="page"}`:                          "well",
		`ALERT{alertstate="firing"}`:                                    "write ALERTS",
		`alerts`:                                                        "write ALERTS",
		`GRAFANA_ALERTS{alertstate="firing"}`:                           "doubt",
		`load offset 1m > 1`:                                            "well",
		`increase(errors_total[5m]) > 0`:                                "doubt",
	} {
		r := ExamineQuery(t.Context(), s, query)
		for try := 0; r.Failed && try < 30; try++ { // a busy machine may miss the timeout
			r = ExamineQuery(t.Context(), s, query)
		}
		if got := verdict(r); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}

func TestExamine_OtherServers(t *testing.T) {
	const noRules = `{"status":"success","data":{"groups":[]}}`
	for name, c := range map[string]struct {
		status            int
		rules, info, want string
	}{
		"no such route":            {http.StatusNotFound, "404 page not found", "", "doubt"},
		"rules in another program": {http.StatusOK, noRules, `{"status":"success","data":{"startTime":"2027-01-01T00:00:00Z"}}`, "doubt"},
		"Prometheus without rules": {http.StatusOK, noRules, `{"status":"success","data":{"lastConfigTime":"2027-01-01T00:00:00Z"}}`, "never"},
		"a part of the rules":      {http.StatusOK, `{"status":"success","warnings":["a ruler is down"]}`, "", "failed"},
		"overloaded":               {http.StatusServiceUnavailable, "", "", "failed"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(c.status)
			io.WriteString(w, map[string]string{"/api/v1/rules": c.rules, "/api/v1/status/runtimeinfo": c.info}[r.URL.Path])
		}))
		if got := verdict(ExamineQuery(t.Context(), model.AlertServer{URL: server.URL}, "ALERTS")); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
		server.Close()
	}
}

// serveData returns a server that has the data for some routes below /api/v1.
func serveData(t *testing.T, data map[string]string) model.AlertServer {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if text, known := data[strings.TrimPrefix(r.URL.Path, "/api/v1/")]; known {
			io.WriteString(w, `{"status":"success","data":`+text+"}")
		} else {
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return model.AlertServer{URL: server.URL}
}

const shopRules = `{"groups":[{"name":"shop","rules":[{"type":"alerting","name":"Down","state":"pending"},
	{"type":"alerting","name":"Slow"},{"type":"alerting","name":"TheseusStuck"},{"type":"recording","name":"load"}]}]}`

func TestExamine_AlertsOfOthers(t *testing.T) {
	const prometheus, elsewhere = `{"lastConfigTime":"2027-01-01T00:00:00Z"}`, `ALERTS{alertname="Full"}`
	for name, c := range map[string]struct{ info, flags, config, query, want string }{
		"alone":        {prometheus, `{"web.enable-remote-write-receiver":"false"}`, "", elsewhere, "never"},
		"remote write": {prometheus, `{"web.enable-remote-write-receiver":"true"}`, "", elsewhere, "doubt"},
		"old flag":     {prometheus, `{"enable-feature":"remote-write-receiver"}`, "", elsewhere, "doubt"},
		"remote read":  {prometheus, "{}", `global: {}\nremote_read:\n- url: x`, elsewhere, "doubt"},
		"federation":   {prometheus, "{}", `  metrics_path: /federate\n`, elsewhere, "doubt"},
		"Thanos":       {"{}", "{}", "", elsewhere, "doubt"},
		"vmalert":      {"{}", "{}", "", `ALERTS{alertgroup="shop"}`, "all is well"},
	} {
		s := serveData(t, map[string]string{"rules": shopRules, "status/runtimeinfo": c.info, "status/flags": c.flags,
			"status/config": `{"yaml":"` + c.config + `"}`, "label/alertgroup/values": "[]"})
		if got := verdict(ExamineQuery(t.Context(), s, c.query)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestSurvey(t *testing.T) {
	s := serveData(t, map[string]string{"rules": shopRules, "query": `{"resultType":"vector","result":[{"metric":{}}]}`})
	for query, want := range map[string]string{
		`ALERTS`:                   "{{2 true} false [Down]} <nil>",
		`ALERTS{alertname="Slow"}`: "{{1 true} false []} <nil>",
		`up == 0`:                  "{{2 true} false [Down]} <nil>",
	} {
		if got := fmt.Sprint(SurveyBacking(t.Context(), s, query)); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}

func FuzzShape(f *testing.F) {
	f.Add(`sum by (a) (ALERTS{b=~'c|d',e!="f"}[5m]) or {__name__="g"} # h`)
	f.Fuzz(func(_ *testing.T, query string) { shapeOf(query) })
}
