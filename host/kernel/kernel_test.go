package kernel

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

func TestNewerKernel(t *testing.T) {
	for newer, older := range map[string]string{
		"4.18.0-553.16.1.el8_10.x86_64":   "4.18.0-553.el8_10.x86_64",
		"5.14.0-362.8.1.el9_3.0.1.x86_64": "5.14.0-362.8.1.el9_3.x86_64",
		"6.12.74+deb13+1-cloud-amd64":     "6.12.74+deb13-cloud-amd64",
		"6.12.9+deb13-amd64":              "6.1.0-40-amd64",
		"6.8.12-10-pve":                   "6.8.12-9-pve",
	} {
		if !newerKernel(newer, older) || newerKernel(older, newer) {
			t.Errorf("%s is not above %s", newer, older)
		}
	}
	fakehost.DeepEqual(t, newerKernel("5.15.0-206.153.7.el8uek.x86_64", "4.18.0-553.el8_10.x86_64"), false)
}

const oldKernel, newKernel = "6.1.0-9-amd64", "6.1.0-10-amd64"

// twoKernels returns a root with two kernels and more files.
func twoKernels(t *testing.T, files ...string) string {
	root, h := t.TempDir(), fakehost.Host{T: t}
	for _, file := range append(files, "/boot/vmlinuz-"+oldKernel, "/boot/vmlinuz-"+newKernel) {
		h.Files(root + file)
	}
	return root
}

func TestNeedsReboot_Pins(t *testing.T) {
	menu := func(entry string) string {
		return fmt.Sprintf("/boot/grub/grub.cfg= set default=\"${next_entry}\"\n set default=%q\nmenuentry 'D' {\n\tlinux\t/vmlinuz-%s ro\n}\n"+
			"submenu 'A' {\n\tmenuentry 'D' {\n\t\tlinux\t/vmlinuz-%[2]s\n\t}\n\tmenuentry 'D' {\n\t\tlinux\t/vmlinuz-%s\n\t}\n}\n",
			entry, newKernel, oldKernel)
	}
	oldFirst := strings.Replace(menu("0"), newKernel, oldKernel, 1)
	const saved = "/etc/default/grub=GRUB_DEFAULT=saved"
	for name, c := range map[string]struct {
		files  []string
		pinned bool
	}{
		"no boot loader": {},
		"first entry":    {[]string{menu("0"), "/boot/grub/grubenv=saved_entry=" + oldKernel}, false},
		"top level":      {[]string{oldFirst}, true},
		"outdated menu":  {[]string{strings.ReplaceAll(oldFirst, newKernel, oldKernel)}, false},
		"top level, set before the update": {[]string{strings.ReplaceAll(oldFirst, newKernel, oldKernel),
			"/etc/default/grub.d/pin.cfg=GRUB_TOP_LEVEL=/boot/vmlinuz-" + oldKernel}, true},
		"title":          {[]string{menu("Advanced>Debian, with Linux " + oldKernel)}, true},
		"position":       {[]string{menu("1>1")}, true},
		"saved":          {[]string{menu("${saved_entry}"), "/boot/grub/grubenv=saved_entry=gnulinux-" + oldKernel + "-advanced"}, true},
		"grubby":         {[]string{saved, "/boot/grub2/grubenv=saved_entry=4fa1-" + oldKernel}, true},
		"grubby, newest": {[]string{saved, "/boot/grub2/grubenv=saved_entry=4fa1-" + newKernel}, false},
		"systemd-boot":   {[]string{"/efi/loader/loader.conf=default 4fa1-" + oldKernel + ".conf"}, true},
		"Proxmox":        {[]string{"/etc/kernel/proxmox-boot-pin=" + oldKernel + "\n"}, true},
		"host.yaml":      {[]string{system.ConfigFile + "=kernel-pinned: true"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			root, later := twoKernels(t, c.files...), time.Now().Add(time.Hour)
			want := []model.Need{model.NeedYes, model.NeedUnknown}
			if c.pinned {
				want = []model.Need{model.NeedNo, model.NeedNo}
			}
			info, err := os.Stat(root + "/boot/vmlinuz-" + oldKernel)
			fakehost.DeepEqual(t, err, nil)
			booted := time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix())
			for image := root + "/boot/vmlinuz-" + newKernel; !disk.ChangedAfter(image, booted); { // until the file system's clock ticks
				fakehost.DeepEqual(t, os.Chmod(image, 0o644), nil)
			}
			before, _ := NeedsReboot(root, oldKernel, booted)
			after, _ := NeedsReboot(root, oldKernel, later)
			fakehost.DeepEqual(t, []model.Need{before, after}, want)
			k := readKernels(root, oldKernel)
			fakehost.DeepEqual(t, []bool{k.missed(later) == "", k.pin != ""}, []bool{c.pinned, c.pinned})
		})
	}
}

func TestCheckInitrd(t *testing.T) {
	const debian, redHat = "/boot/initrd.img-", "/boot/initramfs-"
	h := fakehost.Host{T: t}
	for _, c := range []struct {
		files []string
		want  string
	}{
		{nil, ""},
		{[]string{debian + newKernel + "=x", "/usr/bin/dracut"}, ""},
		{[]string{debian + oldKernel + "=x"}, "update-initramfs -c -k " + newKernel},
		{[]string{debian + oldKernel + "=x", system.ConfigFile + "=kernel-pinned: true"}, ""},
		{[]string{"/usr/sbin/update-initramfs"}, "missing or empty"},
		{[]string{redHat + newKernel + ".img"}, "dracut --force --kver " + newKernel},
	} {
		h.Fails(readKernels(twoKernels(t, c.files...), oldKernel).checkInitrd(), c.want)
	}
}
