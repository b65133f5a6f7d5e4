package boot

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

// The tests TestKernel in e2e give the menus to the real GRUB.

// grubText has the form of grub-mkconfig's output.
func grubText(chosen string, releases ...string) string {
	one := func(id, release, args string) string {
		return fmt.Sprintf("menuentry 'Debian' --unrestricted $menuentry_id_option 'gnulinux-%s-uuid' {\n\tsavedefault\n"+
			"\tlinux\t/vmlinuz-%s ro %s\n\tinitrd\t/microcode.cpio /initrd.img-%[2]s\n}\n", id, release, args)
	}
	text := `   set default="${next_entry}"` + "\n   set default=\"" + chosen + "\"\n" + one("simple", releases[0], "panic=0 -- 3")
	for _, release := range releases {
		text += one(release+"-recovery", release, "single") + one(release+"-advanced", release, "panic=0 -- 3")
	}
	return text + "source ${config_directory}/custom.cfg\n"
}

type testHost struct {
	*fakehost.Host
	now model.Boot
}

func newHost(fake *fakehost.Host) *testHost {
	h := &testHost{Host: fake}
	h.Files("/etc/systemd/system/", "/boot/efi/")
	h.Prints("systemctl")
	h.Prints("grub-probe abstraction")
	h.Prints("grub-probe fs", "ext2")
	h.install("1")
	h.boot("1", "")
	return h
}

// install adds the first of the kernels.
func (h *testHost) install(releases ...string) {
	h.Files(imageOf(releases[0])+"="+strings.Join(releases, ""), initrdOf(releases[0])+"=good", grubFile+"="+grubText("0", releases...))
}

func (h *testHost) boot(release, args string) {
	h.now = model.Boot{ID: h.now.ID + "b", Kernel: release}
	h.Files("/proc/cmdline=BOOT_IMAGE=/vmlinuz-" + release + " " + args)
}

func (h *testHost) bootTrial(release string) {
	h.Files(ownDir + envName + "=used")
	h.boot(release, marker(h.now.ID))
}

// at returns the loader, which must be at a stage.
func (h *testHost) at(want Stage) Loader {
	h.Helper()
	l, err := Read(h.now)
	h.Check(err)
	fakehost.Equal(h.Host, l.Stage, want)
	return l
}

func (h *testHost) wantNoTrace() {
	h.Helper()
	for _, pattern := range []string{"/boot/theseus*", "/boot/*/theseus*", "/etc/systemd/system/*", customFile, expiryFile} {
		files, _ := filepath.Glob(pattern)
		fakehost.Equal(h.Host, files, nil)
	}
}

func TestPlan(t *testing.T) {
	type testCase struct{ file, probe, answer, want string }
	menu := grubFile + "=" + grubText("0", "1")
	fakehost.Each(t, map[string]testCase{
		"plain":            {},
		"saved nothing":    {file: grubFile + "=" + grubText("${saved_entry}", "1")},
		"no GRUB":          {file: "-" + grubDir, want: "not Debian's GRUB"},
		"BLS":              {file: menu + "blscfg\n", want: "not Debian's GRUB"},
		"Proxmox":          {file: "/etc/kernel/proxmox-boot-uuids", want: "proxmox-boot-tool"},
		"unused GRUB":      {file: `/proc/cmdline=initrd=\initrd ro`, want: "not started by GRUB"},
		"no custom.cfg":    {file: strings.ReplaceAll(menu, "custom", "other"), want: "41_custom"},
		"signed":           {file: menu + "set check_signatures=enforce\n", want: "signatures"},
		"Xen first":        {file: grubFile + "=menuentry Xen {\n}\n" + grubText("0", "1"), want: "first entry"},
		"operator's pin":   {file: grubFile + "=" + grubText("1>2", "1"), want: `set to "1>2"`},
		"custom default":   {file: customFile + "=default=mine", want: `set to "mine"`},
		"unknown branches": {file: strings.ReplaceAll(menu, "savedefault", "if [ $initrdfail ]; then true; fi"), want: "without an initrd"},
		"removed":          {file: "-" + imageOf("1"), want: "no longer in /boot"},
		"RAID":             {probe: "abstraction", answer: "diskfilter\nmdraid1x", want: "on diskfilter mdraid1x"},
		"btrfs":            {probe: "fs", answer: "btrfs", want: "on btrfs"},
	}, func(fake *fakehost.Host, c testCase) {
		h := newHost(fake)
		h.Files(c.file)
		if c.probe != "" {
			h.Prints("grub-probe "+c.probe, c.answer)
		}
		h.Fails(h.at(Unpinned).Plan(h.Context()), c.want)
		h.Fails(h.at(Unpinned).Pin(h.Context()), c.want)
		fakehost.Equal(fake, strings.Contains(h.Read(customFile), hook), c.want == "")
	})
}

