package patch

import (
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

func TestReview_MirrorDown(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		hosttest.Must(wholeHost.Freeze(h.Context(), "run", nil, model.HostRun{}))
		h.Files("-" + system.PatchDir + "/refresh.json")
		h.Prints("cp")
		h.Answer("apt-get update", "echo 'E: no mirror'; exit 100")
		r := hosttest.Must(wholeHost.Review(h.Context(), "run"))
		h.Says(r.Unknown, "no mirror")
		fakehost.Equal(h, r.Withdrawn, nil)

		h.Files(proofFile(wholeHost.patch("run"))) // an offline patch has no mirror
		fakehost.Equal(h, hosttest.Must(wholeHost.Review(h.Context(), "run")), host.Review{})
	})
}
