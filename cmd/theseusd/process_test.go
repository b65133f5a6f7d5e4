package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/localrun"
)

// asDaemon is the variable that makes the test binary run as theseusd.
const asDaemon = "AS_THESEUSD"

func TestMain(m *testing.M) {
	if os.Getenv(asDaemon) != "" {
		main()
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// testTimeout is generous, to allow for a busy machine.
const testTimeout = 2 * time.Minute

// process is a theseusd with an executable and a directory of its own.
type process struct {
	t    *testing.T
	dir  string // has bin/theseusd and data
	api  string
	raft string
	args []string
	env  []string
	cmd  *exec.Cmd
}

func newProcess(t *testing.T, args ...string) *process {
	t.Helper()
	p := &process{t: t, dir: t.TempDir(), api: freeAddress(t), raft: freeAddress(t)}
	if err := os.Mkdir(filepath.Join(p.dir, "bin"), 0o755); err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err == nil {
		err = copyExecutable(self, p.binary())
	}
	if err != nil {
		t.Fatal(err)
	}
	p.args = append([]string{"--name", "n1", "--data-dir", p.data(), "--listen", p.api, "--raft-listen", p.raft}, args...)
	return p
}

func (p *process) binary() string { return filepath.Join(p.dir, "bin", "theseusd") }
func (p *process) data() string   { return filepath.Join(p.dir, "data") }

func copyExecutable(from, to string) error {
	if os.Link(from, to) == nil {
		return nil
	}
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	syscall.ForkLock.RLock() // a child that inherited the open file would make exec fail with ETXTBSY
	defer syscall.ForkLock.RUnlock()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY, 0o755)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}

func freeAddress(t *testing.T) string {
	t.Helper()
	kept, err := localrun.ReservePort("127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { kept.Close() })
	return kept.Name()
}

func (p *process) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, p.binary(), args...)
	cmd.Dir = p.dir
	cmd.Env = append([]string{asDaemon + "=1", "HOME=" + p.dir, "THESEUS_CONFIG=" + os.DevNull}, p.env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// start starts the daemon with its output going to log, and does not wait for it.
func (p *process) start(log *os.File) {
	p.t.Helper()
	p.cmd = p.command(p.t.Context(), p.args...)
	p.cmd.Stderr = log
	if err := p.cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	cmd := p.cmd
	p.t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
}

// runToExit runs the daemon until it exits and returns its output.
func (p *process) runToExit() (string, error) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), testTimeout)
	defer cancel()
	out, err := p.command(ctx, p.args...).CombinedOutput()
	return string(out), err
}

// stop stops the daemon and requires a clean exit.
func (p *process) stop() {
	p.t.Helper()
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		p.t.Fatal(err)
	}
	if err := p.cmd.Wait(); err != nil {
		p.t.Errorf("unclean daemon exit: %v", err)
	}
}

// client returns a client with this timeout that skips certificate verification.
func client(limit time.Duration) *http.Client {
	return &http.Client{Timeout: limit, Transport: &http.Transport{DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
}

// healthy waits until the API answers.
func (p *process) healthy() {
	p.t.Helper()
	client := client(5 * time.Second)
	p.until("the API to answer", func() error {
		answer, err := client.Get("https://" + p.api + "/readyz")
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			return errors.New(answer.Status)
		}
		return nil
	})
}

func (p *process) until(what string, holds func() error) {
	p.t.Helper()
	deadline, tick := time.Now().Add(testTimeout), time.Tick(10*time.Millisecond)
	for ; ; <-tick {
		err := holds()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			p.t.Fatalf("waiting for %s: %v", what, err)
		}
	}
}

// logFile returns a log file, and a function that reads it while it is being written.
func (p *process) logFile() (*os.File, func() string) {
	p.t.Helper()
	f, err := os.Create(filepath.Join(p.t.TempDir(), "log"))
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { f.Close() })
	return f, func() string {
		raw, err := os.ReadFile(f.Name())
		if err != nil {
			p.t.Fatal(err)
		}
		return string(raw)
	}
}

func (p *process) logs(read func() string, word string) {
	p.t.Helper()
	p.until("the log to say "+word, func() error {
		if text := read(); !strings.Contains(text, word) {
			return fmt.Errorf("it is %s", text)
		}
		return nil
	})
}
