package patch

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model"
)

// With a wait of zero, the request is withdrawn after the first response.
func TestEnterMaintenance_WithdrawnIfWaitExpires(t *testing.T) {
	const (
		path     = " /hosts/n1/maintenance"
		entering = "PUT" + path + ` 200 {"ID":"m","Step":"entering"}`
		tooLate  = "DELETE" + path + `?withdraw=m 409 {"Messages":["not entering"],"Code":409}`
		then     = "GET" + path + "?consistent=true 200 "
	)
	for name, c := range map[string]struct {
		answers []string
		says    string
		mayGo   bool
	}{
		"entered meanwhile":  {[]string{entering, tooLate, then + `{"ID":"m","Step":"entered"}`}, "n1 is in maintenance, and can be taken down", true},
		"replaced meanwhile": {[]string{entering, tooLate, then + `{"ID":"other","Step":"entered"}`}, "withdrew nothing: another command has ended", false},
		"with a warning":     {[]string{"PUT" + path + ` 200 {"ID":"m","Step":"entered","Why":"db was not asked"}`}, "warning: db was not asked", true},
		"no answer":          {[]string{"PUT" + path + " drop"}, "may have been recorded", false},
	} {
		api := answering(t, c.answers...)
		var stderr strings.Builder
		err := enterMaintenance(t.Context(), &cli.App{Stderr: &stderr}, api, "n1", model.MaintenanceRequest{Reason: "disk"}, 0)
		if (err == nil) != c.mayGo || !strings.Contains(stderr.String(), c.says) {
			t.Errorf("%s: got %v and %q, want %q", name, err, &stderr, c.says)
		}
	}
}

// answering returns the client of a member that gives answers of the form "METHOD PATH STATUS BODY" or "METHOD PATH drop".
func answering(t *testing.T, answers ...string) *client.Client {
	member := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for _, line := range answers {
			if answer, found := strings.CutPrefix(line, r.Method+" "+strings.TrimPrefix(r.RequestURI, "/api/v3")+" "); found {
				word, body, _ := strings.Cut(answer, " ")
				status, err := strconv.Atoi(word)
				if err != nil {
					panic(http.ErrAbortHandler)
				}
				w.WriteHeader(status)
				io.WriteString(w, body)
				return
			}
		}
		http.NotFound(w, r)
	}))
	t.Cleanup(member.Close)
	api, err := client.New(client.Config{Endpoint: member.URL, Insecure: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(api.Close)
	return api
}

func TestAskLeftovers(t *testing.T) {
	for answer, want := range map[string]string{
		`200 [{"NeedsReboot":"no"}]`: "",
		`200 [{"Unfinished":"a is half-configured","Unknown":"the same","NeedsReboot":"yes"}]`: "packages reboot",
		`200 [{"NeedsReboot":"no","Stale":{"cron":"libc6"}}]`:                                  "restart",
		`200 [{"NeedsReboot":"unknown","RebootReason":"kernel 6.12 was not booted"}]`:          "unknown",
		`200 [{"NeedsReboot":"unknown","Unknown":"its member does not answer"}]`:               "unknown",
		`403 {}`: "unknown",
	} {
		var kinds []string
		for _, one := range askLeftovers(t.Context(), answering(t, "GET /hosts?on=n1 "+answer), "n1") {
			kinds = append(kinds, one.Kind)
		}
		if got := strings.Join(kinds, " "); got != want {
			t.Errorf("%s: got %q, want %q", answer, got, want)
		}
	}
}
