package update

import (
	"strings"
	"testing"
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
			if got := Canonical(source); got != want {
				t.Errorf("%s: got %s, want %s", source, got, want)
			}
		}
	}
}
