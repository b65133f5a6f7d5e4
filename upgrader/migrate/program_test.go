package migrate

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// If this variable is set, the test binary acts as the migration that it names.
const role = "MIGRATE_TEST_ROLE"

func TestMain(m *testing.M) {
	if r := os.Getenv(role); r != "" {
		runRole(r)
		return
	}
	os.Exit(m.Run())
}

const items = 20

// runRole acts as the migration r.
func runRole(r string) {
	answers := bufio.NewScanner(os.Stdin)
	switch r {
	case "count":
		at, _ := strconv.Atoi(os.Getenv("THESEUS_CHECKPOINT"))
		for ; at < items; at++ {
			if os.Getenv("FAIL_AT") == strconv.Itoa(at) {
				fmt.Fprintf(os.Stderr, "item %d is broken\n", at)
				os.Exit(3)
			}
			fmt.Printf("log item %d\ncheckpoint %d %d %d\n", at, at+1, items, at+1)
			if !answers.Scan() || answers.Text() != "go" {
				os.Exit(4)
			}
		}
	case "say":
		fmt.Println(os.Getenv("SAY"))
		answers.Scan()
	case "tell":
		fmt.Println(os.Getenv("SAY"))
	case "stubborn": // starts a child that ignores SIGTERM, and waits for it
		child := exec.Command("/bin/sh", "-c", "trap '' TERM; echo $$ > "+os.Getenv("PIDS")+"; echo log began; while :; do sleep 1; done")
		child.Stdout = os.Stdout
		fmt.Fprintln(os.Stderr, child.Run())
		os.Exit(1)
	case "elsewhere": // starts a child in a new session that keeps the output open
		child := exec.Command("/bin/sh", "-c", "trap '' TERM; echo $$ > "+os.Getenv("PIDS")+"; echo log began; while :; do sleep 1; done")
		child.Stdout, child.SysProcAttr = os.Stdout, &syscall.SysProcAttr{Setsid: true}
		fmt.Fprintln(os.Stderr, child.Run())
	case "parent": // runs a migration, and is killed
		p := process("stubborn")
		p.Env = append(p.Env, "PIDS="+os.Getenv("PIDS"))
		p.Log = func(string) { fmt.Println("began") }
		fmt.Fprintln(os.Stderr, p.Run(context.Background(), ""))
	}
}

func process(r string, env ...string) Program {
	return Program{Path: "/proc/self/exe", Env: append(env, role+"="+r), Dir: "/",
		Log:  func(string) {},
		Keep: func(context.Context, Checkpoint) error { return nil }}
}

func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func TestRun_ResumesAtCheckpoint(t *testing.T) {
	var kept []Checkpoint
	var log []string
	keep := func(p Program) Program {
		p.Log = func(text string) { log = append(log, text) }
		p.Keep = func(_ context.Context, c Checkpoint) error {
			kept = append(kept, c)
			return nil
		}
		return p
	}
	err := keep(process("count", "FAIL_AT=7")).Run(testContext(t), "")
	if err == nil || !strings.Contains(err.Error(), "exit status 3: item 7 is broken") {
		t.Errorf("Run = %v", err)
	}
	last := kept[len(kept)-1]
	if last != (Checkpoint{7, items, "7"}) {
		t.Errorf("last checkpoint = %+v", last)
	}
	if err := keep(process("count")).Run(testContext(t), last.Token); err != nil {
		t.Fatal(err)
	}
	for n := range items {
		if want := fmt.Sprintf("item %d", n); n >= len(log) || log[n] != want || kept[n].Done != int64(n+1) {
			t.Fatalf("%d is missing in %q, %v", n, log, kept)
		}
	}
}

func TestRun_WaitsUntilCheckpointIsSaved(t *testing.T) {
	refused := errors.New("the job has another runner")
	calls := 0
	p := process("count")
	p.Keep = func(context.Context, Checkpoint) error {
		if calls++; calls < 3 {
			return nil
		}
		return refused
	}
	if err := p.Run(testContext(t), ""); !errors.Is(err, refused) || calls != 3 {
		t.Errorf("after %d checkpoints it ended with %v", calls, err)
	}
}

