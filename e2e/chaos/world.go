package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"syscall"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/localrun"
)

// roleEnv selects this process's role: the launcher, PID 1 of the new namespaces, or the worker in them.
const roleEnv = "THESEUS_CHAOS_WORLD"

// enter runs the worker in new PID, mount and network namespaces, which disappear with their first process.
func enter(ctx context.Context, o *options) error {
	switch os.Getenv(roleEnv) {
	case "first":
		return runInit()
	case "inside":
		return all(ctx, *o)
	}
	if os.Geteuid() != 0 {
		return errors.New("run as root: it makes network namespaces and mounts")
	}
	if o.dir == "" {
		after, err := localrun.StartReaper("theseus-chaos-")
		if err != nil {
			return err
		}
		defer after.End()
		o.dir = after.Dir
	}
	if slices.ContainsFunc(o.kinds(), func(k kind) bool { return k.is("host") }) {
		if err := installHostRoot(ctx, o.dir); err != nil {
			return err
		}
	}
	runtime.LockOSThread() // the child dies with the thread that started it
	cmd := reexec(ctx, "first", "-dir", o.dir, "-seed", fmt.Sprint(o.seed))
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL,
		Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET}
	return cmd.Run()
}

// installHostRoot installs the files of the hosts, which needs the network.
func installHostRoot(ctx context.Context, dir string) error {
	builder, err := lab.NewBuilder(dir)
	if err == nil {
		_, err = builder.HostRoot(ctx)
	}
	return err
}

// reexec returns a command that reruns this program with more flags.
func reexec(ctx context.Context, as string, more ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "/proc/self/exe", append(os.Args[1:], more...)...)
	cmd.Env = append(os.Environ(), roleEnv+"="+as)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd
}

// runInit runs as PID 1: it sets up the namespaces, starts the worker, and reaps orphans.
func runInit() error {
	if err := setUpNamespaces(); err != nil {
		return err
	}
	cmd := reexec(context.Background(), "inside")
	if err := cmd.Start(); err != nil {
		return err
	}
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, 0, nil)
		if err != nil && !errors.Is(err, syscall.EINTR) {
			return fmt.Errorf("wait for processes: %w", err)
		}
		if pid == cmd.Process.Pid {
			os.Exit(status.ExitStatus())
		}
	}
}

func setUpNamespaces() error {
	if err := syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make mounts private: %w", err)
	}
	if err := syscall.Mount("proc", "/proc", "proc", 0, ""); err != nil {
		return fmt.Errorf("mount /proc: %w", err)
	}
	if err := os.MkdirAll("/run/netns", 0o755); err != nil {
		return err
	}
	if err := syscall.Mount("tmpfs", "/run/netns", "tmpfs", 0, "size=64k"); err != nil {
		return fmt.Errorf("mount /run/netns: %w", err)
	}
	return ip("link", "set", "lo", "up")
}
