package boot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/durable"
)

// stamp changes whenever a file is replaced. It is 0 for a missing file.
type stamp int64

// stampOf ignores the ctime, because a change of the mode or a relabelling makes no new kernel.
func stampOf(file string) stamp {
	info, err := os.Stat(file)
	if err != nil {
		return 0
	}
	return stamp(info.ModTime().UnixNano() + info.Size())
}

func sizeOf(file string) int64 {
	info, err := os.Stat(file)
	if err != nil {
		return 0
	}
	return info.Size()
}

// readText returns the content of an optional file.
func readText(file string) string {
	text, _ := os.ReadFile(file)
	return string(text)
}

// write keeps the mode of an existing file.
func write(file, text string) error {
	mode := fs.FileMode(0o644)
	if info, err := os.Stat(file); err == nil {
		mode = info.Mode().Perm()
	}
	if err := durable.WriteBytes(file, mode, []byte(text)); err != nil {
		return err
	}
	return flush(file)
}

func writeJSON[T pin | tried](file string, value T) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return write(file, string(text))
}

// copyFile makes a copy that only root can read, since an initrd may hold keys.
func copyFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	err = durable.Create(to, 0o600, func(w io.Writer) error {
		_, err := io.Copy(w, source)
		return err
	})
	return errors.Join(err, flush(to))
}

func remove(path string) error {
	if stampOf(path) == 0 {
		return nil
	}
	return errors.Join(os.RemoveAll(path), flush(path))
}

// flush syncs the file system of path. fsync may reach only its journal, which GRUB does not read.
func flush(path string) error {
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer dir.Close()
	return os.NewSyscallError("syncfs", unix.Syncfs(int(dir.Fd())))
}

// editCustom changes custom.cfg, or the file that it links to. It leaves no empty file in grubDir.
func editCustom(edit func(string) string) error {
	file := customFile
	if target, err := filepath.EvalSymlinks(file); err == nil {
		file = target
	}
	before, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	switch after := edit(string(before)); {
	case after == string(before):
		return nil
	case after == "" && file == customFile:
		return remove(file)
	default:
		return write(file, after)
	}
}

// run returns a program's output as one line.
func run(ctx context.Context, program string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s failed (%w): %.300s", program, err, strings.TrimSpace(stderr.String()))
	}
	return strings.Join(strings.Fields(string(out)), " "), nil
}
