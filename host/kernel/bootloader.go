package kernel

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

func grubDir(root string) string {
	if disk.Exists(root + "/boot/grub2") {
		return "/boot/grub2"
	}
	return "/boot/grub"
}

// chosenKernel returns the installed kernel that the boot loader's default names, and the file that says so.
// Both are "" if the boot loader takes its newest kernel, or is not known.
func chosenKernel(root string, installed []string) (release, file string) {
	entry, file := defaultEntry(root)
	for _, one := range installed {
		if strings.Contains(entry, one) && len(one) > len(release) {
			release = one
		}
	}
	switch {
	case release != "":
		return release, file
	case strings.Contains(file, "/grub"):
		return topLevelKernel(root, installed)
	}
	return "", ""
}

// topLevelKernel is chosenKernel for a kernel that stays GRUB's first entry when newer ones arrive.
func topLevelKernel(root string, installed []string) (release, file string) {
	releaseOf := func(image string) string { return strings.TrimPrefix(filepath.Base(image), "vmlinuz-") }
	menu := grubDir(root) + "/grub.cfg"
	images := grubImages(disk.ReadText(root + menu))
	first := releaseOf(images["0"])
	if !slices.Contains(installed, first) {
		return "", ""
	}
	settings, _ := filepath.Glob(root + "/etc/default/grub.d/*.cfg")
	for _, path := range append(settings, root+"/etc/default/grub") {
		if releaseOf(disk.LastSetting(path, "GRUB_TOP_LEVEL=")) == first {
			return first, strings.TrimPrefix(path, root)
		}
	}
	for _, image := range images {
		if other := releaseOf(image); slices.Contains(installed, other) && newerKernel(other, first) {
			return first, menu
		}
	}
	return "", ""
}

// defaultEntry returns the default of Proxmox's boot tool, of systemd-boot or of GRUB.
func defaultEntry(root string) (entry, file string) {
	menu := grubDir(root) + "/grub.cfg"
	for _, place := range []struct{ file, key string }{
		{"/etc/kernel/proxmox-boot-pin", ""},
		{"/efi/loader/loader.conf", "default"}, {"/boot/efi/loader/loader.conf", "default"}, {"/boot/loader/loader.conf", "default"},
		{menu, "set default="}, {"/etc/default/grub", "GRUB_DEFAULT="},
	} {
		entry, file = disk.LastSetting(root+place.file, place.key), place.file
		if entry != "" && !(file == menu && strings.Contains(disk.ReadText(root+menu), "blscfg")) { // Red Hat's menu also sets a fallback
			break
		}
	}
	if entry == "saved" || entry == "${saved_entry}" {
		file = grubDir(root) + "/grubenv"
		entry = disk.LastSetting(root+file, "saved_entry=")
	}
	if image := grubImages(disk.ReadText(root + menu))[entry]; image != "" && entry != "0" && entry != "1>0" {
		return image, file
	}
	return entry, file
}

var grubLine = lazyregexp.New(`(?m)^([ \t]*)(menuentry|submenu|linux\w*)\s+(\S+)`)

// grubImages maps positions in a menu that grub-mkconfig wrote, such as "1>2", to kernel images.
func grubImages(menu string) map[string]string {
	images := map[string]string{}
	outer, inner := -1, -1
	var position string
	for _, m := range grubLine.FindAllStringSubmatch(menu, -1) {
		switch {
		case strings.HasPrefix(m[2], "linux"):
			images[position] = m[3]
		case m[1] == "":
			outer++
			inner = -1
			position = fmt.Sprint(outer)
		default:
			inner++
			position = fmt.Sprintf("%d>%d", outer, inner)
		}
	}
	return images
}

// followsUpdates reports whether installing a kernel makes it the default in file, as on Red Hat's systems.
func followsUpdates(root, file string) bool {
	return file == "/boot/grub2/grubenv" && disk.LastSetting(root+"/etc/sysconfig/kernel", "UPDATEDEFAULT=") != "no"
}
