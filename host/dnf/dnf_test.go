package dnf

import (
	"fmt"
	"maps"
	"testing"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

const dnfTable = "Upgrading:\n lib x86_64 2-1 repo 1 k\n"

func dnfPatch(h *fakehost.Host) pkgmgr.Patch {
	h.RedHat()
	return pkgmgr.Patch{Dir: "/patch", Manager: Manager{}}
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
		h.Files("/patch/")
		_, _, err := p.Manager.Resolve(h.Context(), p, system.Config{}, pkgmgr.Selection{})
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
			got, _ := Manager{}.WantsReboot(h.Context())
			fakehost.Equal(h, got, step.want)
		}
	})
}

func TestDnfWarnings_Automatic(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files("/etc/systemd/system/timers.target.wants/dnf-automatic.timer")
		fakehost.Equal(h, Manager{}.Warnings(h.Context()), nil)
		h.Files("/etc/dnf/automatic.conf=apply_updates = yes")
		h.Says(fmt.Sprint(Manager{}.Warnings(h.Context())), "--take-over")
	})
}

func TestParseSourceRPMs(t *testing.T) {
	got := parseSourceRPMs("gpg-pubkey (none)\nlibblkid util-linux-2.37.4-18.el9.src.rpm\n")
	if !maps.Equal(got, patch.Builds{"libblkid": {Source: "util-linux", Version: "2.37.4-18.el9"}}) {
		t.Errorf("got %v", got)
	}
}

func TestParseTransaction(t *testing.T) {
	got := parseTransaction(`Dependencies resolved.
 Package      Arch    Version     Repo
                                         Size
Installing:
 kernel       x86_64  2-1.el9_4   t     6.0 k
Upgrading:
 a-name-that-is-wrapped
              i686    2-1.el9_4   t      63 M
 foo          noarch  3:2-1.el9_4 t     612  
     replacing  old.noarch 1-1.el9_4
Installing dependencies:
 bar          noarch  1-1.el9_4   t     6.0 k
Removing dependent packages:
 gone         noarch  1-1         @t      0  

Transaction Summary
`, nil)
	fakehost.DeepEqual(t, got.Changes, []model.PackageChange{{Name: "a-name-that-is-wrapped:i686", To: "2-1.el9_4"}, {Name: "bar", To: "1-1.el9_4"}, {Name: "foo", To: "3:2-1.el9_4"},
		{Name: "kernel", To: "2-1.el9_4"}, {Name: "old", To: pkgmgr.Replaced}})
	fakehost.DeepEqual(t, got.Removed, []string{"gone"})
}

func TestParseRebootHint(t *testing.T) {
	for output, want := range map[string]string{
		"Core libraries or services have been updated since boot-up:\n  * glibc\n  * kernel\n\nReboot is required to fully utilize these updates.\n": "yes glibc, kernel",
		"Reboot should not be necessary.\n":  "no ",
		"No such command: needs-restarting.": "unknown ",
	} {
		need, why := parseRebootHint(output)
		fakehost.DeepEqual(t, string(need)+" "+why, want)
	}
}