func TestRun_ProtocolErrors(t *testing.T) {
	for say, want := range map[string]string{
		"hello":                            `it wrote "hello"`,
		"checkpoint":                       "expected checkpoint DONE TOTAL TOKEN",
		"checkpoint 1 2":                   "expected checkpoint DONE TOTAL TOKEN",
		"checkpoint 3 2 x":                 "expected checkpoint DONE TOTAL TOKEN",
		"checkpoint -1 2 x":                "expected checkpoint DONE TOTAL TOKEN",
		"checkpoint one 2 x":               "expected checkpoint DONE TOTAL TOKEN",
		"log " + strings.Repeat("x", 5000): "a line of more than 4096 bytes",
	} {
		if err := process("say", "SAY="+say).Run(testContext(t), ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20q: %v, want %q", say, err, want)
		}
	}
}

func TestRun_ResourceLimits(t *testing.T) {
	p := process("")
	p.Path, p.Args = "/bin/sh", []string{"-c", "head -c 1G /dev/zero | tail >/dev/null"}
	p.Env, p.Memory = []string{"PATH=/usr/bin:/bin"}, 64<<20
	if err := p.Run(testContext(t), ""); err == nil || !strings.Contains(err.Error(), "memory exhausted") {
		t.Errorf("the memory limit did not stop a 1 GiB allocation: %v", err)
	}
	logged := ""
	p.Args = []string{"-c", "echo log files $(ulimit -n), nice $(nice)"}
	p.Log = func(text string) { logged = text }
	prio, err := syscall.Getpriority(syscall.PRIO_PROCESS, 0) // 20 minus the nice value (getpriority(2))
	if err != nil {
		t.Fatal(err)
	}
	for polite, want := range map[bool]string{true: "files 1024, nice 10", false: fmt.Sprint("files 1024, nice ", 20-prio)} {
		if p.Polite = polite; p.Run(testContext(t), "") != nil || logged != want {
			t.Errorf("polite %t: %q, want %q", polite, logged, want)
		}
	}
}

// A limit that is set after the start loses the race with the shell's first line in some of these runs.
func TestRun_LimitsPrecedeStart(t *testing.T) {
	p := Program{Path: "/bin/sh", Args: []string{"-c", "ulimit -d >&2; exit 1"}, Memory: 64 << 20}
	var runs sync.WaitGroup
	for range 100 {
		runs.Go(func() {
			if err := p.Run(testContext(t), ""); !strings.Contains(fmt.Sprint(err), "65536") {
				t.Errorf("the shell's limit: %v", err)
			}
		})
	}
	runs.Wait()
}

func TestDeadline_ExcludesPauses(t *testing.T) {
	p := process("count")
	p.Deadline = 10 * time.Second
	keep := func(d time.Duration) error {
		ctx, limit := p.limited(testContext(t))
		limit.left = d // as if only d of the deadline were left
		limit.timer.Reset(time.Hour)
		limit.pause()
		limit.resume()
		defer limit.stop()
		if err := p.run(ctx, limit, ""); ctx.Err() == nil {
			return err
		}
		return context.Cause(ctx)
	}
	if err := keep(time.Minute); err != nil {
		t.Error(err)
	}
	if err := keep(0); err == nil || !strings.Contains(err.Error(), "deadline of 10s") {
		t.Errorf("after the deadline, run = %v", err)
	}
	ctx, limit := p.limited(testContext(t))
	defer limit.stop()
	limit.pause()
	if limit.timer.Stop() || ctx.Err() != nil {
		t.Error("the deadline keeps running during a pause")
	}
}

