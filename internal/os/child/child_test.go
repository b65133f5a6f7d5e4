package child

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestOutput_KeepsHeadAndTail(t *testing.T) {
	for _, c := range []struct{ input, want string }{
		{"", ""},
		{" \n", ""},
		{"short\n", ": short"},
		{"0123456789", ": 0123456789"},
		{"0123456789abcdefghij", ": 0123456789abcdefghij"},
		{"0123456789" + strings.Repeat("x", 90) + "abcdefghij", ": 0123456789 ... abcdefghij"},
		{"\xff", ": ?"},
	} {
		for _, piece := range []int{1, 7, 1000} {
			s := Keep(10)
			for rest := c.input; rest != ""; rest = rest[min(piece, len(rest)):] {
				fmt.Fprint(s, rest[:min(piece, len(rest))])
			}
			if s.String() != c.want {
				t.Errorf("%q in writes of %d bytes: kept %q", c.input, piece, s)
			}
		}
	}
}

// A child must not inherit this process's signal handling or signal mask.
func TestStart_DefaultSignals(t *testing.T) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, unix.SIGHUP, unix.SIGPIPE)
	defer signal.Stop(signals)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, blocked unix.Sigset_t
	blocked.Val[0] = 1 << (unix.SIGUSR1 - 1)
	if err := unix.PthreadSigmask(unix.SIG_BLOCK, &blocked, &before); err != nil {
		t.Fatal(err)
	}
	defer unix.PthreadSigmask(unix.SIG_SETMASK, &before, nil)
	cmd := exec.CommandContext(t.Context(), "grep", "-E", "^Sig(Blk|Ign)", "/proc/self/status")
	var out strings.Builder
	cmd.Stdout = &out
	run(t, cmd, Bounds{})
	var blk, ign uint64
	if _, err := fmt.Sscanf(out.String(), "SigBlk: %x\nSigIgn: %x\n", &blk, &ign); err != nil {
		t.Fatalf("read %q: %v", out.String(), err)
	}
	const ordinary = 1<<31 - 1 // signals 1 to 31; C libraries reserve the next ones
	if (blk|ign)&ordinary != 0 {
		t.Errorf("child has blocked or ignored signals: %s", out.String())
	}
}

// run runs cmd and fails the test unless it succeeds.
func run(t *testing.T, cmd *exec.Cmd, b Bounds) {
	t.Helper()
	end, err := Start(cmd, b)
	if err != nil {
		t.Fatal(err)
	}
	err = cmd.Wait()
	end()
	if err != nil {
		t.Fatal(err)
	}
}
