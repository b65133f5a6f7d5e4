package system

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

var libUpdate = []model.PackageChange{{Name: "lib", From: "1", To: "2", Security: true}}

func aptPatch(h *fakehost.Host) Patch {
	h.Debian()
	h.Files("/patch/repository/lib.deb=deb")
	return Patch{Dir: "/patch", Manager: apt{}}
}

func TestAptResolve_FreezesLists(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		p := aptPatch(h)
		h.Files("/local=local", aptLists+"/a_Packages -> /local")
		changes, leftOut, err := p.Manager.Resolve(h.Context(), p, Config{}, true)
		h.Check(err)
		fakehost.Equal(h, changes, libUpdate)
		fakehost.Equal(h, leftOut, nil)
		h.Files("/local=later", aptLists+"/main_Packages=later")
		fakehost.Equal(h, h.Read("/patch/lists/a_Packages")+h.Read("/patch/lists/main_Packages"), "locallist")
		fakehost.Equal(h, exists("/patch/lists/lock"), false)
		h.Says(h.Read("/patch/apt.conf"), `lists "/patch/lists"`)
	})
}

func TestAptResolve_Refusals(t *testing.T) {
	type testCase struct {
		file, call, script, want string
	}
	fakehost.Each(t, map[string]testCase{
		"no dpkg":        {file: "-" + dpkgStatus, want: "neither apt nor dnf"},
		"no lists":       {file: "-" + aptLists, want: "no package lists"},
		"interrupted":    {file: "/var/lib/dpkg/updates/1", want: "dpkg was interrupted"},
		"broken package": {call: "dpkg-query", script: "echo half-configured lib", want: "lib is half-configured"},
		"no repository":  {call: "apt-get update", script: "printf 'E: %s\\n' a b c d; exit 1", want: "refresh the package lists...E: a E: b E: c; repair"},
		"full disk":      {call: "apt-cache", script: "echo Installed-Size: 1099511627776", want: "need 1073741889 MiB in /usr"},
	}, func(h *fakehost.Host, c testCase) {
		p := aptPatch(h)
		if h.Files(c.file); c.call != "" {
			h.Answer(c.call, c.script)
		}
		_, _, err := p.Manager.Resolve(h.Context(), p, Config{}, false)
		h.Fails(err, c.want)
	})
}

func TestCheckSpace_NewPackagesAndKernels(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		p, kernel := aptPatch(h), []model.PackageChange{{Name: "linux-image-6"}}
		h.Files("-/boot", "/images/a=123", "/images/b=1")
		fakehost.Equal(h, largestFile("/images/*"), 3)
		h.Check(p.checkSpace(h.Context(), Config{}, libUpdate))
		for _, name := range []string{"linux-image-6", "kernel", "kernel-core"} {
			h.Fails(p.checkSpace(h.Context(), Config{}, []model.PackageChange{{Name: name}}), "free space of /boot")
		}
		h.Files("/boot/vmlinuz-1=1", "/boot/initrd.img-1=22", "/boot/vmlinuz-2=4444")
		h.Prints("apt-get autoremove", "Remv linux-image-1 [1]", "Remv linux-headers-2 [1]")
		freed, err := p.prunedSize(h.Context(), Config{RemoveOldKernels: true})
		h.Check(err)
		fakehost.Equal(h, freed, 3)
		h.Prints("apt-cache", "Package: linux-image-6", "Installed-Size: 1099511627776")
		h.Fails(p.checkSpace(h.Context(), Config{}, kernel), "need 2147483713 MiB in /usr")
	})
}

func TestFiles_OfInstalledPackagesOnly(t *testing.T) {
	type testCase struct {
		manager Manager
		query   string
	}
	fakehost.Each(t, map[string]testCase{"apt": {apt{}, "--listfiles -- lib:amd64"}, "dnf": {dnf{}, "--list -- lib"}}, func(h *fakehost.Host, c testCase) {
		aptPatch(h)
		dnfPatch(h)
		h.Prints("dpkg-query binary:Package", "not-installed lib:i386", "installed lib:amd64")
		files, err := c.manager.Files(h.Context(), libUpdate)
		h.Check(err)
		fakehost.Equal(h, files["/usr/lib/lib.so"], true)
		h.Says(h.Calls(), c.query)
		files, err = c.manager.Files(h.Context(), []model.PackageChange{{Name: "new"}})
		h.Check(err)
		fakehost.Equal(h, files, nil)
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
		"old lists":      {days: 8, want: "last refreshed"},
		"Ubuntu":         {files: []string{hook, "/usr/sbin/needrestart"}, want: "needrestart restarts"},
		"Ubuntu, lists":  {files: []string{hook, "/usr/sbin/needrestart", strings.Replace(automatic, "'a'", "'l'", 1)}},
		"needrestart":    {files: []string{automatic, "/usr/sbin/needrestart"}, want: "needrestart restarts"},
	}, func(h *fakehost.Host, c testCase) {
		h.Files(append(c.files, "/usr/bin/unattended-upgrade", aptLists+"/partial/")...)
		h.Check(os.Chtimes(aptLists+"/partial", time.Time{}, time.Now().AddDate(0, 0, -c.days)))
		h.Prints("apt-config", c.config)
		h.Says(strings.Join(apt{}.Warnings(h.Context()), "\n"), c.want)
	})
}
