package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/theseusd/theseus/e2e/lab"
)

// mountSmallDisk moves dir and its contents to a small file system.
func mountSmallDisk(dir string) error {
	return mountWithContents(dir, func() error { return syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=192m,mode=755") })
}

// mountWithContents calls mount, and copies the contents of dir to the new file system.
func mountWithContents(dir string, mount func() error) error {
	kept, err := content(dir)
	if err != nil {
		return err
	}
	if err := mount(); err != nil {
		return fmt.Errorf("mount a file system on %s: %w", dir, err)
	}
	for name, data := range kept {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o755); err != nil {
			return err
		}
	}
	return nil
}

func content(dir string) (map[string][]byte, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	all := map[string][]byte{}
	for _, e := range entries {
		if all[e.Name()], err = os.ReadFile(filepath.Join(dir, e.Name())); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// filler returns the path of the file that fills a disk.
func filler(dir string) string { return filepath.Join(dir, "filler") }

// fill fills the file system of dir completely; removeFiller undoes it.
func fill(dir string) error {
	f, err := os.Create(filler(dir))
	if err != nil {
		return err
	}
	defer f.Close()
	for piece := 1 << 20; piece > 0; {
		_, err := f.Write(make([]byte, piece))
		switch {
		case errors.Is(err, syscall.ENOSPC):
			piece /= 16
		case err != nil:
			return fmt.Errorf("fill %s: %w", dir, err)
		}
	}
	return nil
}

func removeFiller(dir string) error {
	err := os.Remove(filler(dir))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

// unmount detaches m's file systems.
func unmount(m *lab.Member) {
	for _, dir := range dirs(m) {
		syscall.Unmount(dir, syscall.MNT_DETACH)
	}
}
