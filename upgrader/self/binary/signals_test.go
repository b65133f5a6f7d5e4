package binary

import (
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"
)

// hangUp keeps sending SIGHUP to all of m's processes, most often to the daemon, until stop is called. stop
// returns the number of signals delivered.
func (m *member) hangUp(daemon int) (stop func() (sent int)) {
	over, ended := make(chan struct{}), make(chan int)
	go func() {
		sent, pace := 0, time.Tick(100*time.Microsecond)
		for {
			for _, pid := range append(m.processes(""), daemon, daemon, daemon) {
				if syscall.Kill(pid, syscall.SIGHUP) == nil {
					sent++
				}
				<-pace
			}
			select {
			case <-over:
				ended <- sent
				return
			default:
			}
		}
	}()
	return func() int { close(over); return <-ended }
}

func TestSIGHUP_DuringUpgrade(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	pid := m.daemonPID()
	var images []string
	for n := range 5 {
		images = append(images, m.extract("good "+strconv.Itoa(n+2))) // before the signals start, because they could kill the extracting process
	}
	stop := m.hangUp(pid)
	for i, next := range images {
		n := i + 1
		if _, err := RunSelfCheck(t.Context(), m.own.Next(next), nil, time.Minute); err != nil {
			t.Error(err)
		}
		m.arm(n, next)
		m.swap("swap")
		if got, _ := m.awaitImage(next); got != pid {
			t.Errorf("swap %d: the pid is %d, it was %d\n%s", n, got, pid, m.log)
		}
		if v, err := m.verdict(); v.Deaths != 0 || err != nil {
			t.Errorf("swap %d: the verdict is %+v, %v", n, v, err)
		}
	}
	if len(m.processes("watch")) == 0 {
		t.Error("the attempt has no watcher")
	}
	if sent := stop(); sent < 2*len(images) {
		t.Errorf("only %d hangups were sent", sent)
	}
}

// A daemon that the watcher restarts must survive SIGHUP from its first moment.
func TestSIGHUP_DuringRestart(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	next := m.extract("good 2")
	m.arm(1, next)
	m.swap("swap")
	pid, _ := m.awaitImage(next)
	stop := m.hangUp(pid)
	defer stop()
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	<-m.died
	m.awaitImage(next)
	if v, err := m.verdict(); v.Deaths != 1 || err != nil {
		t.Errorf("the verdict is %+v, %v\n%s", v, err, m.log)
	}
}
