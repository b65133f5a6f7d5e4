package lab

import (
	"context"
	_ "embed"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

//go:embed virtual_image.sh
var imageScript string

// BootVariant is the way in which a VirtualHost boots.
type BootVariant string

const (
	BIOS BootVariant = "bios" // with initramfs-tools, and the root on a partition
	// Initrdless is BIOS with the GRUB entries of Ubuntu's cloud images. An entry tries its kernel without an initrd first.
	// Here that attempt always panics, because the disk's driver is a module.
	Initrdless BootVariant = "initrdless"
	SecureBoot BootVariant = "secure-boot" // with UEFI, shim and dracut; the root and /boot are on LVM
)

// VirtualImage is the disk of a VirtualHost, and the files of a newer kernel. Both kernels are Debian's.
type VirtualImage struct {
	OldKernel, NewKernel string // releases
	variant              BootVariant
	dir                  string
}

// VirtualImage takes minutes to build the images of all variants, and keeps them in .build until `make clean`.
func (b *Builder) VirtualImage(ctx context.Context, variant BootVariant) (image VirtualImage, err error) {
	image.variant = variant
	image.dir = filepath.Join(b.root, ".build", "debian-virtual-3") // raise the number whenever imageScript changes
	_, err = b.Once("debian-virtual", func(string) error {
		if _, err := os.Stat(image.dir); err == nil {
			return nil
		}
		partial := fmt.Sprint(image.dir, ".", os.Getpid())
		if err := os.MkdirAll(partial, 0o755); err != nil {
			return err
		}
		if _, err := Output(ctx, partial, append(os.Environ(), "QEMU="+qemu), "bash", "-c", imageScript); err != nil {
			return err
		}
		return os.Rename(partial, image.dir)
	})
	if err != nil {
		return image, err
	}
	releases, err := os.ReadFile(image.dir + "/releases")
	image.OldKernel, image.NewKernel, _ = strings.Cut(strings.TrimSpace(string(releases)), " ")
	return image, err
}

func (i VirtualImage) file(name string) string { return filepath.Join(i.dir, string(i.variant), name) }

// KernelFault is a defect of the package from KernelDebs.
type KernelFault string

const (
	GoodKernel      KernelFault = "good"
	Panics          KernelFault = "panics"
	NoDiskDriver    KernelFault = "no-disk" // in its initrd
	NoNetworkDriver KernelFault = "no-network"
	NoFileSystem    KernelFault = "no-vfat"    // a mount fails, so that systemd enters emergency mode
	Unloadable      KernelFault = "unloadable" // GRUB refuses the image
)

// KernelDebs returns an update of the host's package linux-image-lab, and the package of NewKernel that it needs.
// That has few modules and a finished initrd, because an emulated host would take minutes to install a whole kernel.
func (i VirtualImage) KernelDebs(version string, fault KernelFault) ([]Deb, error) {
	kernel := Deb{Name: "linux-image-" + i.NewKernel, Version: version}
	kernel.Files = map[string]string{"/DEBIAN/postinst": "#!/bin/sh\nupdate-grub\n"}
	tree := os.DirFS(i.file(string(fault)))
	err := fs.WalkDir(tree, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(tree, path)
		kernel.Files["/"+path] = string(content)
		return err
	})
	return []Deb{{Name: "linux-image-lab", Version: version, Depends: kernel.Name}, kernel}, err
}
