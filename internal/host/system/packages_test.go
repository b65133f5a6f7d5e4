package system

import (
	"cmp"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestCompareRPM(t *testing.T) {
	rising := []string{"1~rc1-1", "1-1", "1-1.el9", "1-1.1", "1^git-1", "1a-1", "1b-1", "1.0-1", "1.009-1", "1.10-1", "1:0-1"}
	for i, a := range rising {
		for j, b := range rising {
			if cmp.Compare(CompareRPM(a, b), 0) != cmp.Compare(i, j) {
				t.Errorf("%s against %s: %d", a, b, CompareRPM(a, b))
			}
		}
	}
}

func TestHasKernel(t *testing.T) {
	for name, want := range map[string]bool{"kernel-uek-core": true, "kernel-rt-core": true, "kernel-64k-core": true,
		"proxmox-kernel-6.8.12-9-pve-signed": true, "proxmox-kernel-helper": false, "kernel-headers": false, "linux-image-amd64-dbg": false} {
		if HasKernel([]model.PackageChange{{Name: name}}) != want {
			t.Errorf("%s: want %v", name, want)
		}
	}
}
