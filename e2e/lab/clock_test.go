package lab

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"
)

func TestProcess_SetClock(t *testing.T) {
	const ask = "THESEUS_TEST_CLOCK"
	if os.Getenv(ask) != "" {
		began := time.Now()
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			fmt.Println(time.Now().Unix(), int64(time.Since(began)))
		}
		os.Exit(0)
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), ask+"=1")
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p := Process{PID: cmd.Process.Pid}
	var lived int64
	for _, ahead := range []time.Duration{0, 30 * time.Hour, -5 * time.Hour, 0} {
		if _, err := fmt.Fprintln(in); err != nil { // a reply shows that the child has started
			t.Fatal(err)
		}
		var wall, since int64
		if _, err := fmt.Fscan(out, &wall, &since); err != nil {
			t.Fatal(err)
		}
		if err := p.SetClock(ahead); err != nil {
			if runtime.GOARCH != "amd64" {
				return
			}
			t.Fatal(err)
		}
		fmt.Fprintln(in)
		if _, err := fmt.Fscan(out, &wall, &since); err != nil {
			t.Fatal(err)
		}
		off := time.Until(time.Unix(wall, 0)) - ahead
		if off.Abs() > 10*time.Minute || since < lived || since > int64(10*time.Minute) {
			t.Errorf("set ahead by %s it is off by %s, and has lived for %s", ahead, off, time.Duration(since))
		}
		lived = since
	}
}
