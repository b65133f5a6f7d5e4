package patch

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestCanonical(t *testing.T) {
	for want, sources := range map[string]string{
		"linux":              "linux-signed-amd64 linux-signed-arm64 linux-latest linux-signed linux-meta linux-restricted-modules",
		"linux-6.1":          "linux-signed-6.1-amd64",
		"linux-hwe-6.8":      "linux-signed-hwe-6.8 linux-meta-hwe-6.8",
		"grub2":              "grub-efi-amd64-signed grub2-signed grub2-unsigned",
		"shim":               "shim-signed shim-helpers-arm64-signed",
		"fwupd-efi":          "fwupd-amd64-signed fwupd-signed",
		"systemd":            "systemd-boot-efi-amd64-signed",
		"proxmox-kernel-6.8": "proxmox-kernel-signed-6.8",

		"linux-base": "", "fwupd": "", "python-signedjson": "", "rust-unsigned-varint": "",
	} {
		for _, source := range append(strings.Fields(sources), want) {
			if got := CanonicalName(source); got != want {
				t.Errorf("%s: got %s, want %s", source, got, want)
			}
		}
	}
}

func TestWithheld_WithoutBuilds(t *testing.T) {
	changes := []model.PackageChange{{Name: "image", To: "1:2+b1"}, {Name: "headers:i386", To: "9"}, {Name: "db", To: "2"}}
	sources := map[string]string{"image": "linux-signed-amd64", "headers": "linux"}
	for version, want := range map[string]string{"2": "image headers:i386", "2+b2": "", "3": ""} {
		list := []model.PackageVersion{{Package: "other", Source: "linux-signed-arm64", Version: version}}
		if got := strings.Join(WithheldNames(changes, list, sources), " "); got != want {
			t.Errorf("%s: got %q, want %q", version, got, want)
		}
	}
}

func TestWithheld_KernelFlavour(t *testing.T) {
	changes := []model.PackageChange{{Name: "linux-aws", To: "8"}, {Name: "linux-firmware", To: "8"}, {Name: "linux-image-aws", To: "8"},
		{Name: "linux-libc-dev", To: "3"}}
	sources := map[string]string{"linux-aws": "linux-meta-aws", "linux-image-aws": "linux-meta-aws", "linux-libc-dev": "linux"}
	for entry, want := range map[model.PackageVersion]string{
		{Package: "linux", Source: "linux"}:               "linux-aws linux-image-aws linux-libc-dev",
		{Package: "linux", Source: "linux", Version: "8"}: "linux-aws linux-image-aws",
		{Package: "linux-libc-dev", Source: "linux"}:      "linux-libc-dev",
	} {
		if got := strings.Join(WithheldNames(changes, []model.PackageVersion{entry}, sources), " "); got != want {
			t.Errorf("%s: got %q, want %q", entry, got, want)
		}
	}
}
