package patch

import (
	"testing"

	"github.com/theseusd/theseus/internal/host/boot"
	"github.com/theseusd/theseus/internal/host/internal/fakehost"
	. "github.com/theseusd/theseus/internal/host/internal/hosttest"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/model"
)

func TestTrial_NeedsAndPermission(t *testing.T) {
	type testCase struct {
		config, update      string
		wanted              bool
		noFallback, refusal string
	}
	now := system.CurrentBoot("")
	const on, kernel, refused = "undo: true\n", "linux-image-amd64", "does not allow"
	fakehost.Each(t, map[string]testCase{
		"off":       {update: kernel, refusal: refused},
		"pinned":    {config: on + "kernel-pinned: true", update: kernel, refusal: refused},
		"library":   {config: on, update: "libc6"},
		"kernel":    {config: on, update: kernel, wanted: true},
		"microcode": {config: on, update: "intel-microcode", wanted: true},
		"same name": {config: on, update: "linux-image-" + now.Kernel, wanted: true, noFallback: "under its own name"},
	}, func(h *fakehost.Host, c testCase) {
		EnabledDebian(h)
		h.Files(system.ConfigFile + "=" + c.config)
		got := Must(wholeHost.trialNeeds(now, []model.PackageChange{{Name: c.update}}))
		fakehost.Equal(h, got.Wanted, c.wanted)
		h.Says(got.NoFallback, c.noFallback)
		_, err := wholeHost.Trial(h.Context(), boot.StepPin)
		h.Fails(err, c.refusal)

		BeginInstallation(h)
		_, err = wholeHost.Trial(h.Context(), boot.StepSettle)
		h.Fails(err, "still running")
		Must(wholeHost.Trial(h.Context(), boot.StepDisarm))
	})
}
