package system

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/model"
)

const dnfTransaction = "Upgrading:\n lib x86_64 2-1 repo 1 k\n"

func dnfPatch(h *fakehost.Host) Patch {
	h.Prints("cp")
	h.Prints("dnf")
	h.Prints("dnf repoquery", "update lib x86_64 2-1", "update lib src 9-1", "a line of noise")
	h.Prints("dnf --assumeno", dnfTransaction)
	h.Prints("rpm --all", "2 lib x86_64 0:1-1", "1 lib x86_64 0-1", "1 gpg-pubkey (none) 1-1")
	h.Prints("rpm --list", "/lib/lib.so")
	return Patch{Dir: "/patch", Manager: dnf{}}
}

func TestDnfResolve_WithDependencyAndLock(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		p := dnfPatch(h)
		h.Prints("dnf versionlock", "update lib x86_64 3-1", "update locked noarch 2-1", "a line of noise")
		h.Prints("dnf --assumeno", dnfTransaction+"Installing:\n kernel x86_64 2-1 repo 1 k\nRemoving:\n kernel x86_64 0-1 repo 1 k")
		changes, leftOut, err := p.Manager.Resolve(h.Context(), p, Config{}, true)
		h.Check(err)
		fakehost.Equal(h, changes, []model.PackageChange{{Name: "kernel", To: "2-1"}, {Name: "lib", From: "1-1", To: "2-1", Security: true}})
		fakehost.Equal(h, leftOut, []string{"locked"})
		h.Says(h.Calls(), "makecache...upgrade lib-2-1 --assumeno")
		installed, err := Installed(h.Context(), p.Manager)
		h.Check(err)
		fakehost.Equal(h, installed, map[string]string{"lib:x86_64": "1-1"})

		h.Prints("dnf repoquery")
		changes, _, err = p.Manager.Resolve(h.Context(), p, Config{}, true)
		h.Check(err)
		fakehost.Equal(h, changes, nil)
		fakehost.Equal(h, strings.Count(h.Calls(), "repoquery"), 1)
	})
}

func TestDnfResolve_Refusals(t *testing.T) {
	type testCase struct {
		file, call, script, want string
		security                 bool
	}
	fakehost.Each(t, map[string]testCase{
		"dnf 5":          {file: "/usr/bin/dnf -> dnf5", call: "dnf5", want: "no dnf 4"},
		"duplicates":     {call: "dnf --duplicates", script: "exit 1", want: "dnf remove --duplicates"},
		"no transaction": {call: "dnf --assumeno", want: "would install none"},
		"kernel removed": {call: "dnf --assumeno", script: "echo '" + dnfTransaction + "Removing:\n kernel x86_64 0-1 repo 1 k'", want: "would remove kernel"},
		"no advisories":  {call: "dnf --security", security: true, want: "no repository of dnf has security advisories"},
		"none needed":    {call: "dnf --security"},
	}, func(h *fakehost.Host, c testCase) {
		p := dnfPatch(h)
		h.Answer(c.call, c.script)
		h.Files(c.file)
		_, _, err := p.Manager.Resolve(h.Context(), p, Config{}, c.security)
		h.Fails(err, c.want)
	})
}

func TestDnfWantsReboot_CachesOnlyAnswers(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		for _, step := range []struct {
			file, output string
			want         model.Need
		}{
			{dnfCache, "No such command", model.NeedUnknown},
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
