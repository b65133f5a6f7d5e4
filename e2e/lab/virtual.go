package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// qemu emulates the processor, so that it needs no /dev/kvm.
const qemu = "qemu-system-x86_64 -accel tcg -m 1024 -display none -vga none -device virtio-rng-pci"

// secureFirmware is OVMF with Microsoft's keys. Changes to its variables last until the power is cut.
const secureFirmware = "-machine q35,smm=on -global driver=cfi.pflash01,property=secure,value=on " +
	"-drive if=pflash,format=raw,readonly=on,file=/usr/share/OVMF/OVMF_CODE_4M.secboot.fd " +
	"-drive if=pflash,format=raw,snapshot=on,file=/usr/share/OVMF/OVMF_VARS_4M.ms.fd"

// VirtualHost is a Debian 12 host with its own disk, GRUB and kernel, and with sshd and logind. A Network can have one.
type VirtualHost struct {
	Name, IP string

	network *Network
	variant BootVariant
	dir     string
	process *exec.Cmd // nil while the power is off
}

// AddVirtualHost connects a host whose power is off. Call its PowerOff before the network's Close.
func (n *Network) AddVirtualHost(ctx context.Context, image VirtualImage) (*VirtualHost, error) {
	v := &VirtualHost{Name: "vm", IP: "192.0.2.200", network: n, variant: image.variant, dir: filepath.Dir(n.Shared)}
	if _, err := Output(ctx, v.dir, nil, "qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", image.file("disk"), "vm.disk"); err != nil {
		return nil, err
	}
	return v, n.bridge.ip(ctx, "tuntap add vm mode tap", "link set vm master br0 up")
}

// PowerOn does not wait for the boot.
func (v *VirtualHost) PowerOn() error {
	line := slices.Concat(v.network.Enter(), strings.Fields(qemu), []string{
		"-chardev", "file,id=log,append=on,path=" + v.dir + "/vm.console", "-serial", "chardev:log",
		"-drive", "if=virtio,file=" + v.dir + "/vm.disk", "-nic", "tap,ifname=vm,script=no,downscript=no,model=virtio-net-pci",
	})
	if v.variant == SecureBoot {
		line = append(line, strings.Fields(secureFirmware)...)
	}
	process := exec.Command(line[0], line[1:]...)
	process.Stderr = os.Stderr
	process.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // the scheduler shares the CPU by session
	if err := process.Start(); err != nil {
		return err
	}
	v.process = process
	return nil
}

// PowerOff loses the writes that the host has not synced.
func (v *VirtualHost) PowerOff() {
	if v.process != nil {
		v.process.Process.Kill()
		v.process.Wait() // it reports the signal
		v.process = nil
	}
}

// Console returns what GRUB and the kernels have printed in all boots.
func (v *VirtualHost) Console() string {
	text, _ := os.ReadFile(v.dir + "/vm.console") // qemu may not have created it yet
	return string(text)
}

// Run waits until the host is up, and is then like Host.Run.
func (v *VirtualHost) Run(ctx context.Context, script string) (string, error) {
	return v.run(ctx, script, "")
}

// LogIn opens a login by ssh, which lasts until the host's next boot.
func (v *VirtualHost) LogIn(ctx context.Context) error {
	_, err := v.Run(ctx, `systemctl start ssh systemd-user-sessions
		systemd-run --unit lab-login ssh -tt -o StrictHostKeyChecking=accept-new admin@localhost sleep infinity
		until systemctl is-active user@1000; do systemctl is-active lab-login; sleep 2; done`)
	return err
}

// Share replaces a directory in the host's SharedDir with a copy of the network's.
func (v *VirtualHost) Share(ctx context.Context, name string) error {
	archive, err := Output(ctx, v.network.Shared, nil, "tar", "--create", name)
	if err == nil {
		_, err = v.run(ctx, "cd "+SharedDir+"; rm -rf "+name+"; tar --extract --ignore-zeros; sync", archive)
	}
	return err
}

func (v *VirtualHost) run(ctx context.Context, script, input string) (string, error) {
	var conn net.Conn
	err := Until(ctx, v.Name+" to be up", func() (_ bool, err error) {
		attempt, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		conn, err = v.network.Dial(attempt, "tcp", v.IP+":23")
		return err == nil, err
	})
	if err != nil {
		return "", err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	_, sendErr := io.WriteString(conn, script+"\x00"+input)
	closeErr := conn.(*net.TCPConn).CloseWrite()
	answer, readErr := io.ReadAll(conn)
	out, status, _ := strings.Cut(string(answer), "\x00")
	if status != "0" {
		err = errors.Join(fmt.Errorf("on %s: exit status %q\n%s", v.Name, status, out), sendErr, closeErr, readErr)
	}
	return strings.TrimSpace(out), err
}
