package patch

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/testrig/needs"
	"github.com/theseusd/theseus/internal/testrig/promserver"
	"github.com/theseusd/theseus/model"
)

// startPrometheus returns once both alerts of a real server fire.
func startPrometheus(t *testing.T, flags ...string) model.AlertServer {
	needs.Program(t, "prometheus")
	dir := t.TempDir()
	promserver.Write(t, dir, "127.0.0.1", map[string]string{"ShopDown": "vector(1)", "TheseusMemberDown": "vector(1)"})
	rules, err := os.ReadFile(filepath.Join(dir, "rules.yml"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "rules.yml"), append(rules, quietRules...), 0o600); err != nil {
		t.Fatal(err)
	}
	ca, caErr := os.ReadFile(filepath.Join(dir, "ca.pem"))
	log, logErr := os.Create(filepath.Join(dir, "log"))
	if err := errors.Join(caErr, logErr); err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	flags = append(flags, "--web.listen-address=127.0.0.1:0")
	cmd := exec.CommandContext(t.Context(), "prometheus", append(strings.Fields(promserver.Args), flags...)...)
	cmd.Dir, cmd.Stderr = dir, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait() })
	address := regexp.MustCompile(`127\.0\.0\.1:[1-9]\d+`)
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		said, _ := os.ReadFile(log.Name())
		if time.Since(began) > 5*time.Minute {
			t.Fatalf("no alerts fire:\n%s", said)
		}
		if !address.Match(said) {
			continue
		}
		s := model.AlertServer{URL: "https://" + promserver.Login + "@" + string(address.Find(said)), CA: string(ca)}
		if series, _ := Firing(t.Context(), s, "count(ALERTS) == 2 and on() load"); len(series) > 0 {
			return s
		}
	}
}

func wantAnswer(t *testing.T, s model.AlertServer, query, want string) {
	t.Helper()
	var got string
	for range 30 { // a busy machine may miss the timeout
		series, err := Firing(t.Context(), s, query)
		if got = fmt.Sprint(series, err); !strings.Contains(got, "no answer within") {
			break
		}
	}
	if !strings.Contains(got, want) || strings.Contains(got, promserver.Password) {
		t.Errorf("%s: got %s, want %s", query, got, want)
	}
}

func TestFiring_RealPrometheus(t *testing.T) {
	began := time.Now()
	s := startPrometheus(t)
	uptime, known := SourceUptime(t.Context(), s)
	for try := 0; !known && try < 30; try++ { // a busy machine may miss the timeout
		uptime, known = SourceUptime(t.Context(), s)
	}
	if !known || uptime > time.Since(began) {
		t.Errorf("after %v its uptime is %v, %v", time.Since(began), uptime, known)
	}
	for query, want := range map[string]string{
		`ALERTS{alertstate="firing"}`: "[ShopDown] <nil>",
		`ALERTS{severity="none"}`:     "[] <nil>",
		`ALERTS{`:                     "invalid query: ",
		`1`:                           "invalid query: it must return series",
		`ALERTS[5m]`:                  "invalid query: it must return series",

		"label_replace(vector(0), 'a', '`x`\\n', '', '')": `[{a="'x'\n"}] <nil>`,
	} {
		wantAnswer(t, s, query, want)
	}
	examineQuietRules(t, s)
	for want, server := range map[string]model.AlertServer{
		"[ShopDown]":     {URL: s.URL + "/", CA: s.CA},
		"does not trust": {URL: s.URL},
		"answered 401":   {URL: strings.Replace(s.URL, "@", "x@", 1), CA: s.CA},
		"answered 404":   {URL: s.URL + "/graph", CA: s.CA},
	} {
		wantAnswer(t, server, "ALERTS", want)
		if want != "[ShopDown]" {
			wantAnswer(t, server, "ALERTS", ErrAddress.Error())
		}
	}
}

func emptyAnswer(field string) string {
	return `{"status":"success",` + field + `,"data":{"resultType":"vector","result":[]}}`
}

func TestFiring_OtherAnswers(t *testing.T) {
	for want, body := range map[string]string{
		"as Prometheus does":                       "<h1>Log in</h1>" + promserver.Password,
		"exceeds 1 MiB":                            strings.Repeat(" ", answerLimit+1),
		"missing from its answer: a store is down": emptyAnswer(`"warnings":["PromQL info: a hint","a store is down"]`),
		"it is marked as partial":                  emptyAnswer(`"isPartial":true`),
		"[] <nil>":                                 emptyAnswer(`"warnings":["PromQL info: metric might not be a counter"]`),
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, body) }))
		wantAnswer(t, model.AlertServer{URL: server.URL}, "ALERTS", want)
		server.Close()
	}
}

func TestFiring_ProxyAllowsOnlyGet(t *testing.T) {
	routes := http.NewServeMux()
	routes.HandleFunc("GET /prefix/api/v1/query", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"status":"success","data":{"resultType":"vector","result":[{"metric":{"__name__":%q}}]}}`, r.FormValue("query"))
	})
	server := httptest.NewServer(routes)
	defer server.Close()
	wantAnswer(t, model.AlertServer{URL: server.URL + "/prefix"}, "up", "[up] <nil>")
}

func TestFiring_Header(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		tenant := r.Header.Get("X-Scope-OrgID")
		if tenant == "" {
			http.Error(w, "no org id", http.StatusUnauthorized)
			return
		}
		io.WriteString(w, emptyAnswer(`"warnings":["the tenant `+tenant+` is limited"]`))
	}))
	defer server.Close()
	wantAnswer(t, model.AlertServer{URL: server.URL}, "ALERTS", "X-Scope-OrgID")
	wantAnswer(t, model.AlertServer{URL: server.URL, Header: "A: b\r\nX-Scope-OrgID: " + promserver.Password}, "ALERTS", "the tenant *** is")
}

func TestCheck_BadServers(t *testing.T) {
	for _, s := range []model.AlertServer{
		{URL: "prometheus:9090"}, {URL: "ftp://p"}, {URL: "https://eve:12/secret@p"}, {URL: "https://eve:secret#@p"},
		{URL: "http://p", Header: "secret"}, {URL: "http://p", Header: "A secret: b"}, {URL: "http://p", Header: "secret:"},
		{URL: "http://p", Header: "A: secret\rB: c"}, {URL: "http://p", Header: "A: secret\u00e9"}, {URL: "http://p", Header: " \n"},
		{URL: "http://p", Header: "host: secret"}, {URL: "http://p", Header: "A: b\na: secret"},
		{URL: "http://p", Header: "A: " + strings.Repeat("secret", headerLimit)},
		{URL: "http://p", CA: "x"}, {URL: "https://p", CA: "x"}, {URL: "https://p/" + strings.Repeat("secret", urlLimit)},
	} {
		if err := CheckAlertSource(s); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%.40s: got %v", s.URL, err)
		}
	}
}

func TestExamine_RealReceiver(t *testing.T) {
	s := startPrometheus(t, "--web.enable-remote-write-receiver")
	const query = `ALERTS{severity="page"}`
	r := ExamineQuery(t.Context(), s, query)
	for try := 0; r.Failed && try < 30; try++ { // a busy machine may miss the timeout
		r = ExamineQuery(t.Context(), s, query)
	}
	if got := verdict(r); !strings.HasPrefix(got, "doubt") || !strings.Contains(got, "another server") {
		t.Errorf("got %s, want a doubt", got)
	}
}
