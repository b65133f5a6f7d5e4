package metrics

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/report"
)

// seriesOf returns the series of a scrape whose names begin with one of the prefixes.
func seriesOf(t *testing.T, f report.Figures, prefixes ...string) (series string) {
	t.Helper()
	for line := range strings.Lines(scraped(t, opened(scripted{figures: f}))) {
		for _, prefix := range prefixes {
			if strings.HasPrefix(line, "theseus_"+prefix) {
				series += line
			}
		}
	}
	return series
}

// A patch has no versions, reverts nothing, and restarts no member into another binary.
func TestScrape_DuringPatch(t *testing.T) {
	golden(t, "patch.txt", seriesOf(t, report.Figures{
		Host: &model.HostStatus{Enabled: true, Updates: 5, SecurityUpdates: 3, Packages: make([]model.PackageChange, 6), SecuritySince: at(-60).Format(time.RFC3339),
			NeedsReboot: model.NeedYes, NeedsRestart: []string{"etcd", "patroni"},
			HeldSecurityUpdates: 1, Stale: map[string]string{"ssh.service": "libssl3"}, Unprotected: []string{"ssh.service"}},
		Members: []report.MemberFigures{{ID: "1", Name: "n1", Step: model.StepLeaving, Since: time.Unix(1, 0), Turn: at(5), HostTurn: at(5), HostLimit: time.Hour},
			{ID: "2", Name: "n2", Step: model.StepWaiting}},
		Upgrade: &report.UpgradeFigures{TakesHost: true, Status: "working", Phase: "rolling", Began: at(0), Ended: at(9), Turn: time.Hour},
	}, "host_", "upgrade_", "out_of_service"))
}

func TestScrape_HostStates(t *testing.T) {
	const info = `theseus_host_info{member="n1"} 1` + "\n"
	for name, c := range map[string]struct {
		figures report.Figures
		want    string
	}{
		"not enabled": {report.Figures{}, info},
		"unknown": {report.Figures{Host: &model.HostStatus{NeedsReboot: model.NeedUnknown, Unknown: "apt failed"}}, info + `theseus_host_unknown{member="n1",what="reboot"} 1
theseus_host_unknown{member="n1",what="updates"} 1
`},
		"patched": {report.Figures{Host: &model.HostStatus{NeedsReboot: model.NeedNo}}, `theseus_host_held_security_updates{member="n1"} 0
` + info + `theseus_host_reboot_needed{member="n1"} 0
theseus_host_unknown{member="n1",what="reboot"} 0
theseus_host_unknown{member="n1",what="security-updates"} 0
theseus_host_unknown{member="n1",what="updates"} 0
theseus_host_updates{class="left-out",member="n1"} 0
theseus_host_updates{class="other",member="n1"} 0
theseus_host_updates{class="security",member="n1"} 0
`},
		"no security source": {report.Figures{Host: &model.HostStatus{SecurityUnknown: "no source", Updates: 2, Packages: make([]model.PackageChange, 2)}},
			info + `theseus_host_unknown{member="n1",what="reboot"} 1
theseus_host_unknown{member="n1",what="security-updates"} 1
theseus_host_unknown{member="n1",what="updates"} 0
theseus_host_updates{class="left-out",member="n1"} 0
theseus_host_updates{class="unknown",member="n1"} 2
`},
		"maintenance":        {report.Figures{Members: []report.MemberFigures{{Name: "n2", Maintenance: at(0)}}}, info + `theseus_host_out_since_seconds{cause="maintenance",member="n2"} 1.8e+09` + "\n"},
		"turn of an upgrade": {report.Figures{Members: []report.MemberFigures{{Name: "n2", Turn: at(0)}}, Upgrade: &report.UpgradeFigures{}}, info},
	} {
		if got := seriesOf(t, c.figures, "host_"); got != c.want {
			t.Errorf("%s: got\n%swant\n%s", name, got, c.want)
		}
	}
}
