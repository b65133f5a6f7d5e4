package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// sandboxName is argv[0] of this program when it is the first process of a sandbox.
const sandboxName = "mutants-sandbox"

// A job is one run of a test binary. Mutated code removes files and signals processes, so each job
// has its own namespaces.
type job struct {
	Dir, Binary string // relative to the module
	Args        []string
	Mutant      string // if empty, the job records the mutants that it reaches
	Limit       cost
}

type cost struct{ CPU, Wall time.Duration }

type outcome struct {
	Passed  bool
	Cost    cost
	Output  string // its start
	Reached []string
}

func (j job) run(ctx context.Context, module string) (o outcome, err error) {
	input, err := json.Marshal(j)
	if err != nil {
		return o, err
	}
	ids := 1
	if os.Geteuid() == 0 {
		ids = 1 << 16 // some tests change to other users
	}
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Args, cmd.Stdin, cmd.Stderr = []string{sandboxName, module}, bytes.NewReader(input), &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:                 unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWNET | unix.CLONE_NEWIPC | unix.CLONE_NEWUTS,
		UidMappings:                []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: ids}},
		GidMappings:                []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: ids}},
		GidMappingsEnableSetgroups: ids > 1,
		Setsid:                     true, // a process group would span the namespaces
	}
	output, err := cmd.Output()
	if err != nil {
		return o, fmt.Errorf("sandbox for %s %s: %w\n%s", j.Dir, j.Mutant, err, &stderr)
	}
	err = json.Unmarshal(output, &o)
	return o, err
}

// serveSandbox runs a job and exits, if job.run started this process. The exit ends every process
// that the tests left behind.
func serveSandbox() {
	if os.Args[0] != sandboxName || os.Getpid() != 1 {
		return
	}
	runtime.LockOSThread() // capabilities belong to a thread
	var j job
	check(json.NewDecoder(os.Stdin).Decode(&j))
	confine(os.Args[1])
	check(json.NewEncoder(os.Stdout).Encode(j.execute()))
	os.Exit(0)
}

// check ends the sandbox on an error, which fails the whole run and kills no mutant.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// confine changes to a root in memory. The machine's programs, /etc and the module (at /src) are
// read-only there. Its /run and /var are absent, and with them systemd's sockets and the package
// database.
func confine(module string) {
	root := filepath.Join(module, workDir, "root")
	check(os.MkdirAll(root, 0o755))
	check(unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	check(unix.Mount("tmpfs", root, "tmpfs", 0, "size=2g,mode=755"))
	check(os.Chdir(root))
	for _, dir := range []string{"src", "dev/shm", "proc", "run", "root", "tmp", "var/tmp", "var/lib/dpkg"} {
		check(os.MkdirAll(dir, 0o755))
	}
	check(errors.Join(unix.Chmod("tmp", 0o1777), unix.Chmod("var/tmp", 0o1777), os.Symlink("/proc/self/fd", "dev/fd")))
	check(unix.Mount("tmpfs", "dev/shm", "tmpfs", 0, "size=1g"))
	check(os.WriteFile("var/lib/dpkg/status", nil, 0o644)) // a Debian host without packages
	bind := func(from, to string) {
		check(unix.Mount(from, to, "", unix.MS_BIND|unix.MS_REC, ""))
		check(unix.MountSetattr(unix.AT_FDCWD, to, unix.AT_RECURSIVE, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}))
	}
	bind(module, "src")
	for _, dir := range []string{"usr", "etc", "bin", "sbin", "lib", "lib64"} {
		if link, err := os.Readlink("/" + dir); err == nil {
			check(os.Symlink(link, dir))
		} else if !errors.Is(err, os.ErrNotExist) {
			check(os.Mkdir(dir, 0o755))
			bind("/"+dir, dir)
		}
	}
	for _, device := range []string{"dev/null", "dev/zero", "dev/full", "dev/urandom"} {
		check(os.WriteFile(device, nil, 0o644))
		bind("/"+device, device)
	}
	check(unix.Mount("proc", "proc", "proc", unix.MS_RDONLY|unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""))
	check(unix.PivotRoot(".", "."))
	check(unix.Unmount(".", unix.MNT_DETACH))

	loopback := must(unix.NewIfreq("lo"))
	loopback.SetUint16(unix.IFF_UP)
	check(unix.IoctlIfreq(must(unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)), unix.SIOCSIFFLAGS, loopback))
	for _, capability := range []uintptr{unix.CAP_SYS_ADMIN, unix.CAP_SYS_BOOT} {
		check(unix.Prctl(unix.PR_CAPBSET_DROP, capability, 0, 0, 0))
	}
}

func (j job) execute() outcome {
	const reached, memory = "/run/reached", 3 << 30
	check(errors.Join(os.WriteFile(reached, nil, 0o666), os.Chmod(reached, 0o666)))
	seconds := uint64(j.Limit.CPU.Seconds() + 1.25) // clearly above the limit
	check(unix.Setrlimit(unix.RLIMIT_CPU, &unix.Rlimit{Cur: seconds, Max: seconds}))
	check(unix.Setrlimit(unix.RLIMIT_DATA, &unix.Rlimit{Cur: memory, Max: memory}))

	output := must(os.Create("/run/output"))
	cmd := exec.Command(filepath.Join("/src", j.Binary), j.Args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = filepath.Join("/src", j.Dir), output, output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	// A fixed seed makes property tests reach the same mutants in every run.
	cmd.Env = []string{"PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "GOGC=400", "GOMAXPROCS=1", "RAPID_SEED=1", "RAPID_SHRINKTIME=0s", "THESEUS_MUTANT=" + j.Mutant}
	if j.Mutant == "" {
		cmd.Env = append(cmd.Env, "THESEUS_MUTANTS_REACHED="+reached)
	}
	start := time.Now()
	check(cmd.Start())
	time.AfterFunc(j.Limit.Wall, func() { cmd.Process.Kill() })
	var status unix.WaitStatus
	var usage unix.Rusage
	for { // the first process also reaps orphans
		pid, err := unix.Wait4(-1, &status, 0, &usage)
		if err != unix.EINTR && must(pid, err) == cmd.Process.Pid {
			break
		}
	}
	o := outcome{
		Passed: status.ExitStatus() == 0,
		Cost:   cost{CPU: time.Duration(usage.Utime.Nano() + usage.Stime.Nano()), Wall: time.Since(start)},
		Output: string(must(io.ReadAll(io.NewSectionReader(output, 0, 64<<10)))),
	}
	if j.Mutant == "" {
		o.Reached = strings.Fields(string(must(os.ReadFile(reached))))
	}
	return o
}
