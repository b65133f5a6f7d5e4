package child

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/debug"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Resource limits belong to a whole process, and Go runs no code between fork and exec. So a command with limits
// starts as a launcher: a copy of this program that restricts itself, and then executes the command.

// Limits are the resources of a command and of each of its descendants.
type Limits struct {
	Resources map[int]uint64 // by a constant such as unix.RLIMIT_DATA; a lower limit of this process stays
	Nice      int            // 0 keeps the priority of this process
}

const (
	launcherName = "theseus-launcher" // as the first argument, it makes any importer of this package the launcher
	reportFD     = 3                  // the launcher writes its error there, and a successful exec closes it
)

// launch is the launcher's second argument, as JSON. The command's arguments follow it.
type launch struct {
	Path, Dir string
	Parent    int
	Files     *Files
	Limits    Limits
}

func init() {
	if len(os.Args) < 3 || os.Args[0] != launcherName {
		return
	}
	var l launch
	err := json.Unmarshal([]byte(os.Args[1]), &l)
	if err == nil {
		err = l.run(os.Args[2:])
	}
	fmt.Fprint(os.NewFile(reportFD, "report"), err)
	os.Exit(1)
}

// startLimited is like cmd.Start, through the launcher.
func (b Bounds) startLimited(cmd *exec.Cmd) error {
	order, err := json.Marshal(launch{Path: cmd.Path, Dir: cmd.Dir, Parent: os.Getpid(), Files: b.Files, Limits: *b.Limits})
	if err != nil {
		return err
	}
	report, theirs, err := os.Pipe()
	if err != nil {
		return err
	}
	defer report.Close()
	cmd.Path = "/proc/self/exe"
	cmd.Dir = "" // b.Files may have relative paths
	cmd.Args = append([]string{launcherName, string(order)}, cmd.Args...)
	cmd.ExtraFiles = []*os.File{theirs}
	err = cmd.Start()
	theirs.Close()
	if err != nil {
		return err
	}
	failure, _ := io.ReadAll(report) // a launcher that has failed also exits with 1
	if len(failure) == 0 {
		return nil
	}
	cmd.Wait()
	return errors.New(string(failure))
}

// run returns only if it fails. It must stay on one thread, as it does during init.
func (l launch) run(args []string) error {
	unix.CloseOnExec(reportFD)
	// The kernel has cleared this signal if the launcher's file has capabilities.
	if err := unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL), 0, 0, 0); err != nil {
		return fmt.Errorf("tie the command to its parent: %w", err)
	}
	if os.Getppid() != l.Parent {
		return errors.New("the parent has ended")
	}
	if l.Files != nil {
		if err := l.Files.restrict(); err != nil {
			return err
		}
	}
	if l.Dir != "" {
		if err := os.Chdir(l.Dir); err != nil {
			return err
		}
	}
	if l.Limits.Nice > 0 {
		if err := unix.Setpriority(unix.PRIO_PROCESS, 0, l.Limits.Nice); err != nil {
			return fmt.Errorf("lower the command's priority: %w", err)
		}
	}
	return l.exec(args)
}

// exec is like syscall.Exec, but allocates nothing after it has set the limits, which this process may exceed already.
func (l launch) exec(args []string) error {
	path, pathErr := syscall.BytePtrFromString(l.Path)
	argv, argsErr := syscall.SlicePtrFromStrings(args)
	env, envErr := syscall.SlicePtrFromStrings(os.Environ())
	if err := errors.Join(pathErr, argsErr, envErr); err != nil {
		return err
	}
	debug.SetGCPercent(-1)
	for resource, most := range l.Limits.Resources {
		if err := lowerLimit(resource, most); err != nil {
			return fmt.Errorf("limit the command's resources: %w", err)
		}
	}
	_, _, errno := syscall.RawSyscall(syscall.SYS_EXECVE,
		uintptr(unsafe.Pointer(path)), uintptr(unsafe.Pointer(&argv[0])), uintptr(unsafe.Pointer(&env[0])))
	return fmt.Errorf("exec %s: %w", l.Path, errno)
}

func lowerLimit(resource int, most uint64) error {
	var now syscall.Rlimit
	if err := syscall.Getrlimit(resource, &now); err != nil {
		return err
	}
	most = min(most, now.Max)
	return syscall.Setrlimit(resource, &syscall.Rlimit{Cur: most, Max: most})
}
