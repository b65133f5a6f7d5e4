package wiring_test

import (
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
)

var urgentFix = model.HostRun{Patch: true, Packages: []string{"libc6", "jq"}, Reboot: model.RebootIfNeeded}

func TestPatchOnly_LeftOut(t *testing.T) {
	for why, withheld := range map[string][]string{"this host leaves out": nil, "is withheld": {"jq"}} {
		run(t, why, 3, func(w *world) {
			w.host("n3").system.leftOut = []string{"jq"}
			w.host("n3").system.alter = func(n *host.Needs) error {
				n.Withheld = withheld
				return nil
			}
			w.runOnHosts(urgentFix)
			expect(w, "phase", w.upgrade().Phase, model.PhaseFailed)
			w.expectText("failure", w.upgrade().Final, "n3: --only asks for the update of jq, which "+why)
			expect(w, "patched hosts", w.hostsOf("patch"), "")
		})
	}
}

func TestPatchOnly_LeftOutIsAccepted(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.host("n3").system.leftOut = []string{"jq"}
		w.options.Ignore = []string{"packages"}
		w.runOnHosts(urgentFix)
		w.expectCompleted()
	})
}

func TestPatchOnly_HeldDuringRun(t *testing.T) {
	for _, moment := range []string{"n2 patch", "n3 stop"} {
		run(t, moment, 3, func(w *world) {
			w.at(moment, func() {
				w.host("n3").system.alter = func(n *host.Needs) error {
					n.Blocked = []string{"libc6"}
					return nil
				}
			})
			w.runOnHosts(urgentFix)
			w.expectRow("n3", model.StepFailed, "--only asks for the update of libc6, which this host leaves out")
			expect(w, "patched hosts", w.hostsOf("patch"), "n2 n1")
		})
	}
}
