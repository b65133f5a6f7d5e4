package service

import (
	"strings"
	"testing"
	"time"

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

func TestShow_Backups(t *testing.T) {
	at := time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)
	made := model.StoredBackup{Path: "/b/2", Time: at, Reason: model.BackupForRollback, Size: 3 << 20, Version: "2.0.0"}
	earlier := model.StoredBackup{Path: "/b/1", Time: at.Add(-time.Hour)}
	var out strings.Builder
	backupsTable(&out, model.Service{Members: []model.ServiceMember{
		{Name: "n1", HostBackups: model.HostBackups{Backups: []model.StoredBackup{made}}},
		{Name: "n2", HostBackups: model.HostBackups{Backups: []model.StoredBackup{earlier}}},
		{Name: "n3", HostBackups: model.HostBackups{BackupsUnknown: "connection refused"}},
	}})
	want := "\nHOST TIME SIZE REASON VERSION BACKUP\n" +
		"n2 2027-01-02T02:04:05Z unknown unknown unknown /b/1\n" +
		"n1 2027-01-02T03:04:05Z 3.0 MiB rollback 2.0.0 /b/2\n" +
		"note: the backups on n3 are unknown: connection refused\n"
	if got := strings.ReplaceAll(out.String(), "\t", " "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