func TestRun_Estimate(t *testing.T) {
	var estimates []Estimate
	p := process("tell", "SAY=estimate 100000 100")
	p.Estimate = func(e Estimate) { estimates = append(estimates, e) }
	if err := p.Run(testContext(t), ""); err != nil || len(estimates) != 1 || estimates[0] != (Estimate{100000, 100}) {
		t.Errorf("estimates = %v, error = %v", estimates, err)
	}
	for _, wrong := range []string{"estimate", "estimate 1", "estimate x 1", "estimate 1 -1"} {
		p.Env = process("tell", "SAY="+wrong).Env
		if err := p.Run(testContext(t), ""); err == nil || !strings.Contains(err.Error(), "expected estimate ITEMS COMMITS") {
			t.Errorf("%q: %v", wrong, err)
		}
	}
	p = process("tell", "SAY=estimate 1 1") // Estimate is nil, as in a normal run
	if err := p.Run(testContext(t), ""); err == nil || !strings.Contains(err.Error(), "not allowed now") {
		t.Errorf("Run = %v", err)
	}
}

func TestDeadline_KillsChildren(t *testing.T) {
	pids := filepath.Join(t.TempDir(), "pids")
	p := process("stubborn", "PIDS="+pids)
	p.Deadline = time.Hour
	ctx, limit := p.limited(testContext(t))
	defer limit.stop()
	p.Log = func(string) { limit.timer.Reset(0) } // expire the deadline once it has started
	if err := p.run(ctx, limit, ""); err == nil || !strings.Contains(context.Cause(ctx).Error(), "deadline of 1h") {
		t.Errorf("Run = %v", err)
	}
	awaitGone(t, pids)
}

// If there is no control group to kill, Run must not wait for a child that left the process group.
func TestRun_ChildHoldsOutput(t *testing.T) {
	pids := filepath.Join(t.TempDir(), "pids")
	p := process("elsewhere", "PIDS="+pids)
	ctx, cancel := context.WithCancel(testContext(t))
	p.Log = func(string) { cancel() }
	if err := p.Run(ctx, ""); !errors.Is(err, context.Canceled) {
		t.Errorf("Run = %v", err)
	}
	raw, err := os.ReadFile(pids)
	if err != nil {
		t.Fatal(err)
	}
	if pid, err := strconv.Atoi(strings.TrimSpace(string(raw))); err == nil {
		unix.Kill(pid, unix.SIGKILL)
	}
}

func TestRun_DiesWithParent(t *testing.T) {
	pids := filepath.Join(t.TempDir(), "pids")
	parent := exec.Command("/proc/self/exe")
	parent.Env = []string{role + "=parent", "PIDS=" + pids}
	out, err := parent.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := parent.Start(); err != nil {
		t.Fatal(err)
	}
	if !bufio.NewScanner(out).Scan() {
		t.Fatal("the migration did not start")
	}
	children := childrenOf(t, parent.Process.Pid)
	if err := parent.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	parent.Wait()
	for _, pid := range children {
		awaitDead(t, pid)
	}
	if raw, err := os.ReadFile(pids); err == nil { // a grandchild survives, but its requests are refused by the job's epoch
		if pid, err := strconv.Atoi(strings.TrimSpace(string(raw))); err == nil {
			unix.Kill(pid, unix.SIGKILL)
		}
	}
}

func childrenOf(t *testing.T, pid int) (all []int) {
	t.Helper()
	tasks, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	if err != nil || len(tasks) == 0 {
		t.Fatalf("no tasks of %d: %v", pid, err)
	}
	for _, file := range tasks {
		raw, err := os.ReadFile(file)
		if err != nil {
			continue // the thread has ended
		}
		for _, field := range strings.Fields(string(raw)) {
			n, err := strconv.Atoi(field)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, n)
		}
	}
	if len(all) == 0 {
		t.Fatalf("%d has no children", pid)
	}
	return all
}

func awaitGone(t *testing.T, file string) {
	t.Helper()
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(raw)))
	if err != nil {
		t.Fatal(err)
	}
	awaitDead(t, pid)
}

// awaitDead waits until a process is gone or a zombie.
func awaitDead(t *testing.T, pid int) {
	t.Helper()
	limit, tick := time.Now().Add(5*time.Minute), time.Tick(10*time.Millisecond)
	for ; ; <-tick {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil || strings.Contains(string(stat), ") Z ") {
			return
		}
		if time.Now().After(limit) {
			t.Fatalf("%d lives: %s", pid, stat)
		}
	}
}