func TestPin(t *testing.T) {
	fakehost.Each(t, map[string]func(*testHost){
		"no space": func(h *testHost) {
			h.Check(os.Truncate(imageOf("1"), 1<<43))
			h.Fails(h.at(Unpinned).Pin(h.Context()), "MiB in /boot")
		},
		"operator's linked menu": func(h *testHost) {
			h.Files("/boot/mine=password root secret", customFile+" -> ../mine")
			h.Check(os.Chmod("/boot/mine", 0o600))
			h.Check(h.at(Unpinned).Pin(h.Context()))
			h.Check(h.at(Pinned).Pin(h.Context()))
			fakehost.Equal(h.Host, h.Read("/boot/mine"), "password root secret\n"+hook)
			h.Check(h.at(Pinned).Settle(h.Context()))
			info, err := os.Stat(customFile)
			h.Check(err)
			fakehost.Equal(h.Host, fmt.Sprint(info.Mode(), h.Read(customFile)), "-rw-------password root secret\n")
			h.Files("-" + customFile)
		},
		"EFI partition": func(h *testHost) {
			h.Prints("grub-probe abstraction /boot/grub", "lvm")
			h.Prints("grub-probe fs /boot/efi", "fat")
			h.Prints("grub-probe fs_uuid", "AB-CD")
			h.install("2", "1")
			h.Check(h.at(Unpinned).Pin(h.Context()))
			h.Check(h.at(Untried).Arm())
			h.Says(h.Read(menuFile), "/vmlinuz-1 ro panic=0...--set=theseus_disk AB-CD")
			fakehost.Equal(h.Host, len(h.Read("/boot/efi"+envName)), 1024)
			h.Check(Unpin(h.Context()))
		},
		"a new initrd without a reboot": func(h *testHost) {
			h.Check(h.at(Unpinned).Pin(h.Context()))
			h.Files(initrdOf("1") + "=rebuilt")
			h.Check(h.at(Untried).Accept(h.Context()))
		},
		"only the initrd is new": func(h *testHost) {
			h.Check(h.at(Unpinned).Pin(h.Context()))
			h.Files(initrdOf("1") + "=with microcode")
			h.Check(h.at(Untried).Arm())
			h.bootTrial("1")
			h.Says(h.Read(keptInitrd), "good")
			h.Check(h.at(OnTrial).Accept(h.Context()))
		},
	}, func(fake *fakehost.Host, story func(*testHost)) {
		h := newHost(fake)
		story(h)
		h.wantNoTrace()
	})
}

