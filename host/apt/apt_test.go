package apt

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

var libUpdate = []model.PackageChange{{Name: "lib", From: "1", To: "2", Security: true}}

func aptPatch(h *fakehost.Host) pkgmgr.Patch {
	h.Debian()
	h.Files("/patch/repository/lib.deb=deb")
	return pkgmgr.Patch{Dir: "/patch", Manager: Manager{}}
}

func TestAptResolve_FreezesLists(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		p := aptPatch(h)
		h.Files("/local=local", listsDir+"/a_Packages -> /local")
		changes, leftOut, err := p.Manager.Resolve(h.Context(), p, system.Config{}, pkgmgr.Selection{Security: true})
		h.Check(err)
		fakehost.Equal(h, changes, libUpdate)
		fakehost.Equal(h, leftOut, nil)
		h.Files("/local=later", listsDir+"/main_Packages=later")
		fakehost.Equal(h, h.Read("/patch/lists/a_Packages")+h.Read("/patch/lists/main_Packages"), "locallist")
		fakehost.Equal(h, disk.Exists("/patch/lists/lock"), false)
		h.Says(h.Read("/patch/apt.conf"), `lists "/patch/lists"`)
	})
}

func TestAptResolve_Refusals(t *testing.T) {
	type testCase struct {
		file, call, script, want string
	}
	fakehost.Each(t, map[string]testCase{
		"no dpkg":        {file: "-" + DpkgStatus, want: "neither apt nor dnf"},
		"no lists":       {file: "-" + listsDir, want: "no package lists"},
		"interrupted":    {file: "/var/lib/dpkg/updates/1", want: "dpkg was interrupted"},
		"broken package": {call: "dpkg-query", script: "echo half-configured lib", want: "lib is half-configured"},
		"no repository":  {call: "apt-get update", script: "printf 'E: %s\\n' a b c d; exit 1", want: "refresh the package lists...E: a E: b E: c; repair"},
		"full disk":      {call: "apt-cache", script: "echo Installed-Size: 1099511627776", want: "need 1073741889 MiB in /usr"},
	}, func(h *fakehost.Host, c testCase) {
		p := aptPatch(h)
		if h.Files(c.file); c.call != "" {
			h.Answer(c.call, c.script)
		}
		_, _, err := p.Manager.Resolve(h.Context(), p, system.Config{}, pkgmgr.Selection{})
		h.Fails(err, c.want)
	})
}

func TestCheckSpace_NewPackagesAndKernels(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		p, kernel := aptPatch(h), []model.PackageChange{{Name: "linux-image-6"}}
		h.Files("-/boot", "/images/a=123", "/images/b=1")
		fakehost.Equal(h, disk.LargestFile("/images/*"), 3)
		h.Check(CheckSpace(h.Context(), p, system.Config{}, libUpdate))
		for _, name := range []string{"linux-image-6", "kernel", "kernel-core"} {
			h.Fails(CheckSpace(h.Context(), p, system.Config{}, []model.PackageChange{{Name: name}}), "free space of /boot")
		}
		h.Files("/boot/vmlinuz-1=1", "/boot/initrd.img-1=22", "/boot/vmlinuz-2=4444")
		h.Prints("apt-get autoremove", "Remv linux-image-1 [1]", "Remv linux-headers-2 [1]")
		freed, err := prunedSize(h.Context(), p, system.Config{RemoveOldKernels: true})
		h.Check(err)
		fakehost.Equal(h, freed, 3)
		h.Prints("apt-cache", "Package: linux-image-6", "Installed-Size: 1099511627776")
		h.Fails(CheckSpace(h.Context(), p, system.Config{}, kernel), "need 2147483713 MiB in /usr")
	})
}

