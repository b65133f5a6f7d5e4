package kernel

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func TestNeedsReboot(t *testing.T) {
	const debian, redHat = "6.1.0-9-amd64", "5.14.0-427.9.1.el9_4.x86_64"
	for _, c := range []struct {
		name, running string
		files         []string
		bootedBefore  bool // the host booted before the files were written
		want          model.Need
		why           string
	}{
		{"newest kernel", debian, []string{"boot/vmlinuz-" + debian, "boot/vmlinuz-6.1.0-8-amd64"}, false, model.NeedNo, ""},
		{"newer kernel", debian, []string{"boot/vmlinuz-" + debian, "boot/vmlinuz-6.1.0-10-amd64"}, true, model.NeedYes, "kernel 6.1.0-10-amd64"},
		{"running kernel removed", debian, []string{"boot/vmlinuz-6.1.0-10-amd64"}, true, model.NeedYes, "kernel 6.1.0-10-amd64"},
		{"other flavour", debian, []string{"boot/vmlinuz-" + debian, "boot/vmlinuz-6.1.0-10-cloud-amd64"}, false, model.NeedNo, ""},
		{"same name rebuilt", debian, []string{"boot/vmlinuz-" + debian}, true, model.NeedYes, "a new build of kernel " + debian},
		{"flag file", debian, []string{"boot/vmlinuz-" + debian, "run/reboot-required"}, false, model.NeedYes, "/run/reboot-required exists"},
		{"flag file with packages", debian, []string{"run/reboot-required", "run/reboot-required.pkgs"}, false, model.NeedYes, "dbus, libc6"},
		{"kernel elsewhere", debian, nil, false, model.NeedUnknown, "the running kernel " + debian + " is not in /boot"},
		{"container", debian, []string{"run/systemd/container"}, false, model.NeedNo, ""},
		{"Red Hat, newer", redHat, []string{"boot/vmlinuz-5.14.0-427.13.1.el9_4.x86_64"}, true, model.NeedYes, "kernel 5.14.0-427.13.1.el9_4.x86_64"},
		{"Red Hat, debug and rescue", redHat, []string{"boot/vmlinuz-" + redHat, "boot/vmlinuz-" + redHat + "+debug", "boot/vmlinuz-0-rescue-4fa1"}, false, model.NeedNo, ""},
	} {
		root, booted := t.TempDir(), time.Now().Add(time.Hour)
		for _, file := range c.files {
			path := filepath.Join(root, file)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte("libc6\ndbus\nlibc6\n"), 0o644)); err != nil {
				t.Fatal(err)
			}
		}
		if c.bootedBefore {
			booted = time.Now().Add(-time.Hour)
		}
		if got, why := NeedsReboot(root, c.running, booted); got != c.want || why != c.why {
			t.Errorf("%s: got %s (%s), want %s (%s)", c.name, got, why, c.want, c.why)
		}
	}
}
