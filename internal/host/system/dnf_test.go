package system

import (
	"errors"
	"fmt"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

const dnfTable = "Upgrading:\n lib x86_64 2-1 repo 1 k\n"

func dnfPatch(h *fakehost.Host) Patch {
	h.Prints("cp")
	h.Prints("dnf")
	h.Answer("dnf check-update", "echo 'lib.x86_64  2-1  repo'; exit 100")
	h.Answer("dnf upgrade", "echo '"+dnfTable+"'; exit 1")
	h.Prints("rpm --all", "lib x86_64 0:1-1", "lib x86_64 0-1", "gpg-pubkey (none) 1-1")
	h.Prints("rpm --list", "/lib/lib.so")
	return Patch{Dir: "/patch", Manager: dnf{}}
}

func TestDnfResolve_Refusals(t *testing.T) {
	type testCase struct {
		file, call, script, want string
	}
	fakehost.Each(t, map[string]testCase{
		"dnf 5":          {file: "/usr/bin/dnf -> dnf5", call: "dnf5", want: "no dnf 4"},
		"duplicates":     {call: "dnf --duplicates", script: "exit 1", want: "dnf remove --duplicates"},
		"no transaction": {call: "dnf upgrade", want: "printed no transaction"},
		"kernel removed": {call: "dnf upgrade", script: "echo '" + dnfTable + "Removing:\n kernel x86_64 0-1 repo 1 k'", want: "would remove or downgrade kernel"},
	}, func(h *fakehost.Host, c testCase) {
		p := dnfPatch(h)
		h.Answer(c.call, c.script)
		h.Files(c.file)
		_, _, err := p.Manager.Resolve(h.Context(), p, Config{}, false)
		h.Fails(err, c.want)
	})
}

func TestDnfWantsReboot_CachesOnlyAnswers(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		for _, step := range []struct {
			file, output string
			want         model.Need
		}{
			{"/etc/dnf/dnf.conf", "No such command", model.NeedUnknown},
			{"", "Reboot should not be necessary", model.NeedNo},
			{"", "Reboot is required", model.NeedNo},
			{"/var/lib/rpm/Packages", "Reboot is required", model.NeedYes},
		} {
			h.Files(step.file)
			h.Prints("dnf", step.output)
			got, _ := dnf{}.WantsReboot(h.Context())
			fakehost.Equal(h, got, step.want)
		}
	})
}

func TestDnfWarnings_Automatic(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files("/etc/systemd/system/timers.target.wants/dnf-automatic.timer")
		fakehost.Equal(h, dnf{}.Warnings(h.Context()), nil)
		h.Files("/etc/dnf/automatic.conf=apply_updates = yes")
		h.Says(fmt.Sprint(dnf{}.Warnings(h.Context())), "--now dnf-automatic.timer")
	})
}

func TestManager_DnfOnlyWithoutApt(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		for _, step := range []struct {
			file, named string
			dnf         bool
		}{{"", "", false}, {"/usr/bin/dnf", "", true}, {"", "apt", false}, {"/usr/bin/apt-get", "", false}, {"", "dnf", true}} {
			h.Files(step.file)
			fakehost.Equal(h, Config{PackageManager: step.named}.Manager() == dnf{}, step.dnf)
		}
	})
}

func TestCheck_NoPackageManager(t *testing.T) {
	fakehost.Each(t, map[string]Manager{"apt": apt{}, "dnf": dnf{}}, func(h *fakehost.Host, m Manager) {
		fakehost.Equal(h, errors.Is(m.Check(h.Context()), errors.ErrUnsupported), true)
	})
}
