package host_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/theseusd/theseus/host/hosttest"
	hostpatch "github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
)

func TestEnable_KeepsSettings(t *testing.T) {
	t.Parallel()
	f := installed(t)
	hosttest.Must(hostpatch.Enable(t.Context(), f.root))
	f.write(f.root+system.ConfigFile, "exclude: [a]\nundo: false\n")
	hosttest.Must(hostpatch.Enable(t.Context(), f.root))
	if hosttest.Must(hostpatch.Disable(f.root)); f.system().Enabled() || hosttest.Must(hostpatch.Disable(f.root)) != "" {
		t.Error("it is still enabled")
	}
	if hosttest.Must(hostpatch.Enable(t.Context(), f.root)); f.text(system.ConfigFile) != "exclude: [a]\nundo: false\n" {
		t.Errorf("got %q", f.text(system.ConfigFile))
	}
}

// A member with a service-root is not the whole host, so it has no default command for a reboot.
func TestReboot_OnlyIfAllowed(t *testing.T) {
	t.Parallel()
	f := installed(t)
	f.write(f.root+"/proc/sys/kernel/random/boot_id", "one\n")
	reboot := func(boot string) error {
		_, err := f.system().Reboot(t.Context(), boot)
		return err
	}
	f.wantProblem(reboot("one"), model.Refused, "not enabled")
	f.wantText(fmt.Sprint(hosttest.Must(f.system().Check(t.Context(), model.HostRun{Reboot: model.RebootAlways}))), "theseus host enable")

	f.write(f.root+system.ConfigFile, `reboot: echo reboot >> "$THESEUS_ROOT/log"`)
	f.check(os.Chmod(f.root+system.ConfigFile, 0o666))
	f.wantProblem(reboot("one"), model.Refused, "host.yaml")
	f.check(os.Chmod(f.root+system.ConfigFile, 0o644))
	f.check(reboot("an earlier boot"))
	f.check(reboot("one"))
	if got := f.text("/log"); got != "reboot\n" {
		t.Errorf("got %q", got)
	}
}
