//go:build thorough

package e2e

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// These tests are not parallel, because an emulated host needs a whole core.

// kernelLab is a cluster of two hosts and a virtual one. Only that is enabled, and has a custom.cfg of its operator's.
type kernelLab struct {
	hostLab
	lab.VirtualImage
	vm     *lab.VirtualHost
	builds int
}

const (
	operatorsMenu = "menuentry Halt { halt }"
	// powerCut resets the host without a sync.
	powerCut = "echo b > /proc/sysrq-trigger"
)

func newKernelLab(t *testing.T, variant lab.BootVariant) *kernelLab {
	l := &kernelLab{hostLab: bootHosts(t, v100, 2)}
	l.VirtualImage = must[lab.VirtualImage](t)(builder.VirtualImage(t.Context(), variant))
	l.vm = must[*lab.VirtualHost](t)(l.AddVirtualHost(testContext(t), l.VirtualImage))
	check(t, l.vm.PowerOn())
	t.Cleanup(func() {
		defer l.vm.PowerOff()
		if t.Failed() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			out, err := l.vm.Run(ctx, "journalctl --quiet --lines 40 --unit 'theseus*'; cat /boot/grub/theseus/menu.cfg")
			t.Logf("the console:\n%s\nthe journal and the menu (error: %v):\n%s", l.vm.Console(), err, out)
		}
	})
	check(t, l.vm.Share(testContext(t), "bin"))
	notes := l.inVM("install /share/bin/* /usr/local/bin; " + l.on(l.Hosts[0], "theseus setup 2>/dev/null") + " --advertise " + l.vm.IP + `
		theseus host enable --undo
		echo '` + lab.RepositorySource + `' > /etc/apt/sources.list
		echo '` + operatorsMenu + `' > /boot/grub/custom.cfg`)
	t.Log(notes)
	return l
}

func (l *kernelLab) inVM(script string) string {
	l.t.Helper()
	return must[string](l.t)(l.vm.Run(testContext(l.t), script))
}

func (l *kernelLab) configure(lines ...string) {
	l.inVM("cat > /etc/theseus/host.yaml <<'END'\nundo: true\n" + strings.Join(lines, "\n") + "\nEND\nsync")
}

func (l *kernelLab) limitTrial(span string) {
	l.inVM(`printf '[Timer]\nOnStartupSec=\nOnStartupSec=` + span + `\n' |
		install -D -m 644 /dev/stdin /etc/systemd/system/theseus-trial.timer.d/limit.conf`)
}

// offer publishes another build of the new kernel.
func (l *kernelLab) offer(fault lab.KernelFault) {
	l.t.Logf("the next kernel: %s", fault)
	l.builds++
	check(l.t, os.RemoveAll(l.shared("apt")))
	l.publish(must[[]lab.Deb](l.t)(l.KernelDebs(fmt.Sprint(l.builds), fault))...)
	check(l.t, l.vm.Share(testContext(l.t), "apt"))
}

func (l *kernelLab) starts(release string) int {
	return strings.Count(l.vm.Console(), "Loading Linux "+release)
}

// run runs `theseus host`, and checks its exit code and how often GRUB has started each kernel meanwhile.
func (l *kernelLab) run(args string, code, newStarts, oldStarts int) string {
	l.t.Helper()
	newStarts += l.starts(l.NewKernel)
	oldStarts += l.starts(l.OldKernel)
	out := l.theseus(code, "host "+args+" --on vm --yes --probation 1s --deadline 20m")
	if n, o := l.starts(l.NewKernel), l.starts(l.OldKernel); n != newStarts || o != oldStarts {
		l.t.Fatalf("GRUB has started the new kernel %d times and the old one %d times, want %d and %d", n, o, newStarts, oldStarts)
	}
	return out
}

