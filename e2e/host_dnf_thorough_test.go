//go:build thorough

package e2e

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

// No unit runs the files of the bad rpm, so all eleven are suspects.
func TestUndo_DnfSearch(t *testing.T) {
	t.Parallel()
	l := newDnfLab(t)
	l.onEach(`echo 'healthy: "! grep -rq bad /opt/parts"' >> ` + hostSettings)
	l.publishRPMs("kv 2; parts 2; part part6 2 bad")
	now := time.Now().UTC()
	window := now.Add(-time.Hour).Format("15:04-") + now.Add(3*time.Hour).Format("15:04 UTC")
	l.theseus(0, "host schedule "+window+" --first n2 --probation 1s --health-wait 10s")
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
}

func TestUndo_DnfByHand(t *testing.T) {
	t.Parallel()
	l := newDnfLab(t)
	l.step("run undo", func(t *testing.T, l hostLab) {
		l.publishRPMs("kv 2; part part0 2")
		l.theseus(0, patchNow+" --on n2")
		l.theseus(0, "run undo --yes --probation 1s")
		l.wantReleases(1, "")
	})
	l.step("excluded", func(t *testing.T, l hostLab) {
		l.onEach("echo 'undo-exclude: [kv]' >> " + hostSettings)
		l.publishRPMs("kv 3 exits")
		wantWords(t, l.theseus(1, patchNow+" --on n2"), "no undo of kv", "`sudo dnf downgrade kv-1.0.0-1`")
		wantWords(t, l.theseus(0, "run why"), "dnf downgrade kv-1.0.0-1")
		l.on(l.host("n2"), "dnf --assumeyes downgrade kv-1.0.0-1; systemctl reset-failed kv; systemctl restart kv")
		l.awaitSettled()
	})
	l.step("kernel", func(t *testing.T, l hostLab) {
		l.publishRPMs("part kernel-core 1; part kernel-core 2")
		l.on(l.host("n3"), "rpm --install /share/rpms/*/kernel-core-1.0.0-1.*; mkdir -p /boot/grub2; echo blscfg > /boot/grub2/grub.cfg")
		wantWords(t, l.theseus(0, "host patch --dry-run --on n3"), "no undo of kernel-core", "no fallback kernel")
	})
}