// Each story begins with an armed trial of kernel 2.
func TestTrial(t *testing.T) {
	fail := func(h *testHost) {
		h.bootTrial("2")
		h.boot("1", "")
	}
	fakehost.Each(t, map[string]func(*testHost){
		"passes": func(h *testHost) {
			h.Says(h.Read(menuFile), "--unrestricted --id theseus-fallback {\n\tlinux.../microcode.cpio /theseus.initrd"+
				".../vmlinuz-2 ro panic=0 panic=10 ... theseus.trial=b -- 3\n...if save_env")
			fakehost.Equal(h.Host, TimerRuns(), false)
			h.bootTrial("2")
			h.Check(h.at(OnTrial).Accept(h.Context()))
			h.Says(h.Calls(), "systemctl stop "+timerUnit)
			h.wantNoTrace()
		},
		"fails": func(h *testHost) {
			fail(h)
			h.Files(initrdOf("1")+"=rebuilt", initrdOf("2")+"=rebuilt")
			h.Check(h.at(Failed).Pin(h.Context()))
			h.Check(h.at(Failed).Arm())
			h.Check(h.at(Failed).Accept(h.Context()))
			h.Says(h.at(Failed).Note(), "kernel 2 failed its trial boot")
			h.Says(h.Read(keptInitrd), "good")
			fakehost.Equal(h.Host, strings.Contains(h.Read(menuFile), "theseus-trial"), false)
			h.install("3", "2", "1")
			h.Says(h.at(Untried).Note(), "gives kernel 3 its trial")
		},
		"fails, and outlasts Theseus": func(h *testHost) {
			fail(h)
			h.Check(h.at(Failed).Settle(h.Context()))
			h.Says(h.Read(expiryFile), `"$1" gt '2'`)
			h.Check(Unpin(h.Context()))
			h.wantNoTrace()
		},
		"is skipped": func(h *testHost) {
			h.boot("1", "")
			h.Says(h.at(Failed).Note(), "GRUB did not start")
		},
		"is withdrawn": func(h *testHost) {
			h.Check(h.at(Untried).Settle(h.Context()))
			h.boot("1", "")
			h.at(Untried)
		},
		"is given up, and the next begins": func(h *testHost) {
			h.bootTrial("2")
			h.Check(h.at(OnTrial).Settle(h.Context()))
			h.Check(h.at(OnTrial).Pin(h.Context()))
			h.install("3", "2", "1")
			h.Check(h.at(Untried).Arm())
			h.Says(h.at(Untried).Fallback, "2")
			fakehost.Equal(h.Host, TimerRuns(), false)
		},
		"the fallback is replaced": func(h *testHost) {
			fail(h)
			h.Files(imageOf("1") + "=another build")
			h.Check(h.at(Failed).Arm())
			h.Says(h.Read(menuFile), "/initrd.img-1")
		},
		"the failed kernel is removed": func(h *testHost) {
			fail(h)
			h.Files(initrdOf("1")+"=as broken", grubFile+"="+grubText("0", "1"))
			h.Check(h.at(Untried).Settle(h.Context()))
			h.Says(h.at(Untried).Candidate, "1 (new initrd)")
		},
		"the operator pins": func(h *testHost) {
			fail(h)
			h.Files(grubFile+"="+grubText("${saved_entry}", "2", "1"), grubDir+"/grubenv=saved_entry=1>2")
			h.Check(h.at(Pinned).Settle(h.Context()))
			h.wantNoTrace()
		},
		"damaged": func(h *testHost) {
			h.Files(pinFile + "={")
			_, err := Read(h.now)
			h.Fails(err, "host disable")
			h.Check(Unpin(h.Context()))
			h.wantNoTrace()
		},
	}, func(fake *fakehost.Host, story func(*testHost)) {
		h := newHost(fake)
		h.Check(h.at(Unpinned).Pin(h.Context()))
		h.install("2", "1")
		h.Check(h.at(Untried).Arm())
		story(h)
	})
}

func TestMenu_InitrdlessEntry(t *testing.T) {
	const text = `menuentry 'Ubuntu' $menuentry_id_option 'gnulinux-simple-uuid' {
	recordfail
	if [ x$grub_platform = xxen ]; then insmod xzio; fi
	if [ "${initrdfail}" = 1 ]; then
		linux	/vmlinuz-1 root=PARTUUID=a ro
		initrd	/initrd.img-1
	else
		linux	/vmlinuz-1 root=PARTUUID=a ro panic=-1
	fi
	initrdfail
}
`
	g := parseGrub(text, "")
	menu := pin{Entry: g.first}.menu(g, marker("b"))
	for part, want := range map[string]int{"/vmlinuz-1": 2, "/initrd.img-1": 2, "xzio": 2, "initrdfail": 0, "panic=-1": 0} {
		if strings.Count(menu, part) != want {
			t.Fatalf("want %q %d times in:\n%s", part, want, menu)
		}
	}
}

func FuzzGrub(f *testing.F) {
	f.Add(grubText("${saved_entry}", "2", "1"), "saved_entry=0")
	f.Fuzz(func(t *testing.T, text, env string) {
		g := parseGrub(text, env)
		if menu := (pin{}).menu(g, marker("b")); g.first.Release != "" && !strings.Contains(menu, trialArgs) {
			t.Errorf("the trial lacks its arguments:\n%s", menu)
		}
	})
}