// wantMember checks what the host's member reports, and that dpkg finds nothing wrong.
func (l *kernelLab) wantMember(kernel, failed string) {
	l.t.Helper()
	answers := func(h model.Host) bool { return h.Name == l.vm.Name && h.Kernel != "" }
	all := l.awaitHosts(func(all []model.Host) bool { return slices.ContainsFunc(all, answers) })
	if h := all[slices.IndexFunc(all, answers)]; h.Kernel != kernel || h.FailedKernel != failed || h.NeedsReboot != model.NeedNo {
		l.t.Fatalf("the host runs %s, has failed with %q, and needs a reboot: %s; want %s, %q and no",
			h.Kernel, h.FailedKernel, h.NeedsReboot, kernel, failed)
	}
	l.inVM(`! dpkg --audit | grep .`)
}

func (l *kernelLab) wantLoaderAsBefore() {
	l.t.Helper()
	const script = "cat /boot/grub/custom.cfg; find /boot /etc/kernel -name '*theseus*'; find /etc/systemd -type f -name 'theseus-trial*'"
	if got := l.inVM(script); got != operatorsMenu {
		l.t.Errorf("custom.cfg and the files of Theseus are:\n%s", got)
	}
}

func TestKernel_BadOnesFallBack(t *testing.T) {
	l := newKernelLab(t, lab.BIOS)
	l.limitTrial("45s")
	l.configure("after: echo broken by a trigger > /boot/initrd.img-" + l.OldKernel)
	for _, c := range []struct {
		fault   lab.KernelFault
		console string
	}{
		{lab.Panics, "Kernel panic"},
		{lab.NoDiskDriver, "Gave up waiting for root"},
		{lab.NoNetworkDriver, "Restarting system"},
		{lab.NoFileSystem, "emergency mode"},
	} {
		l.offer(c.fault)
		wantWords(t, l.run("patch", 7, 1, 1), "kernel "+l.NewKernel+" failed its trial boot")
		console := l.vm.Console()
		wantWords(t, console[strings.LastIndex(console, "Loading Linux "+l.NewKernel):], c.console)
		l.wantMember(l.OldKernel, l.NewKernel)
	}
	wantWords(t, l.theseus(0, "host list"), "pinned", l.OldKernel)
	l.run("reboot", 0, 0, 1)
	l.wantMember(l.OldKernel, l.NewKernel)
	wantWords(t, l.inVM("theseus host disable --unpin"), "the next boot uses kernel "+l.NewKernel)
	l.wantLoaderAsBefore()
}

// badThenGood offers a kernel that finds no disk, and then a good one, each with a login open. sign is the first one's complaint.
func (l *kernelLab) badThenGood(sign string) {
	t := l.t
	l.limitTrial("1h")
	l.offer(lab.NoDiskDriver)
	check(t, l.vm.LogIn(testContext(t)))
	wantWords(t, l.run("patch", 7, 1, 1), "kernel "+l.NewKernel+" failed its trial boot")
	wantWords(t, l.vm.Console(), sign)
	l.wantMember(l.OldKernel, l.NewKernel)
	wantWords(t, l.inVM("theseus host disable; theseus host enable"), "stays pinned")

	l.offer(lab.GoodKernel)
	check(t, l.vm.LogIn(testContext(t)))
	l.run("patch", 0, 1, 0)
	l.wantMember(l.NewKernel, "")
	l.wantLoaderAsBefore()
}

func TestKernel_Initrdless(t *testing.T) {
	l := newKernelLab(t, lab.Initrdless)
	wantWords(t, l.vm.Console(), "Unable to mount root fs") // the host's own entry needs two attempts
	l.badThenGood("Gave up waiting for root")
}

func TestKernel_SecureBoot(t *testing.T) {
	l := newKernelLab(t, lab.SecureBoot)
	wantWords(t, l.inVM("mokutil --sb-state; findmnt --target /boot"), "SecureBoot enabled", "/dev/mapper/lab-root")
	l.badThenGood("dracut-initqueue")
}

