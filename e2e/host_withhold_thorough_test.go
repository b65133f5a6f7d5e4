//go:build thorough

package e2e

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestHosts_Withhold(t *testing.T) {
	t.Parallel()
	l := newHostLab(t, v100)
	l.onEach("theseus host enable --undo")
	l.step("bad update", checkWithholdBadUpdate)
	l.step("in a frozen run", checkWithholdInRun)
}

func checkWithholdBadUpdate(t *testing.T, l hostLab) {
	l.publish(kvDeb(t, "1.0.1", "exits", ""), notesDeb("1.1.0", ""))
	l.theseus(7, patchNow)
	wantWords(t, l.theseus(3, "host withhold vk --reason crashes"), "no host has the package vk")
	l.theseus(0, "host withhold kv=1.0.1 --reason crashes")
	wantWords(t, l.theseus(0, "host withhold"), "1.0.1", "crashes")
	l.on(l.Hosts[0], "theseus run resume --ignore failed-update")
	wantWords(t, unwrapped(l.theseus(0, "run show --follow")), "1 update left out", "withheld")
	l.wantVersions("kv", everywhere("1.0.0"))
	l.wantVersions("notes", everywhere("1.1.0"))
	wantWords(t, unwrapped(l.theseus(1, patchNow+" --only kv")), "--only asks for the update of kv, which is withheld")
	l.awaitHosts(func(all []model.Host) bool {
		return len(all[0].Packages) == 1 && all[0].Packages[0].LeftOut == "withheld"
	})
}

// The later version of kv is not withheld, and reaches the first host.
func checkWithholdInRun(t *testing.T, l hostLab) {
	l.publish(kvDeb(t, "1.2.0", "", ""), notesDeb("1.2.0", ""))
	l.curl("/api/v3/hosts/patch", "-H", "Content-Type: application/json", "-d", `{"holdAfter": 1, "probation": "1s"}`)
	l.awaitNewestRun(model.RunPaused)
	first := l.wantOut(1)[0]
	l.theseus(0, "host withhold kv --reason slow")
	l.theseus(0, "host allow kv")
	l.on(l.Hosts[0], "theseus run resume")
	l.awaitNewestRun(model.RunState(model.OutcomeCompleted))
	wantWords(t, unwrapped(l.theseus(0, "run show")), "1 update left out", "withheld")
	l.wantVersions("kv", onlyOn(first, "1.2.0", "1.0.0"))
	l.wantVersions("notes", everywhere("1.2.0"))
	l.wantOut(1)

	// The way back was prepared for both packages.
	other := l.others(first)[0]
	l.theseus(0, "host withhold notes --reason slow")
	l.theseus(0, "host undo --yes --probation 1s --on "+other.Name)
	l.wantVersions("notes", onlyOn(other, "1.1.0", "1.2.0"))
	l.wantOut(1)
	l.theseus(0, patchNow+" --on "+other.Name)
	wantWords(t, l.on(other, "dpkg-query --show kv notes"), "kv\t1.2.0", "notes\t1.1.0")
}
