package patch

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestTakeOver(t *testing.T) {
	type testCase struct {
		files   []string
		refusal string
	}
	fakehost.Each(t, map[string]testCase{
		"apt":        {files: []string{"/usr/bin/unattended-upgrade"}},
		"overridden": {files: []string{"/usr/bin/unattended-upgrade", "/etc/apt/apt.conf"}, refusal: "not taken over"},
		"dnf":        {files: []string{"/usr/bin/dnf", "/etc/systemd/system/timers.target.wants/dnf-automatic-install.timer"}},
	}, func(h *fakehost.Host, c testCase) {
		h.Files(append(c.files, system.ConfigFile, "-/run/systemd/system")...)
		h.Answer("apt-config", `if [ -e /etc/apt/apt.conf ] || [ ! -e `+pkgmgr.TakeoverAptFile+` ]; then echo "EVERY='1'"; fi`)
		announced := func() string { return strings.Join(otherUpdaters(h.Context(), installer.Manager(system.Config{})), "") }
		_, err := TakeOver(h.Context(), "")
		h.Fails(err, c.refusal)
		fakehost.Equal(h, announced() == "", err == nil)
		fakehost.Equal(h, pkgmgr.TakenOverSince("").IsZero(), err != nil)
		_, err = HandBack(h.Context(), "")
		h.Check(err)
		h.Says(announced(), pkgmgr.TakeoverCommand)
		fakehost.Equal(h, disk.Exists("/etc/systemd/system/dnf-automatic.service.d"), false)
	})
}

func TestTakeOver_NamesLostDuties(t *testing.T) {
	type testCase struct {
		files []string
		want  string
	}
	fakehost.Each(t, map[string]testCase{
		"apt alone": {nil, "old kernels stay"},
		"unattended-upgrades": {[]string{"/var/lib/dpkg/info/unattended-upgrades.md5sums"},
			"removes old kernels...not obey Unattended-Upgrade::Mail"},
		"dnf": {[]string{"/usr/bin/dnf", "/etc/dnf/automatic.conf=[base]\nexclude = kernel*\n"}, "not obey `exclude = kernel*`"},
	}, func(h *fakehost.Host, c testCase) {
		h.Files(append(c.files, system.ConfigFile, "-/run/systemd/system")...)
		h.Answer("apt-config", `echo 'APT::Periodic::Unattended-Upgrade "1";'; echo 'Unattended-Upgrade::Mail "root";'`)
		notes, err := TakeOver(h.Context(), "")
		h.Check(err)
		h.Says(strings.Join(notes, " "), c.want)
	})
}
