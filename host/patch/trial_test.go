package patch

import (
	"testing"

	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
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
		hosttest.EnabledDebian(h)
		h.Files(system.ConfigFile + "=" + c.config)
		got := hosttest.Must(wholeHost.trialNeeds(now, []model.PackageChange{{Name: c.update}}))
		fakehost.Equal(h, got.Wanted, c.wanted)
		h.Says(got.NoFallback, c.noFallback)
		_, err := wholeHost.Trial(h.Context(), boot.StepPin)
		h.Fails(err, c.refusal)

		hosttest.BeginInstallation(h)
		_, err = wholeHost.Trial(h.Context(), boot.StepSettle)
		h.Fails(err, "still running")
		hosttest.Must(wholeHost.Trial(h.Context(), boot.StepDisarm))
	})
}

func TestUnpinKernel_AfterFailedTrial(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		entry := func(release string) string {
			return "menuentry 'gnulinux-" + release + "-advanced-a' {\nlinux /vmlinuz-" + release + "\n}\n"
		}
		h.Files("/boot/grub/grub.cfg="+entry("2")+entry("1")+"source /custom.cfg", "/boot/vmlinuz-1", "/boot/vmlinuz-2",
			"/proc/cmdline=BOOT_IMAGE=/vmlinuz-1", "/etc/systemd/system/")
		h.Prints("grub-probe", "ext2")
		earlier := model.Boot{ID: "earlier", Kernel: "1"}
		h.Check(hosttest.Must(boot.Read(earlier)).Pin(h.Context()))
		h.Check(hosttest.Must(boot.Read(earlier)).Arm())
		h.Files("/boot/grub/theseus/theseus.env=used")

		h.Says(hosttest.Must(UnpinKernel(h.Context(), "", false))[0], "kernel 1 stays pinned")
		fakehost.Equal(h, hosttest.Must(boot.Read(system.CurrentBoot(""))).Stage, boot.Failed)
		h.Says(hosttest.Must(UnpinKernel(h.Context(), "", true))[1], "the next boot uses kernel 2")
		fakehost.Equal(h, hosttest.Must(boot.Read(system.CurrentBoot(""))).Stage, boot.Unpinned)
	})
}
