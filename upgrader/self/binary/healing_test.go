package binary

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/testrig/needs"
)

// startThrough restarts the member through a symlink in another directory, as a supervisor
// would, and returns the symlink.
func (m *member) startThrough(dirMode os.FileMode) (link string) {
	m.t.Helper()
	syscall.Kill(m.daemonPID(), syscall.SIGKILL)
	<-m.died
	dir := filepath.Join(filepath.Dir(m.bin), "links")
	link = filepath.Join(dir, "theseusd")
	if err := errors.Join(os.Mkdir(dir, dirMode), os.Symlink("../bin/theseusd", link)); err != nil {
		m.t.Fatal(err)
	}
	binary := m.path
	m.path = link
	m.start()
	m.path = binary
	daemon := m.cmd.Process
	m.t.Cleanup(func() { daemon.Kill() })
	return link
}

func TestHeal_RevertsThroughSymlink(t *testing.T) {
	m := newMember(t, os.Geteuid(), "", "THESEUS_TEST_RESTART=exit")
	link := m.startThrough(0o755)
	if found := m.findings(); len(found) != 0 {
		t.Fatalf("findings: %v", found)
	}
	next := m.extract("exit")
	m.arm(1, next)
	m.killAll()
	m.testDirs.rename(t, m.own.Next(next), m.path)
	for range 3 { // the unit's command, which knows only the symlink
		m.wantInstalled(next)
		m.output(t, filepath.Join(filepath.Dir(link), ".theseusd.previous"), "heal", "--binary", link)
	}
	m.wantInstalled(m.own.Image)
	if info, err := os.Lstat(link); err != nil || info.Mode()&os.ModeSymlink == 0 {
		t.Errorf("the symlink was replaced: %v", err)
	}
}

func TestPrerequisites_SymlinkInRootDir(t *testing.T) {
	needs.Root(t)
	m := newMember(t, nobody, "", "THESEUS_TEST_RESTART=exit")
	link := m.startThrough(0o755) // in a directory owned by root
	alias := filepath.Join(filepath.Dir(link), ".theseusd.previous")
	found := m.findings()
	if len(found) != 1 || !strings.Contains(found[0].Remedy, "ln -sf "+m.own.Previous()+" "+alias) {
		t.Fatalf("findings: %v", found)
	}
	if err := os.Symlink(m.own.Previous(), alias); err != nil {
		t.Fatal(err)
	}
	if found := m.findings(); len(found) != 0 {
		t.Errorf("findings after the remedy: %v", found)
	}
	m.arm(1, m.extract("good 2"))
}

// smallDiskMember returns a member whose binary is on a small file system of its own.
func smallDiskMember(t *testing.T, env ...string) *member {
	t.Helper()
	p := newTestDirs(t, os.Geteuid())
	needs.Root(t)
	if err := unix.Mount("tmpfs", p.bin, "tmpfs", 0, fmt.Sprintf("size=%d,nr_inodes=64,mode=755", 4*len(built))); err != nil {
		t.Fatalf("this test needs root and mount: %v", err)
	}
	t.Cleanup(func() { unix.Unmount(p.bin, unix.MNT_DETACH) })
	m := &member{testDirs: p, t: t, path: p.put(t, "theseusd", "good 1", ""), addr: freeAddr(t), env: env, log: &buffer{}}
	m.own = &Own{Path: m.path, Image: image(t, m.path)}
	t.Cleanup(m.cleanUp)
	m.start()
	return m
}

// fillDisk uses up all blocks and inodes beside the binary.
func (m *member) fillDisk() {
	m.t.Helper()
	for n := 0; ; n++ {
		err := os.WriteFile(filepath.Join(m.bin, fmt.Sprint("filler", n)), make([]byte, len(built)), 0o600)
		if _, statErr := os.Stat(filepath.Join(m.bin, fmt.Sprint("filler", n))); errors.Is(err, unix.ENOSPC) && statErr != nil {
			return // neither blocks nor inodes are left
		}
		if err != nil && !errors.Is(err, unix.ENOSPC) {
			m.t.Fatal(err)
		}
	}
}

func TestWatcher_FullDisk(t *testing.T) {
	m := smallDiskMember(t)
	next := m.extract("exit")
	m.arm(1, next)
	attempt := m.attempt()
	m.fillDisk()
	m.swap("swap")
	m.awaitWatcherExit(attempt)
	m.wantDeaths(3, true)
	m.awaitImage(m.own.Image)
}

func TestWatcher_HangOnFullDisk(t *testing.T) {
	t.Parallel()
	m := smallDiskMember(t)
	m.arm(1, m.extract("good 2"))
	attempt := m.attempt()
	m.fillDisk()
	m.swap("swap")
	m.awaitServing()
	m.ask("hang") // fails only if the watcher has killed the daemon already
	m.awaitWatcherExit(attempt)
	m.awaitImage(m.own.Image)
	m.wantDeaths(0, true)
}

func TestHeal_FullDisk(t *testing.T) {
	m := smallDiskMember(t, "THESEUS_TEST_RESTART=exit")
	next := m.extract("exit")
	m.arm(1, next)
	m.killAll()
	m.testDirs.rename(t, m.own.Next(next), m.path)
	m.fillDisk()
	for n := 1; n <= 3; n++ {
		m.wantInstalled(next)
		m.heal()
		m.wantDeaths(n, n == 3)
	}
	m.wantInstalled(m.own.Image)
}

