package system

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestHasKernel(t *testing.T) {
	for name, want := range map[string]bool{"kernel-uek-core": true, "kernel-rt-core": true, "kernel-64k-core": true,
		"proxmox-kernel-6.8.12-9-pve-signed": true, "proxmox-kernel-helper": false, "kernel-headers": false, "linux-image-amd64-dbg": false} {
		if HasKernel([]model.PackageChange{{Name: name}}) != want {
			t.Errorf("%s: want %v", name, want)
		}
	}
}
