//go:build thorough

package e2e

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func TestUndo_Dnf(t *testing.T) {
	t.Parallel()
	l := newDnfLab(t)
	l.step("search", checkDnfSearch)
	l.step("run undo", checkDnfRunUndo)
	l.step("kernel", checkDnfKernel)
	l.step("by hand", checkDnfByHand)
}

// No unit runs the files of the bad rpm, so all eleven are suspects.
func checkDnfSearch(t *testing.T, l hostLab) {
	l.onEach(`echo 'healthy: "! grep -rq bad /opt/parts"' >> ` + hostSettings)
	l.publishRPMs("kv 2; parts 2; part part6 2 bad")
	now := time.Now().UTC()
	window := now.Add(-time.Hour).Format("15:04-") + now.Add(3*time.Hour).Format("15:04 UTC")
	l.theseus(0, "host schedule "+window+" --first n2 --bake 1s --probation 1s --health-wait 10s")
	for _, h := range l.Hosts {
		l.await("the good updates on "+h.Name, func() (bool, error) {
			time.Sleep(5 * time.Second)
			_, err := h.Run(testContext(t), "rpm --query {kv,part{0,1,2,3,4,5,7,8,9}}-1.0.0-2")
			return err == nil, err
		})
	}
	l.awaitNewestRun(model.RunState(model.OutcomeCompleted))
	l.wantWithheld("part6")
	l.wantReleases(2, "part6-1")
	l.theseus(0, "host schedule off")
}

func checkDnfRunUndo(t *testing.T, l hostLab) {
	l.publishRPMs("part part0 3")
	l.theseus(0, patchNow+" --on n2")
	l.on(l.host("n2"), "rpm --query part0-1.0.0-3")
	l.theseus(0, "run undo --yes --probation 1s")
	l.wantReleases(2, "part6-1")
	l.wantWithheld("part0", "part6")
}

func checkDnfKernel(t *testing.T, l hostLab) {
	l.publishRPMs("part kernel-core 1; part kernel-core 2")
	l.on(l.host("n3"), "rpm --install /share/rpms/*/kernel-core-1.0.0-1.*")
	wantWords(t, l.theseus(0, "host patch --dry-run --on n3"), "no undo of kernel-core", "no fallback kernel")
}

// The test runs the command that the failure prints.
func checkDnfByHand(t *testing.T, l hostLab) {
	const downgrade = "dnf downgrade kv-1.0.0-2"
	l.onEach("echo 'undo-exclude: [kv]' >> " + hostSettings)
	l.publishRPMs("kv 3 exits")
	wantWords(t, l.theseus(1, patchNow+" --on n2"), "no undo of kv", downgrade)
	wantWords(t, l.theseus(0, "run why"), downgrade)
	l.on(l.host("n2"), downgrade+" --assumeyes; systemctl reset-failed kv; systemctl restart kv")
	l.awaitSettled()
}