// blockRecords makes every write of a death or a verdict fail, as a copy-on-write file system may when it is full.
func (m *member) blockRecords() {
	m.t.Helper()
	if err := os.Mkdir(m.own.sidecars().Path("ends"), 0o700); err != nil {
		m.t.Fatal(err)
	}
}

func TestWatcher_UnwritableRecords(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	m.arm(1, m.extract("exit"))
	attempt := m.attempt()
	m.blockRecords()
	m.swap("swap")
	m.awaitWatcherExit(attempt)
	m.awaitImage(m.own.Image)
}

func TestHeal_UnwritableRecords(t *testing.T) {
	m, _ := supervised(t, "exit")
	m.blockRecords()
	m.command(m.own.Previous(), "heal", "--binary", m.path).Run() // fails, since the verdict cannot be written either
	m.wantInstalled(m.own.Image)
}

func TestWatcher_AfterReboot(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	next := m.extract("good 2")
	m.arm(1, next)
	m.killAll()
	m.testDirs.rename(t, m.own.Next(next), m.path)
	a, _, err := m.own.Records().Attempt()
	if err != nil {
		t.Fatal(err)
	}
	boot := a.Kernel
	a.Kernel = "an earlier boot"
	if err := m.own.Records().Begin(a); err != nil {
		t.Fatal(err)
	}
	m.start()
	if watchers := m.processes("watch"); len(watchers) != 1 {
		t.Fatalf("watchers: %v", watchers)
	}
	// The watchers of earlier releases follow only an attempt of the current boot.
	if a, _, err := m.own.Records().Attempt(); err != nil || a.Kernel != boot {
		t.Errorf("the attempt is of boot %q, %v", a.Kernel, err)
	}
	for range 3 {
		pid, _ := m.awaitImage(next)
		syscall.Kill(pid, syscall.SIGKILL)
		until(t, "the daemon is gone", func() error {
			if syscall.Kill(pid, 0) == nil {
				return fmt.Errorf("process %d runs", pid)
			}
			return nil
		})
	}
	m.awaitImage(m.own.Image)
}

// withoutSyscall runs do on a thread where the given system call is unavailable.
func withoutSyscall(t *testing.T, number uint32, do func()) {
	t.Helper()
	needs.Root(t)
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: number, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	done := make(chan syscall.Errno)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread ends with its filter
		_, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program)))
		if errno == 0 {
			do()
		}
		done <- errno
	}()
	if errno := <-done; errno != 0 {
		t.Fatalf("this test needs root and seccomp: %v", errno)
	}
}

func TestPrerequisites_MissingSyscall(t *testing.T) {
	p := newTestDirs(t, os.Geteuid())
	own := &Own{Path: p.put(t, "theseusd", "good 1", "")}
	for name, number := range map[string]uint32{"pidfd_open": unix.SYS_PIDFD_OPEN, "pidfd_send_signal": unix.SYS_PIDFD_SEND_SIGNAL, "flock": unix.SYS_FLOCK} {
		var found []Finding
		withoutSyscall(t, number, func() { found = own.Prerequisites(t.Context(), p.data, 0) })
		if !slices.ContainsFunc(found, func(f Finding) bool { return strings.Contains(f.What, name) }) {
			t.Errorf("without %s: %v", name, found)
		}
	}
}

func TestPrerequisites_Noexec(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	bind(t, m.bin, m.bin, "remount,bind,noexec")
	found := m.findings()
	if len(found) != 1 || !strings.Contains(found[0].What, "noexec") {
		t.Errorf("findings: %v", found)
	}
}

func TestHealable_NoExecuteBit(t *testing.T) {
	own := &Own{Path: filepath.Join(t.TempDir(), "theseusd")}
	if err := os.WriteFile(own.Path, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if found := own.healable(); len(found) != 1 || found[0].Name != "binary executable" || !strings.Contains(found[0].Remedy, "chmod u+x") {
		t.Errorf("findings: %v", found)
	}
}

func TestHealable_UnreadableBootID(t *testing.T) {
	own := &Own{Path: filepath.Join(t.TempDir(), "theseusd")}
	if err := os.WriteFile(own.Path, nil, 0o755); err != nil {
		t.Fatal(err)
	}
	var found []Finding
	withoutSyscall(t, unix.SYS_OPENAT, func() { found = own.healable() })
	if !slices.ContainsFunc(found, func(f Finding) bool { return f.Name == "watcher possible" && strings.Contains(f.What, "boot id") }) {
		t.Errorf("findings: %v", found)
	}
}

func TestPrerequisites_MovedSymlink(t *testing.T) {
	m := newMember(t, os.Geteuid(), "", "THESEUS_TEST_RESTART=exit")
	link := m.startThrough(0o755)
	other := filepath.Join(filepath.Dir(link), "other")
	if err := errors.Join(os.WriteFile(other, nil, 0o755), os.Remove(link), os.Symlink(other, link)); err != nil {
		t.Fatal(err)
	}
	if found := m.findings(); len(found) != 1 || found[0].Name != "symlink healable" || !strings.Contains(found[0].What, "now points to "+other) {
		t.Errorf("findings: %v", found)
	}
}
