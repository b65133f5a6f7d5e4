package e2e

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
)

// The power is cut at each gate in turn. At preinst dpkg has begun to unpack, and at postinst it has begun to
// configure.
func TestPatch_PowerCut(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	for i, gate := range powerCutGates {
		l.step(gate, func(t *testing.T, l hostLab) {
			version := fmt.Sprintf("1.%d.0", i+1)
			l.publish(kvDeb(t, version, "", needsReboot), notesDeb(version, ""))
			h := l.runUntilGate(patchNow, gate)
			check(t, h.PowerOff(testContext(t)))
			l.openGate(gate)
			boots := l.boots()
			check(t, h.PowerOn(testContext(t)))
			l.wantPatched(version)
			l.wantVersions("notes", everywhere(version))
			if gate == "reboot" || gate == "undrain" { // the host must not reboot again after the power cut
				l.wantReboots(boots, l.Hosts...)
			}
		})
	}
	l.step("twice inside dpkg", func(t *testing.T, l hostLab) {
		l.publish(kvDeb(t, "2.0.0", "", ""))
		h := l.runUntilGate(patchNow, "postinst")
		for cut := 1; cut <= 2; cut++ {
			l.awaitEvents("at-postinst", cut)
			check(t, h.PowerOff(testContext(t)))
			check(t, h.PowerOn(testContext(t)))
		}
		endsAs(t, l.awaitEnd(), model.OutcomeFailed, "interrupted twice", "dpkg --configure -a")
		l.wantOut(1)
		l.openGate("postinst")
		l.on(h, "dpkg --configure -a")
		l.awaitSettled()
		l.wantClean()
	})
}
