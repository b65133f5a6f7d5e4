package boot

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// envBlock is a file like grubenv, in which GRUB records that it has started the trial.
type envBlock struct {
	Dir  string
	UUID string // of the EFI partition; "" for ownDir
}

const armedBlock = "# GRUB Environment Block\ntheseus_trial=armed\n"

func (e envBlock) arm() error {
	return write(e.Dir+envName, armedBlock+strings.Repeat("#", 1024-len(armedBlock)))
}

func (e envBlock) armed() bool { return strings.HasPrefix(readText(e.Dir+envName), armedBlock) }

// locate returns GRUB's commands that set $theseus_env to the file.
func (e envBlock) locate() string {
	if e.UUID == "" {
		return "set theseus_env=$prefix/theseus" + envName
	}
	return "insmod part_gpt; insmod part_msdos; insmod fat; search --no-floppy --fs-uuid --set=theseus_disk " + e.UUID +
		"; set theseus_env=($theseus_disk)" + envName
}

// findEnvBlock returns a place that GRUB can write to.
func findEnvBlock(ctx context.Context) (envBlock, error) {
	storage, err := storageOf(ctx, grubDir)
	if err != nil || slices.Contains([]string{"ext2", "xfs", "fat"}, storage) { // GRUB calls ext4 "ext2"
		return envBlock{Dir: ownDir}, err
	}
	for _, dir := range efiDirs {
		if other, _ := storageOf(ctx, dir); other == "fat" { // most hosts lack one of the directories
			uuid, err := run(ctx, "grub-probe", "--target=fs_uuid", dir)
			return envBlock{dir, uuid}, err
		}
	}
	return envBlock{}, fmt.Errorf("GRUB cannot write to %s on %s, and no plain EFI partition is mounted", grubDir, storage)
}

// storageOf returns GRUB's names of the layers below a directory, such as "lvm", or else of its file system.
func storageOf(ctx context.Context, dir string) (string, error) {
	if layers, err := run(ctx, "grub-probe", "--target=abstraction", dir); layers != "" || err != nil {
		return layers, err
	}
	return run(ctx, "grub-probe", "--target=fs", dir)
}
