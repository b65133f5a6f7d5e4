package services

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestServiceSummary_Versions(t *testing.T) {
	for want, hosts := range map[string][]model.ServiceMember{
		"pg 15.20 (2 hosts) and 15.18 (1 host), ":  {{Version: "15.20"}, {Version: "15.18"}, {Version: "15.20"}},
		"pg 15.20-0+deb12u1, ":                     {{Version: "15.20", DebVersion: "1:15.20-0+deb12u1"}},
		"pg 15.20 (1 host) and unknown (1 host), ": {{Version: "15.20"}, {}},
	} {
		if got := Summary(model.Service{Name: "pg", Version: "15.18", Members: hosts}); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestServiceSummary_HostInTurn(t *testing.T) {
	s := model.Service{Name: "pg", Members: []model.ServiceMember{{Name: "n1"}, {Name: "n2"}, {Name: "n3", Healthy: true}}}
	if got := Summary(s, "n1", "n3"); !strings.Contains(got, "healthy on 1 of 3 hosts, out for its turn on n1, unhealthy on n2:") {
		t.Error(got)
	}
}

func TestServiceSummary_SilentHost(t *testing.T) {
	s := model.Service{Name: "pg", Members: []model.ServiceMember{{Name: "n1", Offline: true}, {Name: "n2", Healthy: true}}}
	if got := Summary(s); !strings.HasSuffix(got, "healthy on 1 of 2 hosts, unknown on n1") {
		t.Error(got)
	}
}

func TestServiceSummary_ClientFault(t *testing.T) {
	s := model.Service{Name: "pg", Members: []model.ServiceMember{{Name: "n1", Healthy: true, ClientFault: "the login fails"}}}
	if got := Summary(s); got != "pg, running on 1 of 1 host, client checks fail on n1: see `theseus service show pg`" {
		t.Error(got)
	}
}
