package browser

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/theseusd/theseus/api/page"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// mockEstate has 100 hosts in 25 clusters. The run "prod" patches 80 of them, and "staging" bakes.
func mockEstate() ledger.Picture {
	ago := func(minutes int) string { return model.Stamp(time.Now().Add(-time.Duration(minutes) * time.Minute)) }
	patch := func(id string, more map[string]string) *model.Upgrade {
		return &model.Upgrade{ID: id, Runs: 1, By: "ann", Phase: model.PhaseRolling, Started: ago(60), Since: ago(60),
			Options: model.Options{More: more}, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}}}
	}
	prod := patch("prod", map[string]string{"on": "env=prod", "parallel": "10"})
	staging := patch("staging", map[string]string{"on": "env=staging", "first": "host80", "bake": "72h"})
	staging.Options.First = []string{"host80"}
	p := ledger.Picture{Runs: []*model.Upgrade{prod, staging},
		Members: map[string]model.Member{}, Labels: map[string]model.Labels{}}
	for i := range 100 {
		id, run := fmt.Sprint("host", i), p.Runs[i/80]
		in := model.Instance{Service: []string{"etcd", "redis"}[i/4%2], Cluster: fmt.Sprintf("<i>%d", i/4), Healthy: i != 98, Leader: i%4 == 3}
		p.Members[id] = model.Member{ID: id, Name: id, Observer: i > 2, Services: []model.Instance{in}}
		p.Labels[id] = model.Labels{"env": run.ID, "role": in.Service}
		row := model.Progress{ID: id, Step: model.StepWaiting}
		if i < 40 || i == 80 {
			row = model.Progress{ID: id, Step: model.StepDone, Claimed: ago(60 - i%80), Settled: ago(55 - i%80)}
		} else if i < 56 && i%4 == 0 {
			row = model.Progress{ID: id, Step: model.StepLeaving, Claimed: ago(60 - i), Overdue: i == 40,
				Host: &model.HostWork{Reboot: true, Stage: model.HostRebooting}}
			run.MoreTurns = append(run.MoreTurns, model.Turn{Member: id, Claimed: true})
		}
		run.Members = append(run.Members, row)
	}
	prod.Turn, prod.MoreTurns = &prod.MoreTurns[0], prod.MoreTurns[1:]
	return p
}

// answersOf returns the daemon's own reports of p, by path.
func answersOf(p ledger.Picture) map[string]any {
	var peers []model.Peer
	var hosts []model.Host
	answers := map[string]any{}
	for _, up := range p.Runs {
		profile := report.Profile(p, up)
		profile.Params["actions"] = []view.Action{report.ActionFor(up, report.PauseAction(up)), report.ActionFor(up, report.UnstageAction(up))}
		answers["runs/"+up.ID+"/status"] = profile
		for _, row := range up.Members {
			status := model.HostStatus{Enabled: true, NeedsReboot: model.NeedYes, NeedsRestart: []string{}}
			if row.Step == model.StepDone {
				status.NeedsReboot = model.NeedNo
			}
			if row.ID == "host7" {
				status.FloatingAddresses = []string{"192.0.2.100"}
			}
			hosts = append(hosts, model.Host{Name: row.ID, Labels: p.Labels[row.ID], HostStatus: status, Leads: []string{}})
			peers = append(peers, model.Peer{ConsensusID: row.ID, Name: row.ID, Leader: row.ID == "host0"})
		}
	}
	maps.Copy(answers, map[string]any{
		"users/ann/token": map[string]string{"Token": "t"}, "users/ann": model.Account{Roles: []string{"operator"}},
		"info": model.Info{}, "system/consensus/peers": peers, "hosts": hosts,
		"profiles": []model.Profile{{}}, "profiles/" + model.TrackingProfile: answers["runs/prod/status"],
		"runs": report.Runs(p, nil), "hosts/groups": report.Budgets(p, nil),
	})
	return answers
}

