package durable

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/testrig/powercut"
)

func TestWrite_FailureKeepsOldFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	if err := WriteBytes(path, 0o600, []byte("old")); err != nil {
		t.Fatal(err)
	}
	failure := errors.New("the disk is full")
	err := Write(path, 0o600, func(w io.Writer) error {
		io.WriteString(w, "ne")
		return failure
	})
	if !errors.Is(err, failure) {
		t.Errorf("got %v", err)
	}
	raw, err := os.ReadFile(path)
	if err != nil || string(raw) != "old" {
		t.Errorf("the file holds %q, %v", raw, err)
	}
	if left, _ := os.ReadDir(dir); len(left) != 1 {
		t.Errorf("left behind: %v", left)
	}
}

// The rename fails if, for example, the output path of a large package is a directory by mistake.
func TestWrite_RenameFails(t *testing.T) {
	path := filepath.Join(t.TempDir(), "directory")
	if err := os.Mkdir(path, 0o700); err != nil {
		t.Fatal(err)
	}
	err := WriteBytes(path, 0o600, []byte("new"))
	if left, _ := os.ReadDir(filepath.Dir(path)); err == nil || len(left) != 1 {
		t.Errorf("%v; left behind: %v", err, left)
	}
}

func TestWrite_StaleTempFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(filepath.Join(filepath.Dir(path), ".file.tmp"), []byte("a longer half of something"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := WriteBytes(path, 0o600, []byte("new")); err != nil {
		t.Fatal(err)
	}
	raw, err := os.ReadFile(path)
	info, statErr := os.Stat(path)
	if err != nil || statErr != nil || string(raw) != "new" || info.Mode().Perm() != 0o600 {
		t.Errorf("the file holds %q, mode %v: %v, %v", raw, info.Mode(), err, statErr)
	}
}

// Two runs of a command may write the same output file.
func TestWrite_Concurrent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			err := Write(path, 0o600, func(w io.Writer) error {
				for range 100 {
					if _, err := fmt.Fprint(w, i); err != nil {
						return err
					}
				}
				return nil
			})
			raw, readErr := os.ReadFile(path)
			if err != nil || readErr != nil || len(raw) != 100 || strings.Trim(string(raw), string(raw[:1])) != "" {
				t.Errorf("%v, %v: %s", err, readErr, raw)
			}
		})
	}
	all.Wait()
	if left, _ := os.ReadDir(filepath.Dir(path)); len(left) != 1 {
		t.Errorf("left behind: %v", left)
	}
}

// On NFS a read-only file cannot be locked. O_PATH simulates that.
func TestOpenLocked_FallsBackToWrite(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := openLocked(path, unix.O_PATH); !errors.Is(err, syscall.EBADF) {
		t.Errorf("lock with O_PATH: want EBADF, got: %v", err)
	}
	f, err := openLocked(path, unix.O_PATH, os.O_RDWR)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	other, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if err := syscall.Flock(int(other.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); !errors.Is(err, syscall.EWOULDBLOCK) {
		t.Errorf("the file is not locked: %v", err)
	}
}

func TestWrite_Pipe(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	read := make(chan string, 1)
	go func() {
		raw, err := os.ReadFile(path)
		read <- fmt.Sprint(string(raw), err)
	}()
	if err := WriteBytes(path, 0o600, []byte("through it")); err != nil {
		t.Fatal(err)
	}
	if got := <-read; got != "through it<nil>" {
		t.Errorf("read from the pipe: %s", got)
	}
	file := filepath.Join(filepath.Dir(path), "file")
	if err := errors.Join(os.WriteFile(file, nil, 0o600), Rename(file, path)); err == nil {
		t.Errorf("Rename replaced a pipe")
	}
}

// With stdout redirected, /dev/stdout points to a regular file. Write must still not replace that file.
func TestWrite_RedirectedStdout(t *testing.T) {
	const output, inside = "/dev/stdout", "THESEUS_TEST_OUTPUT"
	if os.Getenv(inside) != "" {
		if !special(output) {
			t.Fatal("/dev/stdout would be replaced")
		}
		if err := WriteBytes(output, 0o600, []byte("through it\n")); err != nil {
			t.Fatal(err)
		}
		return
	}
	path := filepath.Join(t.TempDir(), "file")
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	writer := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	writer.Env, writer.Stdout = append(os.Environ(), inside+"=1"), out
	ended := writer.Run()
	if raw, err := os.ReadFile(path); ended != nil || err != nil || !strings.Contains(string(raw), "through it") {
		t.Errorf("%v, %v: %s", ended, err, raw)
	}
}

func TestRemove_Missing(t *testing.T) {
	for _, gone := range []string{"nothing", "no directory/nothing"} {
		if err := Remove(filepath.Join(t.TempDir(), gone)); err != nil {
			t.Error(err)
		}
	}
}

// step is a change and the file's content after it; "" means that the file is absent.
type step struct {
	change func(path string) error
	holds  string
}

func steps() []step {
	write := func(text string) step {
		return step{func(path string) error { return WriteBytes(path, 0o600, []byte(text)) }, text}
	}
	return []step{write("old"), write("new"), {Remove, ""}, write("again"),
		{func(path string) error { return Rename(path, path+".renamed") }, ""}}
}

func TestWrite_PowerCut(t *testing.T) {
	const at = "THESEUS_TEST_DURABLE"
	if dir := os.Getenv(at); dir != "" {
		for i, s := range steps() {
			if err := errors.Join(s.change(filepath.Join(dir, "data", "file")), os.WriteFile(filepath.Join(dir, "done"), []byte{byte(i + 1)}, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		return
	}
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	if err := os.Mkdir(data, 0o700); err != nil {
		t.Fatal(err)
	}
	held := append([]step{{}}, steps()...)
	err := powercut.Run([]string{os.Args[0], "-test.run=^" + t.Name() + "$"}, append(os.Environ(), at+"="+dir), data, func(d *powercut.Disk) error {
		disk := t.TempDir()
		if err := d.CopyTo(disk); err != nil {
			return err
		}
		raw, err := os.ReadFile(filepath.Join(dir, "done"))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		now := 0
		if len(raw) > 0 {
			now = int(raw[0])
		}
		left, _ := os.ReadFile(filepath.Join(disk, "file"))
		if got := string(left); got != held[now].holds && got != held[min(now+1, len(held)-1)].holds {
			t.Errorf("after step %d the file holds %q", now, got)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
