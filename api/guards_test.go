package api

import (
	"context"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func (h *fakeHosts) WatchGuards() (func() ([]string, error), error) {
	return func() ([]string, error) { return h.lost, nil }, nil
}

func (*fakeHosts) ScheduleReliance(context.Context, model.PatchSchedule) (string, error) {
	return "probes", nil
}
func (*fakeHosts) RunReliance(context.Context, string) (string, error) { return "probes", nil }

func TestGuards_Reliance(t *testing.T) {
	m := readyMember(t)
	m.says(t, "PUT", "/api/v3/hosts/schedule", `{"window":"02:00-05:00"}`, 200, `"relies-on":"probes"`)
	m.says(t, "GET", "/api/v3/runs/r/approval", "", 200, `"relies-on":"probes"`)
	m.says(t, "POST", "/api/v3/runs/r/approval", `{"digest":"d"}`, 200, `"relies-on":"probes"`)
}

func TestGuards_InEveryAnswer(t *testing.T) {
	m := readyMember(t)
	for _, lost := range [][]string{nil, {"n1 is free"}} {
		m.hosts.lost = lost
		for _, r := range [][3]string{
			{"PUT", "blackouts/a", `{"until":"3d"}`},
			{"DELETE", "blackouts/a"},
			{"PUT", "alerts/a", `{"query":"up"}`},
			{"DELETE", "alerts/a"},
			{"PUT", "hosts/schedule", `{"window":"02:00-05:00"}`},
			{"DELETE", "hosts/schedule"},
			{"DELETE", "hosts/withheld?package=a"},
			{"POST", "hosts/labels", `{"hosts":["n1"],"set":{"env":"a"}}`},
			{"POST", "system/labels", `{"env":"a"}`},
			{"DELETE", "system/consensus/node/n2"},
		} {
			answer := m.do(r[0], "/api/v3/"+r[1], r[2]).Body.String()
			if warns := strings.Contains(answer, `"warnings":["n1 is free"]`); warns != (lost != nil) {
				t.Errorf("%s %s, with %q lost: got %s", r[0], r[1], lost, answer)
			}
		}
	}
}
