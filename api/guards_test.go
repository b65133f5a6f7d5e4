package api

import (
	"strings"
	"testing"
)

func (h *fakeHosts) WatchGuards() (func() ([]string, error), error) {
	return func() ([]string, error) { return h.lost, nil }, nil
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
