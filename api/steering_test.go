package api

import (
	"context"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

// askWith refuses a request without its required field, as the service does.
func (h *fakeHosts) askWith(required, format string, args ...any) error {
	if required == "" {
		return model.Problemf(model.Malformed, "a field is missing")
	}
	return h.ask(format, args...)
}

func (h *fakeHosts) Blackouts(time.Time) ([]model.BlackoutStatus, error) {
	return []model.BlackoutStatus{}, h.ask("blackouts")
}

func (h *fakeHosts) SetBlackout(_ context.Context, b model.Blackout, by string) (model.BlackoutStatus, error) {
	status := model.BlackoutStatus{Blackout: b, State: model.BlackoutActive, Hosts: []string{"n1"}}
	status.From, status.Until = sampleTime, sampleTime
	return status, h.askWith(b.Until, "%s until %s by %s", b.Name, b.Until, by)
}

func (h *fakeHosts) RemoveBlackout(_ context.Context, name string) error {
	return h.ask("end %s", name)
}

func (h *fakeHosts) AlertSources() ([]model.AlertSourceStatus, error) {
	return []model.AlertSourceStatus{}, h.ask("sources")
}

func (h *fakeHosts) SetAlertSource(_ context.Context, q model.AlertSourceRequest, by string) (model.AlertSourceStatus, error) {
	status := model.AlertSourceStatus{AlertSource: q.AlertSource, Hosts: []string{"n1"}, Firing: []model.Alert{{Since: sampleTime}}}
	return status, h.askWith(q.Query, "%s at %s by %s", q.Name, q.URL, by)
}

func (h *fakeHosts) TestAlertSource(_ context.Context, name string) ([]model.AlertTest, error) {
	return []model.AlertTest{{Firing: []model.Alert{}, Error: "refused"}}, h.ask("test %s", name)
}

func (h *fakeHosts) RemoveAlertSource(_ context.Context, name string) error {
	return h.ask("remove %s", name)
}

var sampleList = model.ApprovalList{Updates: []model.ApprovalUpdate{
	{JudgedUpdate: model.JudgedUpdate{Packages: []string{"kv"}}, Hosts: []string{"n2"}, ApprovedBy: "ann"}}}

func (h *fakeHosts) ApprovalList(run string) (model.ApprovalList, error) {
	return sampleList, h.ask("list of %s", run)
}

func (h *fakeHosts) Approve(_ context.Context, run string, q model.ApprovalRequest, by string) (model.ApprovalList, error) {
	return sampleList, h.askWith(q.Digest, "approve %s with %v by %s", run, q, by)
}

func TestSteering_Requests(t *testing.T) {
	m := readyMember(t)
	for _, r := range []struct {
		method, path, body string
		status             int
		asked              string
	}{
		{"GET", "blackouts", "", 200, "blackouts"},
		{"PUT", "blackouts/a", `{"until":"3d"}`, 200, "a until 3d by admin"},
		{"PUT", "blackouts/a", `{"name":"b","until":"3d"}`, 400, ""},
		{"DELETE", "blackouts/a", "", 200, "end a"},
		{"GET", "alerts", "", 200, "sources"},
		{"PUT", "alerts/shop", `{"query":"up","url":"http://p"}`, 200, "shop at http://p by admin"},
		{"PUT", "alerts/shop", `{"query":"up","hosts":"n1"}`, 400, ""},
		{"POST", "alerts/shop/test", "", 200, "test shop"},
		{"DELETE", "alerts/shop", "", 200, "remove shop"},
		{"GET", "runs/r/approval", "", 200, "list of r"},
		{"POST", "runs/r/approval", `{"digest":"d","now":true}`, 200, "approve r with {d true} by admin"},
	} {
		m.says(t, r.method, "/api/v3/"+r.path, r.body, r.status, "")
		if got := m.hosts.take(); got != r.asked {
			t.Errorf("%s %s: got %q, want %q", r.method, r.path, got, r.asked)
		}
	}
}
