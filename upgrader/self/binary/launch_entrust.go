package binary

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// CopySockets duplicates the descriptors of sockets for Entrust. The caller closes them.
func CopySockets(sockets map[string]syscall.Conn) (files map[string]*os.File, err error) {
	files = map[string]*os.File{}
	for name, c := range sockets {
		fd, err := dup(c, unix.F_DUPFD_CLOEXEC)
		if err != nil {
			CloseSockets(files)
			return nil, fmt.Errorf("copy the descriptor of %q: %w", name, err)
		}
		files[name] = os.NewFile(uintptr(fd), name)
	}
	return files, nil
}

// CloseSockets closes the files returned by CopySockets, ignoring errors.
func CloseSockets(files map[string]*os.File) {
	for _, f := range files {
		f.Close()
	}
}

// Entrust makes cmd inherit the named files. The child retrieves them with Inherited.
func Entrust(cmd *exec.Cmd, files map[string]*os.File) error {
	if len(files) == 0 {
		return nil
	}
	in := inheritance{V: inheritVersion, Fds: map[string]int{}, Restart: true}
	for name, f := range files {
		in.Fds[name] = 3 + len(cmd.ExtraFiles) // see ExtraFiles
		cmd.ExtraFiles = append(cmd.ExtraFiles, f)
	}
	raw, err := json.Marshal(in)
	if err != nil {
		return err
	}
	cmd.Env = append(cmd.Env, inheritVariable+"="+string(raw))
	return nil
}