func TestKernel_GoodOneStays(t *testing.T) {
	l := newKernelLab(t, lab.BIOS)
	l.limitTrial("1h")
	l.offer(lab.GoodKernel)
	wantWords(t, l.theseus(0, "host patch --on vm --dry-run"), "fallback to kernel "+l.OldKernel)

	t.Log("the host is unhealthy on the new kernel")
	l.configure("healthy: test $(uname -r) = " + l.OldKernel)
	wantWords(t, l.run("patch --health-wait 30s", 7, 1, 1), "the healthy command")
	l.wantMember(l.OldKernel, l.NewKernel)

	t.Log("it is healthy, and contact has stopped the timer")
	l.configure(`healthy: "! systemctl is-active theseus-trial.timer"`)
	l.inVM("rm /boot/grub/theseus/tried")
	l.run("reboot --if-needed", 0, 1, 0)
	l.wantLoaderAsBefore()

	l.vm.PowerOff()
	check(t, l.vm.PowerOn())
	l.wantMember(l.NewKernel, "")
}

func TestKernel_PowerCutOnTrial(t *testing.T) {
	l := newKernelLab(t, lab.BIOS)
	l.limitTrial("1h")

	t.Log("once the new kernel has reached the cluster")
	l.offer(lab.GoodKernel)
	l.configure("healthy: test $(uname -r) = " + l.OldKernel + " || " + powerCut)
	l.run("patch", 7, 1, 1)
	l.wantMember(l.OldKernel, l.NewKernel)

	t.Log("in the probation")
	l.configure()
	l.inVM("rm /boot/grub/theseus/tried")
	wait := l.begin(l.Hosts[0], strings.Fields("host reboot vm --yes --probation 1m --deadline 20m -o table")...)
	l.awaitHosts(func(all []model.Host) bool {
		return slices.ContainsFunc(all, func(h model.Host) bool { return strings.Contains(h.State, "probation") })
	})
	l.vm.PowerOff()
	check(t, l.vm.PowerOn())
	wantWords(t, wait(7), "failed its trial boot")
	l.wantMember(l.OldKernel, l.NewKernel)

	t.Log("the pinned kernel is gone")
	l.inVM("rm /boot/vmlinuz-" + l.OldKernel + "; sync")
	l.vm.PowerOff()
	check(t, l.vm.PowerOn())
	l.wantMember(l.NewKernel, "")
}

// This test also cuts the power after the installation, and once the trial is armed.
func TestKernel_BootOnLVM(t *testing.T) {
	l := newKernelLab(t, lab.BIOS)
	l.inVM(`umount /boot/efi; vgcreate lab /dev/vda3; lvcreate --name boot --size 300M lab; mke2fs -q -t ext4 -d /boot /dev/lab/boot
		rm -r /boot/*; echo '/dev/lab/boot /boot ext4 defaults 0 0' >> /etc/fstab; systemctl daemon-reload; mount /boot
		grub-install /dev/vda; update-grub`)
	l.offer(lab.Unloadable)
	wantWords(t, l.theseus(0, "host patch --on vm --dry-run --ignore mounts"), "no fallback", "lvm")

	t.Log("grub-probe is wrong, so that only GRUB finds out that it cannot write")
	l.inVM(`mount /boot/efi
		printf '#!/bin/sh\n[ $1 != --target=fs ] || echo ext2\n' | install /dev/stdin /usr/local/sbin/grub-probe`)
	l.configure("after: if mkdir /cut; then sync /; " + powerCut + "; fi")
	wantWords(t, l.run("patch", 7, 0, 2), "GRUB did not start the trial boot")

	t.Log("the EFI partition records the trial")
	l.inVM("rm /usr/local/sbin/grub-probe; theseus host disable; theseus host enable")
	l.configure("reboot: " + powerCut)
	l.run("reboot", 7, 1, 1)
	l.wantMember(l.OldKernel, l.NewKernel)

	postrm := must[[]byte](t)(os.ReadFile(builder.Root() + "/deploy/package/deb/postrm"))
	const installed = "run-parts --regex theseus /etc/kernel/postinst.d --arg " // as a kernel's package does
	l.inVM(installed + "7.0.0-1-amd64")
	wantWords(t, l.inVM("systemctl stop theseusd; sh -s purge <<'END'\n"+string(postrm)+"END"), "stays pinned")
	l.inVM(installed + l.NewKernel + "; grep Theseus /boot/grub/custom.cfg")
	l.inVM(installed + "7.0.0-1-amd64")
	l.wantLoaderAsBefore()
}
