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

// WriteProgram writes image to a new executable file. It blocks forks until the file is closed: a child would
// inherit the open file until its exec, and executing the file would fail with ETXTBSY.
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
