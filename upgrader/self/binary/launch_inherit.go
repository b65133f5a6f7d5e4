package binary

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/text/strictjson"
)

// Inheritance holds the files that the previous binary or process left open. The zero value means a fresh
// start.
type Inheritance struct {
	Attempt string
	Leader  string // the leader when the previous binary exited
	Again   bool   // true after an exec; false if another process passed the files
	files   map[string]*os.File
}

// Inherited returns the inherited files. It works once: it unsets the environment variable, and marks the
// descriptors close-on-exec.
func Inherited() (*Inheritance, error) {
	raw, there := os.LookupEnv(inheritVariable)
	if !there {
		return &Inheritance{}, nil
	}
	if err := os.Unsetenv(inheritVariable); err != nil {
		return nil, fmt.Errorf("take over the inherited descriptors: %w", err)
	}
	in, err := readInheritance([]byte(raw))
	if err != nil {
		return nil, fmt.Errorf("take over the inherited descriptors: read %s: %w", inheritVariable, err)
	}
	i := &Inheritance{Attempt: in.Attempt, Leader: in.Leader, Again: !in.Restart, files: map[string]*os.File{}}
	for name, fd := range in.Fds {
		if _, err := unix.FcntlInt(uintptr(fd), unix.F_SETFD, unix.FD_CLOEXEC); err != nil {
			return nil, errors.Join(fmt.Errorf("take over the inherited file %q: descriptor %d: %w", name, fd, err), i.Close())
		}
		i.files[name] = os.NewFile(uintptr(fd), name)
	}
	return i, nil
}

func readInheritance(raw []byte) (in inheritance, err error) {
	if err := strictjson.DecodeVersion(raw, inheritVersion, &in); err != nil {
		return in, err
	}
	taken := map[int]bool{}
	for name, fd := range in.Fds {
		if fd < 3 || taken[fd] { // closing one file must not close another
			return in, fmt.Errorf("file %q cannot be descriptor %d: that number is below 3 or already in use", name, fd)
		}
		taken[fd] = true
	}
	return in, nil
}

// Listener takes the inherited listener with this name, or returns nil.
func (i *Inheritance) Listener(name string) (net.Listener, error) {
	f := i.File(name)
	if f == nil {
		return nil, nil
	}
	defer f.Close() // FileListener works on a copy
	l, err := net.FileListener(f)
	if err != nil {
		return nil, fmt.Errorf("take over the inherited socket %q: %w", name, err)
	}
	return l, nil
}

// Conns takes the inherited connections whose names start with prefix. An unusable one is closed and reported
// in err; the others are still returned.
func (i *Inheritance) Conns(prefix string) (conns []net.Conn, err error) {
	for name := range i.files {
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		f := i.File(name)
		c, bad := net.FileConn(f) // works on a copy
		if bad = errors.Join(bad, f.Close()); c == nil {
			err = errors.Join(err, fmt.Errorf("take over the inherited socket %q: %w", name, bad))
			continue
		}
		conns = append(conns, c)
	}
	return conns, err
}

// File takes the inherited file with this name. It returns nil if there is none or it was already taken.
func (i *Inheritance) File(name string) *os.File {
	f := i.files[name]
	delete(i.files, name)
	return f
}

// Rest takes all remaining files, by name.
func (i *Inheritance) Rest() map[string]*os.File {
	rest := i.files
	i.files = nil
	return rest
}

// Close closes the files that were not taken.
func (i *Inheritance) Close() error {
	var errs []error
	for name := range i.files {
		errs = append(errs, i.File(name).Close())
	}
	return errors.Join(errs...)
}