// serve serves the dashboard with fixed answers, and sends each write to the channel as "METHOD PATH BODY".
func serve(t *testing.T, answers map[string]any, writes chan<- string) string {
	assets := rest.New(slog.New(slog.DiscardHandler), func(err error) error { return err })
	assets.Get("/", assets.Endpoint(page.Index))
	assets.Get("/page/*", assets.Endpoint(page.Asset))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path := strings.TrimPrefix(r.URL.Path, "/api/v3/"); {
		case r.Method != http.MethodGet:
			body, _ := io.ReadAll(r.Body) // the test compares it
			writes <- strings.TrimSpace(fmt.Sprintf("%s %s %s", r.Method, strings.TrimPrefix(r.RequestURI, "/api/v3/"), body))
			json.NewEncoder(w).Encode(cmp.Or[any](answers[r.Method+" "+path], struct{}{}))
		case answers[path] != nil:
			json.NewEncoder(w).Encode(answers[path])
		default:
			assets.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// With -artifacts, the test leaves its pictures.
func TestEstate_100Hosts(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	writes := make(chan string, 10)
	address := serve(t, answersOf(mockEstate()), writes)
	for name, screen := range map[string]Screen{"desk": Desk, "phone": {Width: Phone.Width, Height: Phone.Height, Dark: true}} {
		p := openSite(t, address+"/", screen)
		check(p.Type("user", "ann"))
		check(p.Type("password", "secret"))
		check(p.Click("Log in"))
		check(p.Await("1 other open run"))
		leavePicture(t, p, "now-"+name)
		check(p.Visit("Estate"))
		for _, text := range []string{"100 hosts, 2 open runs", "20 of 25 groups", "etcd cluster <i>24", "leader host99", "env=prod 80",
			"host7 has 192.0.2.100"} {
			check(p.Await(text))
		}
		check(p.do(chromedp.Click(`//*[@data-run="prod"]//summary`)))
		check(p.do(chromedp.Click(`//*[@data-run="staging"]//button[.="Stop"]`)))
		check(p.Await("Stop the patch of the hosts on env=staging?"))
		check(p.Click("Stop"))
		if got := <-writes; got != "POST runs/staging/stop" {
			t.Errorf("the button sent %s", got)
		}
		check(p.Visit("Estate")) // waits until the dialog has closed
		leavePicture(t, p, "estate-"+name)
		got, err := p.Value(`[document.querySelectorAll(".bars li").length, ...document.body.innerText.match(/Give up host\w+/g)]`)
		if want := `[100,"Give up host40"]`; got != want {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
		barriers, err := p.Barriers()
		check(err)
		overflow, err := p.Overflow()
		check(err)
		if faults := slices.Concat(barriers, overflow, p.Troubles()); len(faults) > 0 {
			t.Errorf("%s: %q", name, faults)
		}
		p.Close()
	}
}

func TestEstate_SharedAddress(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	answers := answersOf(mockEstate())
	hosts := answers["hosts"].([]model.Host)[6:9]
	for i := range hosts[:2] {
		hosts[i].FloatingAddresses = []string{"192.0.2.100"}
		hosts[i].SharedAddresses = []model.SharedAddress{{Address: "192.0.2.100", Hosts: []string{"host6", "host7"}}}
	}
	answers["hosts"] = hosts
	p := newOperator(t, answers, Desk)
	for view, text := range map[string]string{"Estate": "192.0.2.100 is on host6, host7 at once", "Hosts": "192.0.2.100 is on 2 hosts"} {
		check(p.Visit(view))
		check(p.Await(text))
		leavePicture(t, p.Page, view)
		got, err := p.Value(`[...document.querySelectorAll("li.ill")].filter((li) => li.innerText.includes("192.0.2.100")).length`)
		check(err)
		if got != "2" {
			t.Errorf("%s marks %s holders as ill, want 2", view, got)
		}
	}
}
