package kv

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
)

const (
	supervisedVariable = "KV_SUPERVISED"
	// socketName is relative to the data directory, because the path of a socket must be short.
	socketName   = "supervisor.sock"
	restartDelay = 500 * time.Millisecond
	killAfter    = time.Minute // time limit of a start or a stop
)

// supervisor stands in for systemd or runit. It starts the instance through the path in the supervisor's own
// argv[0], so each start runs whichever binary that path points to at that time.
type supervisor struct {
	program string

	mu      sync.Mutex
	wanted  bool
	process *os.Process
	exited  chan struct{} // closed when process has ended
}

func supervise(c config) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	log.SetFlags(log.LstdFlags | log.Lmicroseconds)
	program, err := exec.LookPath(os.Args[0])
	if err == nil {
		program, err = filepath.Abs(program)
	}
	if err != nil {
		return err
	}
	listener, err := listenInData(c)
	if err != nil {
		return err
	}
	defer listener.Close()
	s := &supervisor{program: program, wanted: true, exited: make(chan struct{})}
	close(s.exited)
	defer s.want(false)
	mux := http.NewServeMux()
	mux.Handle("POST /start", handler(func(context.Context, request) (int, string) { return outcome(s.want(true)) }))
	mux.Handle("POST /stop", handler(func(context.Context, request) (int, string) { return outcome(s.want(false)) }))
	go http.Serve(listener, mux)
	for {
		s.mu.Lock()
		if err := s.converge(); err != nil {
			log.Print(err)
		}
		s.mu.Unlock()
		if !sleep.For(ctx, restartDelay) {
			return nil
		}
	}
}

// listenInData enters the data directory and opens the supervisor's socket there.
func listenInData(c config) (net.Listener, error) {
	data, err := filepath.Abs(c.data)
	if err := errors.Join(err, os.MkdirAll(data, 0o755), os.Chdir(data), os.Setenv("KV_DATA", data)); err != nil {
		return nil, err
	}
	if conn, err := net.Dial("unix", socketName); err == nil {
		conn.Close()
		return nil, fmt.Errorf("a supervisor already runs in %s", data)
	}
	os.Remove(socketName) // left by a supervisor that was killed
	return net.Listen("unix", socketName)
}

func (s *supervisor) want(running bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wanted = running
	return s.converge()
}

// converge starts or stops the instance as wanted.
func (s *supervisor) converge() error {
	select {
	case <-s.exited:
		if s.wanted {
			return s.start()
		}
	default:
		if !s.wanted {
			defer s.killLater().Stop()
			s.process.Signal(syscall.SIGTERM) // fails only if the process has just ended
			<-s.exited
		}
	}
	return nil
}

func (s *supervisor) killLater() *time.Timer {
	process := s.process
	return time.AfterFunc(killAfter, func() { process.Kill() })
}

// start returns when the instance has printed that it listens, or has exited.
func (s *supervisor) start() error {
	cmd := exec.Command(s.program, "serve")
	cmd.Env, cmd.Stderr = append(os.Environ(), supervisedVariable+"=1"), os.Stderr
	if _, err := cmd.StdinPipe(); err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	s.process = cmd.Process
	defer s.killLater().Stop()
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		return fmt.Errorf("the instance ended before it listened (%v): see the supervisor's output", cmd.Wait())
	}
	log.Print(line)
	exited := make(chan struct{})
	s.exited = exited
	go func() {
		defer close(exited)
		if err := cmd.Wait(); err != nil {
			log.Printf("the instance ended: %v", err)
		}
	}()
	return nil
}

// askSupervisor returns when the instance has started or stopped.
func askSupervisor(c config, action string) error {
	if err := os.Chdir(c.data); err != nil {
		return fmt.Errorf("%w: run `kv supervise` first", err)
	}
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", socketName) }
	client := &http.Client{Transport: &http.Transport{DialContext: dial}, Timeout: 2 * killAfter}
	status, text, err := call(context.Background(), client, http.MethodPost, "http://supervisor/"+action, "")
	switch {
	case err != nil:
		return fmt.Errorf("%w: run `kv supervise` first", err)
	case status != http.StatusOK:
		return errors.New(strings.TrimSpace(text))
	}
	return nil
}
