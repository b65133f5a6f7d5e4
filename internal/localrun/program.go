package localrun

import (
	"errors"
	"io"
	"os"
	"syscall"
)

// CopyProgram copies an executable.
func CopyProgram(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	return WriteProgram(to, in)
}

// WriteProgram makes an executable of image. It keeps this process from forking until the file is closed:
// a child that had it open for writing, if only until its own exec, would keep it from being executed.
func WriteProgram(to string, image io.Reader) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o755)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, image)
	return errors.Join(err, out.Close())
}