func TestCheckFileSystems_UnpacksOnlyInDoubt(t *testing.T) {
	type testCase struct{ kib, dir, kind, want string }
	const unpacks = "list the files of lib"
	fakehost.Each(t, map[string]testCase{
		"room":         {"100", "/boot", "ext4", ""},
		"kernel's own": {"100", "/sys", "sysfs", ""},
		"tight":        {"1099511627776", "/boot", "ext4", unpacks},
		"no size":      {"", "/boot", "ext4", unpacks},
		"false size":   {"1", "/boot", "ext4", unpacks},
		"remote":       {"100", "/boot", "nfs4", unpacks},
	}, func(h *fakehost.Host, c testCase) {
		p := aptPatch(h)
		h.Files("/proc/self/mountinfo=2 1 0:1 / " + c.dir + " rw - " + c.kind + " none rw\n")
		h.Prints("apt-cache", "Package: lib", "Version: 2", "Filename: lib.deb", "Size: 50000", "Installed-Size: "+c.kib)
		h.Answer("dpkg-deb", "exit 1")
		h.Fails(checkFileSystems(h.Context(), p, libUpdate), c.want)
	})
}

func TestAptWarnings_OtherUpdaters(t *testing.T) {
	type testCase struct {
		config string
		files  []string
		days   int
		want   string
	}
	const hook = `/etc/apt/apt.conf.d/99needrestart=DPkg::Post-Invoke {"/usr/lib/needrestart/apt-pinvoke -m u || true"; };`
	const automatic = "/etc/needrestart/conf.d/a.conf=$nrconf{restart} = 'a';"
	fakehost.Each(t, map[string]testCase{
		"not configured": {days: 6, files: []string{automatic}},
		"off":            {config: "EVERY='0'"},
		"unattended":     {config: "EVERY='1' REBOOT='true'", want: "restart services and reboot"},
		"at shutdown":    {config: "EVERY='0' SHUTDOWN='true'", want: "--take-over"},
		"never periodic": {config: "EVERY='1' ENABLE='0'"},
		"old lists":      {days: 8, files: []string{listsDir + "/main_Packages"}, want: "last refreshed"},
		"no lists":       {days: 8, files: []string{"-" + listsDir}},
		"Ubuntu":         {files: []string{hook, "/usr/sbin/needrestart"}, want: "needrestart restarts"},
		"Ubuntu, lists":  {files: []string{hook, "/usr/sbin/needrestart", strings.Replace(automatic, "'a'", "'l'", 1)}},
		"needrestart":    {files: []string{automatic, "/usr/sbin/needrestart"}, want: "needrestart restarts"},
	}, func(h *fakehost.Host, c testCase) {
		h.Files(append(c.files, "/usr/bin/unattended-upgrade", listsDir+"/partial/")...)
		h.Check(os.Chtimes(listsDir+"/partial", time.Time{}, time.Now().AddDate(0, 0, -c.days)))
		h.Prints("apt-config", c.config)
		h.Says(strings.Join(Manager{}.Warnings(h.Context()), "\n"), c.want)
	})
}

const aptSimulation = `The following packages will be REMOVED:
   old (1.0)
The following packages have been kept back:
   stuck (1.0-1 => 2:2.0~rc1)
The following packages will be upgraded:
   libssl3 (3.0.17-1 => 3.0.22-1~deb12u2)
Remv old [1.0]
Inst libssl3 [3.0.17-1] (3.0.22-1~deb12u2 Debian:12.9/stable, Debian-Security:12/stable-security [amd64]) [libc6:i386 ]
Inst libc6:i386 [2.36-9] (2.36-9+deb12u1 Debian:12.9/stable [i386]) [security-tool:amd64 ]
Inst new (1.0 localhost [all])
Conf libssl3 (3.0.22-1~deb12u2 Debian-Security:12/stable-security [amd64])
`

func TestParseSimulation(t *testing.T) {
	got := parseSimulation(aptSimulation)
	fakehost.DeepEqual(t, got.Changes, []model.PackageChange{{Name: "libc6:i386", From: "2.36-9", To: "2.36-9+deb12u1"},
		{Name: "libssl3", From: "3.0.17-1", To: "3.0.22-1~deb12u2", Security: true}, {Name: "new", To: "1.0"}})
	fakehost.DeepEqual(t, got.Removed, []string{"old"})
}
