package client

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

// recording returns a client whose member always gives one answer, and a channel with its requests.
func recording(t *testing.T, status int, answer string) (*Client, chan string) {
	requests := make(chan string, 100)
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		requests <- strings.TrimSpace(fmt.Sprintf("%s %s %s", r.Method, strings.TrimPrefix(r.RequestURI, "/api/v3/"), body))
		w.WriteHeader(status)
		io.WriteString(w, answer)
	}), requests
}

func TestStartHosts_Request(t *testing.T) {
	c, requests := recording(t, http.StatusAccepted, `{"Params":{"hosts":{"reboot":"always"},"nodes":[{"host":{"reboot":true}}]}}`)
	for want, order := range map[string]model.HostRun{
		"patch":                                 {Patch: true, Reboot: model.RebootIfNeeded},
		"patch?no-reboot=true&security=true":    {Patch: true, Security: true, Reboot: model.RebootNever},
		"patch?restart-others=true":             {Patch: true, RestartOthers: true, Reboot: model.RebootIfNeeded},
		"patch?offline=true":                    {Patch: true, Offline: true, Reboot: model.RebootIfNeeded},
		"reboot":                                {Reboot: model.RebootAlways},
		"reboot?host=":                          {Reboot: model.RebootAlways, Only: []string{""}}, // an empty name must not select all hosts
		"reboot?host=n1&host=n2&if-needed=true": {Reboot: model.RebootIfNeeded, Only: []string{"n1", "n2"}},
	} {
		u, err := c.StartHosts(t.Context(), order, RunOptions{Exclude: []string{"n3"}})
		if err != nil || u.Hosts == nil || !u.Nodes[0].Host.Reboot {
			t.Fatalf("%s: %+v, %v", want, u, err)
		}
		if order.Offline {
			<-requests // StartHosts first reads which package is staged
		}
		if got, want := <-requests, "POST hosts/"+want+` {"exclude":["n3"]}`; got != want {
			t.Errorf("sent %s, want %s", got, want)
		}
	}
}

// The routes cannot express these reboot rules, so the client must refuse them. Otherwise the routes' defaults
// would reboot the wrong hosts.
func TestStartHosts_BadRebootRule(t *testing.T) {
	c, requests := recording(t, http.StatusAccepted, `{"Params":{}}`)
	for _, order := range []model.HostRun{{}, {Reboot: model.RebootNever}, {Reboot: "soon"}, {Patch: true}, {Patch: true, Reboot: model.RebootAlways}} {
		if _, err := c.StartHosts(t.Context(), order, RunOptions{}); model.KindOf(err) != model.Malformed || len(requests) > 0 {
			t.Fatalf("%+v: %v, after %d requests", order, err, len(requests))
		}
	}
}

func TestPlanHosts_DryRun(t *testing.T) {
	c, requests := recording(t, http.StatusOK, `{"ok":true,"hosts":[{"name":"n1","packages":[{"name":"libssl3"}]}]}`)
	plan, err := c.PlanHosts(t.Context(), model.HostRun{Patch: true, Reboot: model.RebootIfNeeded}, RunOptions{})
	if err != nil || !plan.OK || plan.Hosts[0].Packages[0].Name != "libssl3" {
		t.Fatalf("%+v, %v", plan, err)
	}
	if got := <-requests; got != "POST hosts/patch?dry-run=true" {
		t.Errorf("sent %s", got)
	}
}

func TestHosts_DecodesResponses(t *testing.T) {
	c, _ := recording(t, http.StatusOK, `[{"Name":"n1","NeedsReboot":"unknown","Maintenance":{"By":"ann"}}]`)
	if all, err := c.Hosts(t.Context()); err != nil || len(all) != 1 || all[0].NeedsReboot != model.NeedUnknown || all[0].Maintenance.By != "ann" {
		t.Errorf("%+v, %v", all, err)
	}
	c, _ = recording(t, http.StatusOK, "<html>a proxy's page</html>")
	if all, err := c.Hosts(t.Context()); err == nil {
		t.Errorf("a page was read as %+v", all)
	}
}

func errorOf[V any](_ V, err error) error { return err }

func TestHostMethods_RequestAndRefusal(t *testing.T) {
	c, requests := recording(t, http.StatusConflict, `{"Type":"conflict","Messages":["n2 is in maintenance"],"Code":409}`)
	ctx := t.Context()
	for _, call := range []struct {
		err  error
		sent string
	}{
		{errorOf(c.EnterMaintenance(ctx, "n1", model.MaintenanceRequest{Reason: "disk", Stop: true})), `PUT hosts/n1/maintenance {"reason":"disk","stop":true}`},
		{errorOf(c.Maintenance(ctx, "n1")), "GET hosts/n1/maintenance?consistent=true"},
		{c.ExitMaintenance(ctx, "n1"), "DELETE hosts/n1/maintenance"},
		{c.ExitMaintenance(ctx, "schedule?"), "DELETE hosts/schedule%3F/maintenance"},
		{c.WithdrawMaintenance(ctx, "n1", "m"), "DELETE hosts/n1/maintenance?withdraw=m"},
		{c.GiveUpHost(ctx, "n/1"), "POST hosts/n%2F1/give-up"},
		{errorOf(c.PatchSchedule(ctx)), "GET hosts/schedule"},
		{errorOf(c.SetPatchSchedule(ctx, model.PatchSchedule{Window: "02:00-05:00"})), `PUT hosts/schedule {"window":"02:00-05:00"}`},
		{c.RemovePatchSchedule(ctx), "DELETE hosts/schedule"},
	} {
		var refused *model.Error
		if got := <-requests; got != call.sent || !errors.As(call.err, &refused) || refused.Code != http.StatusConflict {
			t.Errorf("sent %s, want %s; the error is %v", got, call.sent, call.err)
		}
	}
}
